import type { IncomingMessage } from 'node:http';
import { performance } from 'node:perf_hooks';
import { USER_NAME_LENGTH_MAX } from '../../core/machine/store/auth/auth-limits.ts';
import { getSecret, getUser, type UserRecord } from '../../core/machine/store/auth/auth-records.ts';
import { AUTH } from '../../core/machine/store/auth/auth-requests.ts';
import type { RecordTree } from '../../core/records/record-tree.ts';
import { backoffMs } from '../../lib/base/backoff-ms.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { parseJsonFields } from '../../lib/base/parse-json.ts';
import { setWithEviction } from '../../lib/base/set-with-eviction.ts';
import { verifyPassword } from '../../lib/passwords/password.ts';
import { type NodeHttpResponse, type HttpRoute, refusal } from '../http/http.ts';
import { readBody } from '../http/read-body.ts';
import { loginToken } from './login-tokens.ts';

export interface LoginSource {
  readonly records: () => RecordTree | undefined;
  /** See `AuthenticatorOptions`. */
  readonly catchUp: () => Promise<boolean>;
  /** Called for each wrong password, with the given user name and the caller's address. */
  readonly onFailed: (user: string, address: string) => void;
}

const LOGIN_TTL_MS = 43_200_000;
const LOGIN_MIN_MS = 1_000;
const LOGIN_MAX_MS = 2_592_000_000;

interface LoginRequest {
  readonly user: string;
  readonly password: string;
  readonly ttlMs: number;
}

/** Number of failed logins that are allowed per user and address before the backoff starts. */
const FREE_ATTEMPTS = 3;
const BACKOFF_MIN_MS = 1_000;
const BACKOFF_MAX_MS = 60_000;
/** Maximum number of (user, address) pairs whose failed logins are tracked. The oldest pairs are evicted. */
const TRACKED_MAX = 10_000;

interface LoginFailures {
  readonly count: number;
  readonly untilMs: number;
}

/** Creates the route `POST /login`, which issues a token for a user name and password. */
export function loginRoute(source: LoginSource): HttpRoute {
  const failed = new FailedLogins();
  return { path: '/login', methods: ['POST'], answer: (request) => logIn(request, source, failed) };
}

async function logIn(
  request: IncomingMessage,
  source: LoginSource,
  failed: FailedLogins,
): Promise<NodeHttpResponse> {
  if (request.headers.origin !== undefined) return refusal(403, 'DENIED', 'web pages cannot log in here');
  const wanted = parseLoginRequest(await readBody(request));
  const address = request.socket.remoteAddress ?? '';
  return failed.runSerially(wanted.user, address, () => check(wanted, address, source, failed));
}

async function check(
  { user, password, ttlMs }: LoginRequest,
  address: string,
  { records, catchUp, onFailed }: LoginSource,
  failed: FailedLogins,
): Promise<NodeHttpResponse> {
  const pauseMs = failed.backoffMs(user, address, performance.now());
  if (pauseMs > 0) {
    const seconds = Math.ceil(pauseMs / 1_000);
    const answer = refusal(429, 'TOO_BUSY', `too many failed logins for ${user}: try again in ${seconds} s`);
    return { ...answer, headers: { 'retry-after': String(seconds) } };
  }
  const isUpToDate = await catchUp();
  const space = records()?.space(AUTH);
  if (!isUpToDate || space === undefined)
    return refusal(503, 'NO_LEADER', 'this node cannot look up users right now: try another one');
  const found: UserRecord | undefined = getUser(space, user);
  const secret = getSecret(space);
  // The check takes equally long for an unknown user, so its timing does not reveal which users exist.
  const isRight = await verifyPassword(password, found?.password);
  if (!isRight || found?.active !== true || secret === undefined) {
    failed.failed(user, address, performance.now());
    onFailed(user.slice(0, USER_NAME_LENGTH_MAX), address);
    return refusal(401, 'DENIED', 'the name or the password is wrong');
  }
  failed.succeeded(user, address);
  const endsWallMs = Date.now() + ttlMs;
  const token = loginToken(secret, { user, endsWallMs, since: found.since });
  return { status: 200, body: { user, token, endsAt: new Date(endsWallMs).toISOString() } };
}

/** @throws StoreError BAD_REQUEST */
function parseLoginRequest(text: string): LoginRequest {
  const body = { ...parseJsonFields(text) };
  const { user, password, ttlMs = LOGIN_TTL_MS, ...rest } = body;
  const isTime = typeof ttlMs === 'number' && ttlMs >= LOGIN_MIN_MS && ttlMs <= LOGIN_MAX_MS;
  if (typeof user !== 'string' || typeof password !== 'string' || !isTime || Object.keys(rest).length > 0) {
    const message =
      'the body must be JSON with `user`, `password`, and optionally `ttlMs` of at most 30 days';
    throw new StoreError('BAD_REQUEST', message);
  }
  return { user: user.normalize('NFC'), password, ttlMs };
}

/**
 * Login rate limiting: slows password guessing with exponential backoff. The backoff is per user and address, so that
 * failures from other addresses cannot lock a user out.
 */
class FailedLogins {
  readonly #failures = new Map<string, LoginFailures>();
  /** The latest pending attempt of each user and address. */
  readonly #pending = new Map<string, Promise<unknown>>();

  /** Runs the login attempts of one user and address in sequence. Concurrent attempts would all bypass the backoff. */
  runSerially<Result>(user: string, address: string, attempt: () => Promise<Result>): Promise<Result> {
    const key = keyOf(user, address);
    const result = (this.#pending.get(key) ?? Promise.resolve()).then(attempt);
    const over = result.then(ignore, ignore).then(() => {
      if (this.#pending.get(key) === over) this.#pending.delete(key);
    });
    this.#pending.set(key, over);
    return result;
  }

  /** Returns the remaining backoff before the next attempt is accepted, in ms. */
  backoffMs(user: string, address: string, nowMs: number): number {
    return Math.max(0, (this.#failures.get(keyOf(user, address))?.untilMs ?? 0) - nowMs);
  }

  failed(user: string, address: string, nowMs: number): void {
    const key = keyOf(user, address);
    const count = (this.#failures.get(key)?.count ?? 0) + 1;
    const pauseMs =
      count <= FREE_ATTEMPTS ? 0 : backoffMs(count - FREE_ATTEMPTS - 1, BACKOFF_MIN_MS, BACKOFF_MAX_MS);
    setWithEviction(this.#failures, key, { count, untilMs: nowMs + pauseMs }, TRACKED_MAX);
  }

  succeeded(user: string, address: string): void {
    this.#failures.delete(keyOf(user, address));
  }
}

function ignore(): void {}

function keyOf(user: string, address: string): string {
  return `${address} ${user}`;
}
