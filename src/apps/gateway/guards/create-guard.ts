import { performance } from 'node:perf_hooks';
import type { Client } from '../../../client/client.ts';
import { ShopSessionCache } from '../../../client/shop/shop-session-cache.ts';
import { DurationHistogram } from '../../../lib/metrics/duration-histogram.ts';
import type { DurationSample, Metric } from '../../../lib/metrics/metrics-text.ts';
import { hasIssuer } from '../../../routing/auth-methods.ts';
import type { ApiVersion, GatewayRoute, RouteGuards, RouteTable } from '../../../routing/gateway-route.ts';
import { VERSION_HEADER } from '../../../routing/routes/path-tree.ts';
import { type GatewayCaller, signCallerHeaders } from '../../../service/caller.ts';
import { statusClass } from '../../../service/duration-table.ts';
import type { HttpRequest } from '../../shared/http-exchange.ts';
import { Problem, problemOf } from '../../shared/problem.ts';
import { SERVER_LIMITS } from '../../shared/server-limits.ts';
import type { Admitted, Guard, GuardDecision } from '../guard.ts';
import { SealedStickyCookies } from '../instances/sticky-cookies.ts';
import type { SettingsSource } from '../settings-source.ts';
import { findFallbackToken } from '../token-locations.ts';
import { isPastSunset, lifecycleHeaders, nameOfApi } from './api-lifecycle.ts';
import type { AuthenticatedCaller } from './authenticated-caller.ts';
import { CallerAuthenticator, type CallerSettings } from './caller-authenticator.ts';
import { corsHeadersFor } from './cors.ts';
import { CredentialRevocations } from './credential-revocations.ts';
import { KeyRotator } from './key-rotator.ts';
import { RateLimits } from './limits/rate-limits.ts';

type Headers = Readonly<Record<string, string>>;

/**
 * The live configuration's issuers and consumers, and whether that configuration can be trusted. A
 * `SettingsSource` satisfies this interface.
 */
export interface GuardSettings extends Pick<SettingsSource, 'isUnknown' | 'isDenied'> {
  readonly table: CallerSettings;
}

export interface GuardOptions {
  readonly client: Client;
  readonly settings: GuardSettings;
  /** File that persists the gateway's signing keys, so that it can start without the store. */
  readonly keep?: string;
  /** Called with each non-fatal problem in the configuration or the environment. */
  readonly onProblem?: (problem: string) => void;
}

/** A `Guard` (authentication, authorization and rate limiting) that watches the store until it is closed. */
export interface GatewayGuard extends Guard {
  readonly stickyCookies: SealedStickyCookies;
  readonly metrics: readonly Metric[];
  /** What the live configuration needs but this gateway lacks, such as a consumer's API key, one sentence each. */
  readonly problems: readonly string[];
  /** Loads the live configuration now, so that `onProblem` is called before the first request needs it. */
  prepare(): void;
  close(): void;
}

/** Maximum number of label combinations in the API usage metric. Further callers are counted as `others`. */
const ROWS_MAX = 2_000;

/** Creates a gateway's guard. Its checks always run in this order: CORS, authentication, roles and scopes, rate limits. */
export function createGuard(options: GuardOptions): GatewayGuard {
  return new RouteGuard(options);
}

/** Header that carries the name in a caller's certificate. */
const NAME_HEADER = 'x-kvorum-certificate';

/** The decision for every request on a route without rules. */
const OPEN: Admitted = { kind: 'admitted', headers: {} };

/** What the checks of a request have established so far. It is also needed if a later check rejects the request. */
interface CheckResults {
  /** Headers for every response. */
  headers: Headers;
  caller: AuthenticatedCaller | undefined;
}

class RouteGuard implements GatewayGuard {
  readonly #settings: GuardSettings;
  readonly #sessions: ShopSessionCache;
  readonly #callers: CallerAuthenticator;
  readonly #revocations: CredentialRevocations;
  readonly #limits: RateLimits;
  readonly #keys: KeyRotator;
  readonly #usage = new ApiUsage();
  readonly #hasRules = new WeakMap<GatewayRoute, boolean>();
  readonly stickyCookies: SealedStickyCookies;

