import type { CallOptions } from '../../../client/options.ts';
import type { ShopSessionCache } from '../../../client/shop/shop-session-cache.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { UNCHECKED } from '../../../lib/tls/presented-certificate.ts';
import { certificatePresentedBy } from '../../../lib/tls/tls-port.ts';
import type { RouteTable } from '../../../routing/gateway-route.ts';
import type { HttpRequest } from '../../shared/http-exchange.ts';
import { Problem, problemOf } from '../../shared/problem.ts';
import type { FallbackToken } from '../token-locations.ts';
import { AccessTokens, issuerOf } from './access-tokens.ts';
import type { AuthenticatedCaller } from './authenticated-caller.ts';
import { ConsumerKeys } from './consumer-keys.ts';

/** A session token: 256 bits in base64url. */
const SESSION_TOKEN = /^[\w-]{43}$/;
/** Maximum length of an unknown issuer's name in an error message. */
const ISSUER_SHOWN_MAX = 200;
const NO_HEADERS: readonly string[] = [];

/** The part of the configuration that determines which credentials are accepted. */
export type CallerSettings = Pick<RouteTable, 'issuers' | 'consumers'>;

interface Credentials {
  /** Text after `Bearer` in the `Authorization` header. */
  readonly token: string | undefined;
  /** The `x-api-key` header. */
  readonly apiKey: string | undefined;
}

/** Authenticates a gateway's requests by client certificate (mTLS), API key, shop session or OAuth access token. */
export class CallerAuthenticator {
  readonly #sessions: ShopSessionCache;
  readonly #onProblem: (problem: string) => void;
  readonly #areKeysUnknown: () => boolean;
  #settings: CallerSettings = {};
  #issuers: ReadonlyMap<string, AccessTokens> = new Map();
  #consumers: ConsumerKeys;

  constructor(
    sessions: ShopSessionCache,
    onProblem: (problem: string) => void,
    areKeysUnknown: () => boolean,
  ) {
    this.#areKeysUnknown = areKeysUnknown;
    this.#sessions = sessions;
    this.#onProblem = onProblem;
    this.#consumers = new ConsumerKeys({}, process.env);
  }

