import { text } from 'node:stream/consumers';
import { StoreError } from '../../lib/base/errors.ts';
import { wallMs } from '../../lib/process/node-globals.ts';
import type { Credentials } from './credentials.ts';
import { expectOk, type NodeRequest, requestNode, type OpenSocket } from './request-node.ts';

/** The login that a node issues for a user name and password. */
export interface LoggedIn {
  readonly user: string;
  readonly token: string;
  /** Expiry time of the login, as an ISO date. */
  readonly endsAt: string;
}

export interface LoginRequest {
  readonly user: string;
  readonly password: string;
  /** TTL of the login, in ms. */
  readonly ttlMs?: number | undefined;
  /** For an etcd API server: the address of its client. Such a login is renewable. */
  readonly client?: string | undefined;
}

/** Asks for a new token in place of a renewable one that is still valid. */
export interface RenewalRequest {
  readonly renew: string;
  readonly client?: undefined;
}

/** A login is renewed when this fraction of its lifetime remains. */
const RENEW_SHARE = 0.2;
/** Time in ms for which the client does not resend a rejected password, because nodes throttle failed logins. */
const REFUSAL_CACHE_MS = 10_000;
/** Minimum time in ms for which a login waits, since the node hashes the password. */
const LOGIN_TIMEOUT_MS = 10_000;

/**
 * Logs in at a node.
 *
 * @param authorization - credentials of the server that names a `client`
 * @throws StoreError DENIED if the name or password is wrong; TOO_BUSY after too many failed attempts
 */
export async function logIn(
  endpoint: string,
  open: OpenSocket,
  { client, ...request }: LoginRequest | RenewalRequest,
  { authorization, timeoutMs = 0 }: Pick<NodeRequest, 'authorization'> & { readonly timeoutMs?: number } = {},
): Promise<LoggedIn> {
  const signal = AbortSignal.timeout(Math.max(timeoutMs, LOGIN_TIMEOUT_MS));
  const body = JSON.stringify(request);
  const path = client === undefined ? '/login' : `/login?client=${encodeURIComponent(client)}`;
  const response = await requestNode(endpoint, open, { method: 'POST', path, body, signal, authorization });
  return JSON.parse(await text(await expectOk(response))) as LoggedIn;
}

/** Logs a user in when the client first connects, and again before the login expires. */
export class Login implements Credentials {
  readonly #request: LoginRequest;
  #login: Promise<LoggedIn> | undefined;
  /** Time at which the login must be renewed, or until which a rejection is cached. */
  #untilMs = Infinity;
  /** The opener of the last login, while that is pending. */
  #pendingAt: OpenSocket | undefined;

  constructor(user: string, password: string) {
    this.#request = { user, password };
  }

  async authorization(endpoint: string, open: OpenSocket): Promise<string> {
    // A pending login for a standby link may be at a stalled node. Any other link logs in again instead of waiting for
    // it, so that the search for the leader is not delayed.
    const overtakes = this.#pendingAt?.isStandby === true && open.isStandby !== true;
    if (overtakes || wallMs() >= this.#untilMs) this.#login = undefined;
    this.#login ??= this.#logIn(endpoint, open);
    return `Bearer ${(await this.#login).token}`;
  }

  refused(refusal?: StoreError): boolean {
    if (refusal?.reason === 'no-role') return false;
    // Discards the token, since the password may have changed or the store been restored. Logging in again shows which.
    this.#login = undefined;
    return true;
  }

  async #logIn(endpoint: string, open: OpenSocket): Promise<LoggedIn> {
    this.#untilMs = Infinity;
    this.#pendingAt = open;
    const startMs = wallMs();
    try {
      const login = await logIn(endpoint, open, this.#request);
      this.#untilMs = Date.parse(login.endsAt) - (Date.parse(login.endsAt) - startMs) * RENEW_SHARE;
      return login;
    } catch (error) {
      const isFinal = error instanceof StoreError && !error.retryable;
      this.#untilMs = isFinal ? wallMs() + REFUSAL_CACHE_MS : 0;
      throw error;
    } finally {
      if (this.#pendingAt === open) this.#pendingAt = undefined;
    }
  }
}