  constructor({ client, settings, keep, onProblem = warn }: GuardOptions) {
    this.#settings = settings;
    this.#revocations = new CredentialRevocations(client, (digest) => {
      this.prepare();
      return this.#callers.hasKey(digest);
    });
    this.#sessions = new ShopSessionCache(client, SERVER_LIMITS.sessionsKnownMax, this.#revocations);
    this.#callers = new CallerAuthenticator(this.#sessions, onProblem, () => settings.isDenied);
    this.#limits = new RateLimits(client);
    this.#keys = new KeyRotator(client, keep);
    this.stickyCookies = new SealedStickyCookies(this.#keys);
  }

  get metrics(): readonly Metric[] {
    return [this.#usage.metric];
  }

  /** Registry metadata with the ids of the signing keys in use, which `gateway rotate-keys` reads. */
  get metadata(): Headers {
    return { signingKeys: this.#keys.current.id };
  }

  get problems(): readonly string[] {
    return this.#callers.problems;
  }

  admit(
    request: HttpRequest,
    route: GatewayRoute,
    address: string,
    { versioned }: Pick<RouteTable, 'versioned'>,
  ): GuardDecision | Promise<GuardDecision> {
    const hasVersions = versioned.has(route);
    let hasRules = this.#hasRules.get(route);
    if (hasRules === undefined) {
      hasRules = Object.values(route.guards).some((rules) => rules.length > 0);
      this.#hasRules.set(route, hasRules);
    }
    const isOpen = !hasRules && route.api === undefined && !hasVersions;
    if (!isOpen) return this.#evaluate(request, route, address, { hasVersions });
    // Clients send their key with every request, so a public route would hand it to its service too.
    const hidden = this.#keyHeaders(request);
    return hidden.length === 0 ? OPEN : { ...OPEN, hidden };
  }

  close(): void {
    this.#sessions.close();
    this.#revocations.close();
    this.#limits.close();
    this.#keys.close();
  }

  async #evaluate(
    request: HttpRequest,
    route: GatewayRoute,
    address: string,
    { hasVersions }: { readonly hasVersions: boolean },
  ): Promise<GuardDecision> {
    const startMs = performance.now();
    const results: CheckResults = { headers: {}, caller: undefined };
    const onStatus = (status: number): void => {
      if (route.api !== undefined)
        this.#usage.note(route.api, results.caller?.identity, status, performance.now() - startMs);
    };
    try {
      const { headers, preflight } = corsHeadersFor(request, route.guards.origins);
      if (preflight !== undefined) return { kind: 'answered', status: 204, headers: preflight };
      results.headers = {
        ...headers,
        ...(route.api !== undefined && lifecycleHeaders(route.api)),
        // Without this header, a cache would serve one version's response to callers of another.
        ...(hasVersions && {
          vary: headers['vary'] === undefined ? VERSION_HEADER : `${headers['vary']}, ${VERSION_HEADER}`,
        }),
      };
      const limitHeaders = await this.#check(request, route, address, results);
      const { identity, credential } = results.caller ?? {};
      // Wait for the signing keys; otherwise services could not verify the caller's headers.
      if (identity !== undefined) await this.#keys.started;
      return {
        kind: 'admitted',
        headers: { ...results.headers, ...limitHeaders },
        onStatus,
        ...(identity !== undefined && { identity, callerHeaders: this.#sign(identity) }),
        ...(credential !== undefined && {
          watch: (onRevoked: () => void) => this.#revocations.watch(credential, onRevoked),
        }),
        hidden: this.#keyHeaders(request),
      };
    } catch (error) {
      const { status, headers, code, message: detail } = problemOf(error, { changes: false });
      onStatus(status);
      const all = { ...results.headers, ...headers };
      return { kind: 'answered', status, headers: all, problem: { code, detail } };
    }
  }

  prepare(): void {
    this.#callers.use(this.#settings.table);
  }

  /**
   * Authenticates, authorizes and rate-limits a request.
   *
   * @returns headers that report the remaining rate limits
   */
  async #check(
    request: HttpRequest,
    route: GatewayRoute,
    address: string,
    results: CheckResults,
  ): Promise<Headers> {
    const { guards, api } = route;
    const isRetired = api !== undefined && isPastSunset(api);
    let caller: AuthenticatedCaller | undefined;
    try {
      if (guards.auth.length > 0) caller = await this.#authenticate(request, route);
    } catch (error) {
      // After the sunset date, ignore authentication errors: the caller is identified only for the metrics.
      if (!isRetired) {
        const isUnauthenticated = error instanceof Problem && error.status === 401;
        // Count failed authentication against the address's rate limits, to slow down the guessing of tokens.
        if (isUnauthenticated) await this.#limits.takeRefused(route, address);
        throw error;
      }
    }
    results.caller = caller;
    if (isRetired) throw new Problem('api-ended', `${nameOfApi(api)} is past its sunset date`);
    checkPermissions(caller, guards);
    return this.#limits.take(route, caller?.identity, address);
  }

  #authenticate(request: HttpRequest, route: GatewayRoute): Promise<AuthenticatedCaller> {
    this.#callers.use(this.#settings.table);
    const call = { timeoutMs: Math.min(route.timeoutMs, SERVER_LIMITS.storeMs) };
    return this.#callers.find(request, route.guards.auth, call, findFallbackToken(request, route));
  }

  #keyHeaders(request: HttpRequest): readonly string[] {
    this.prepare();
    return this.#callers.keyHeaders(request);
  }

  #sign(identity: GatewayCaller): (method: string, url: string) => Headers {
    // Also send the certificate's name unsigned, for services that cannot verify the signature.
    // Clients cannot forge this header, because they cannot send headers that start with `x-kvorum`.
    const nameHeader = identity.kind === 'certificate' && { [NAME_HEADER]: encodeURIComponent(identity.id) };
    return (method, url) => ({
      ...signCallerHeaders(this.#keys.current, identity, { method, url }),
      ...nameHeader,
    });
  }
}