  /**
   * Current problems, one sentence each: consumers whose API key is missing, and issuers whose tokens cannot be verified.
   */
  get problems(): readonly string[] {
    const issuers = [...this.#issuers.values()].flatMap(({ problem }) => problem ?? []);
    return [...this.#consumers.problems, ...issuers];
  }

  /** Applies the live configuration. An unchanged issuer keeps its cached keys, since fetching them again may fail. */
  use(settings: CallerSettings): void {
    const { issuers, consumers } = this.#settings;
    this.#settings = settings;
    if (settings.consumers !== consumers) {
      this.#consumers = new ConsumerKeys(settings.consumers ?? {}, process.env);
      for (const problem of this.#consumers.problems) this.#onProblem(problem);
    }
    if (settings.issuers === issuers) return;
    const previous = this.#issuers;
    this.#issuers = new Map(
      Object.entries(settings.issuers ?? {}).map(([name, issuer]) => {
        const isSame = JSON.stringify(issuers?.[name]) === JSON.stringify(issuer);
        return [
          name,
          (isSame ? previous.get(name) : undefined) ?? new AccessTokens(name, issuer, this.#onProblem),
        ];
      }),
    );
  }

  /**
   * Authenticates a request.
   *
   * @param methods - authentication methods, of which one must succeed
   * @param fallback - token from a query parameter or cookie, used if the headers have none
   * @throws Problem `login-needed`, `token-needed` or `certificate-needed` if no method succeeds, or `unavailable` if
   *   the credentials cannot be checked now
   */
  async find(
    request: HttpRequest,
    methods: readonly string[],
    call: CallOptions,
    fallback: FallbackToken = {},
  ): Promise<AuthenticatedCaller> {
    const certificateResult = methods.includes('certificate') ? checkCertificate(request) : undefined;
    if (typeof certificateResult === 'object') return certificateResult;
    // A certificate whose revocation cannot be checked may be valid, so report `unavailable` instead of a rejection.
    let failure =
      certificateResult?.endsWith(UNCHECKED) === true
        ? new Problem('unavailable', certificateResult)
        : undefined;
    if (certificateResult !== undefined && methods.length === 1)
      throw failure ?? new Problem('certificate-needed', certificateResult);
    const inHeaders = credentialsOf(request);
    const hasNone = inHeaders.token === undefined && inHeaders.apiKey === undefined;
    const credentials = hasNone ? { token: fallback.token, apiKey: undefined } : inHeaders;
    const problemCode = methods.includes('session') ? 'login-needed' : 'token-needed';
    if (hasNone && fallback.token === undefined)
      throw failure ?? new Problem(problemCode, fallback.problem ?? 'the request has no token');
    let reason: string | undefined;
    for (const method of methods) {
      try {
        const result = await this.#check(method, credentials, call);
        if (typeof result === 'object') return result;
        reason = result ?? reason;
      } catch (error) {
        // This method could not check the credentials. Report that only if no other method succeeds.
        failure = sanitizedProblem(error);
      }
    }
    const headers = { 'www-authenticate': 'Bearer error="invalid_token"' };
    throw failure ?? new Problem(problemCode, reason ?? this.#reasonFor(credentials, methods), { headers });
  }

  /** Whether the API key with this digest is known to be valid. */
  hasKey(digest: Buffer): boolean {
    return !this.#areKeysUnknown() && this.#consumers.findByDigest(digest) !== undefined;
  }

  /** Returns the names of the headers that hold a consumer's API key. */
  keyHeaders(request: HttpRequest): readonly string[] {
    if (this.#consumers.isEmpty) return NO_HEADERS;
    const { token, apiKey } = credentialsOf(request);
    const headers = { authorization: token, 'x-api-key': apiKey };
    return Object.entries(headers).flatMap(([name, key]) =>
      this.#findConsumer(key) === undefined ? [] : name,
    );
  }

  /** Explains why a token matches none of the methods. A common cause is a slightly different spelling of the issuer. */
  #reasonFor({ token = '' }: Credentials, methods: readonly string[]): string {
    const issuer = methods.some((method) => this.#issuers.has(method)) ? issuerOf(token) : undefined;
    return typeof issuer === 'string'
      ? `the token is from \`${issuer.slice(0, ISSUER_SHOWN_MAX)}\`, which is not an issuer for this route`
      : 'the token is unknown or has expired';
  }

  /** Returns the identity that the credentials prove, or why they are invalid; undefined if the method does not apply. */
  async #check(
    method: string,
    { token, apiKey }: Credentials,
    call: CallOptions,
  ): Promise<AuthenticatedCaller | string | undefined> {
    if (method === 'key' && this.#areKeysUnknown())
      throw new Problem('unavailable', 'API keys cannot be verified now');
    if (method === 'key') return this.#findConsumer(apiKey) ?? this.#findConsumer(token);
    if (token === undefined) return undefined;
    if (method === 'session') return this.#findUser(token, call);
    return this.#issuers.get(method)?.check(token);
  }

  #findConsumer(key: string | undefined): AuthenticatedCaller | undefined {
    return key === undefined ? undefined : this.#consumers.find(key);
  }

  async #findUser(token: string, call: CallOptions): Promise<AuthenticatedCaller | undefined> {
    const checkedMs = performance.now();
    const login = SESSION_TOKEN.test(token) ? await this.#sessions.find(token, call) : undefined;
    if (login === undefined) return undefined;
    const { user, session } = login;
    // Admins have all the permissions of staff.
    const roles = user.role === 'admin' ? ['admin', 'staff'] : [user.role ?? 'customer'];
    const { sessionId, expiresWallMs } = session;
    return {
      identity: { kind: 'user', id: String(user.userId), roles, sessionId },
      credential: { kind: 'session', token, sessionId, expiresWallMs, checkedMs },
    };
  }
}

/** Returns the identity in a connection's client certificate, or the reason why it is not accepted. */
function checkCertificate({ socket }: HttpRequest): AuthenticatedCaller | string {
  const presented = certificatePresentedBy(socket);
  if (presented === undefined) return 'the caller presented no certificate';
  if (presented.problem !== undefined) return `the certificate of the caller ${presented.problem}`;
  if (presented.name === undefined)
    return 'the certificate of the caller has neither a subject nor an alternative name';
  return { identity: { kind: 'certificate', id: presented.name, roles: [] } };
}

function credentialsOf({ headers }: HttpRequest): Credentials {
  const { authorization = '', 'x-api-key': apiKey } = headers;
  const [, token] = /^bearer +(\S+)$/i.exec(authorization) ?? [];
  return { token, apiKey: typeof apiKey === 'string' && apiKey !== '' ? apiKey : undefined };
}

/**
 * Converts an error to a `Problem` for the client. A store error's message is hidden, because it contains node addresses.
 */
function sanitizedProblem(error: unknown): Problem {
  const problem = problemOf(error, { changes: false });
  if (!(error instanceof StoreError)) return problem;
  return new Problem(problem.code, 'the token cannot be verified now', {
    ...problem.details,
    cause: error,
  });
}