function warn(problem: string): void {
  process.emitWarning(problem, { code: 'KVORUM_GATEWAY' });
}

/**
 * Checks a route's RBAC roles and OAuth scopes. The caller needs at least one of the roles. An access token also needs
 * all of the scopes; shop users and API keys need none. Without an issuer, the scopes can only be meant for
 * those callers, who have none and are refused.
 *
 * @throws Problem `token-needed` if the caller is not authenticated, or `not-allowed`
 */
function checkPermissions(
  caller: AuthenticatedCaller | undefined,
  { auth, roles, scopes }: RouteGuards,
): void {
  if (roles.length === 0 && scopes.length === 0) return;
  if (caller === undefined) throw new Problem('token-needed', 'the route requires authentication');
  const { identity, scopes: granted } = caller;
  if (roles.length > 0 && !roles.some((role) => identity.roles.includes(role)))
    throw new Problem('not-allowed', `this route requires one of the roles ${roles.join(', ')}`);
  if (scopes.length > 0 && !hasIssuer(auth))
    throw new Problem('not-allowed', `the caller lacks the scope ${scopes.join(' ')}`);
  const missing = granted === undefined ? [] : scopes.filter((scope) => !granted.includes(scope));
  if (missing.length === 0) return;
  const challenge = `Bearer error="insufficient_scope", scope="${scopes.join(' ')}"`;
  throw new Problem('not-allowed', `the token lacks the scope ${missing.join(' ')}`, {
    headers: { 'www-authenticate': challenge },
  });
}

/** Records calls, errors and latency per API, version and caller. This shows who still uses an old version. */
export class ApiUsage {
  readonly #max: number;
  readonly #rows = new Map<string, DurationSample>();

  constructor(max: number = ROWS_MAX) {
    this.#max = max;
  }

  note(
    { name: api, version = '' }: ApiVersion,
    caller: GatewayCaller | undefined,
    status: number,
    ms: number,
  ): void {
    const labels = { api, version, caller: nameOf(caller), status: statusClass(status) };
    const row = this.#row(labels) ?? this.#row({ ...labels, caller: 'others' }, Infinity);
    row?.durations.observe(ms);
  }

  get metric(): Metric {
    return {
      // Labels: api, version, caller, status.
      kind: 'histogram',
      name: 'kvorum_gateway_api_duration_seconds',
      help: 'Duration of API calls, by version, caller and status.',
      samples: [...this.#rows.values()],
    };
  }

  /** Finds or creates the histogram for these labels; undefined if creating it would exceed `max` histograms. */
  #row(labels: Readonly<Record<string, string>>, max: number = this.#max): DurationSample | undefined {
    const key = Object.values(labels).join('\n');
    const existing = this.#rows.get(key);
    if (existing !== undefined || this.#rows.size >= max) return existing;
    const row = { labels, durations: new DurationHistogram() };
    this.#rows.set(key, row);
    return row;
  }
}

/** Returns the metric's `caller` label. Each API key consumer has its own value; users are too numerous and are grouped. */
function nameOf(caller: GatewayCaller | undefined): string {
  if (caller === undefined) return 'unknown';
  if (caller.kind === 'consumer') return caller.id;
  return caller.issuer === undefined ? 'users' : `users of ${caller.issuer}`;
}
