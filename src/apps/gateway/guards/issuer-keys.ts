import { performance } from 'node:perf_hooks';
import {
  createLocalJWKSet,
  type CryptoKey,
  errors,
  type FlattenedJWSInput,
  type JSONWebKeySet,
  type JWSHeaderParameters,
  type LocalJWKSet,
} from 'jose';
import { sleep } from '../../../lib/process/retry.ts';
import { loadTls } from '../../../lib/tls/load-tls.ts';
import { readPemFile } from '../../../lib/tls/pem-file.ts';
import type { IssuerSettings } from '../../../routing/gateway-settings.ts';
import { fetchJson } from '../../../service/fetch-json.ts';
import { FirstSeenLimiter } from '../../../service/first-seen-limiter.ts';
import { type FetchDispatcher, newConnections } from '../../../service/instance-connections.ts';
import { Problem } from '../../shared/problem.ts';

/** Time in ms after which the keys are refreshed, so that revoked keys are dropped. */
const RENEWAL_MS = 10 * 60_000;
/** Maximum time in ms that requests wait for that refresh, before they use the last known keys. */
const RENEWAL_WAIT_MS = 1_000;
/** Cooldown in ms between key refreshes triggered by tokens with an unknown key. A key id not seen before skips it. */
const COOLDOWN_MS = 5_000;

/**
 * Cache of an issuer's public keys (JWKS). It is refreshed when a token names an unknown key. While the issuer is
 * unavailable, the last known keys stay in use.
 */
export class IssuerKeys {
  readonly #settings: IssuerSettings;
  readonly #onProblem: (problem: string) => void;
  readonly #waitMs: number;
  #keys: LocalJWKSet | undefined;
  /** When the keys were last requested, on the `performance.now()` clock. */
  #fetchedMs = -Infinity;
  #failure: unknown;
  /** Last reported problem; empty if the keys have been read since. */
  #reportedProblem = '';
  #reading: Promise<void> | undefined;
  #renewal: Promise<void> | undefined;
  /** Rate-limits the refreshes triggered by unknown key ids, and by signatures that match no known key. */
  readonly #unknown = new FirstSeenLimiter();

  /** @param onProblem - called once per distinct reason why the keys cannot be read */
  constructor(
    settings: IssuerSettings,
    onProblem: (problem: string) => void,
    waitMs: number = RENEWAL_WAIT_MS,
  ) {
    this.#waitMs = waitMs;
    this.#settings = settings;
    this.#onProblem = onProblem;
  }

  /**
   * Finds the key of a token.
   *
   * @throws Problem `unavailable` if the issuer is unavailable and the key is not cached
   * @throws JWKSNoMatchingKey if the issuer has no such key
   */
  async find(header: JWSHeaderParameters, token: FlattenedJWSInput): Promise<CryptoKey> {
    if (this.#keys !== undefined && performance.now() - this.#fetchedMs > RENEWAL_MS)
      this.#renewal = Promise.race([this.#read(), sleep(this.#waitMs, { ref: false })]);
    await this.#renewal;
    try {
      if (this.#keys !== undefined) return await this.#keys(header, token);
    } catch (error) {
      if (!(error instanceof errors.JWKSNoMatchingKey)) throw error;
    }
    await this.renew(header.kid ?? token.signature);
    if (this.#keys === undefined || this.#failure !== undefined) throw this.#unavailable();
    return this.#keys(header, token);
  }

  /**
   * Refreshes the issuer's keys, and returns whether that succeeded. Within `COOLDOWN_MS` of the last refresh, it does
   * nothing if `reason` is a repeat or too many new reasons have occurred.
   *
   * @param reason - an unknown key id, or a signature that matches no known key
   */
  async renew(reason: string): Promise<boolean> {
    const nowMs = performance.now();
    const isDue = this.#reading !== undefined || this.#unknown.note(reason, nowMs);
    if (!isDue && nowMs - this.#fetchedMs <= COOLDOWN_MS) return false;
    await this.#read();
    return this.#failure === undefined;
  }

  /** Reads the keys. Concurrent requests share one read. Never rejects. */
  #read(): Promise<void> {
    this.#reading ??= this.#fetch().finally(() => {
      this.#reading = undefined;
    });
    return this.#reading;
  }

  /** Why the keys cannot be read; undefined if they were read, or if no token has needed them yet. */
  get problem(): string | undefined {
    return this.#reportedProblem || undefined;
  }

  async #fetch(): Promise<void> {
    this.#fetchedMs = performance.now();
    const { ca } = this.#settings;
    let dispatcher: FetchDispatcher | undefined;
    try {
      // The file is read each time, because it may change.
      if (ca !== undefined)
        dispatcher = newConnections({ secureContext: loadTls({ ca: readPemFile(ca) }, { ca }).context });
      const found = await fetchJson(await this.#address(dispatcher), { dispatcher });
      this.#keys = createLocalJWKSet(found as unknown as JSONWebKeySet);
      this.#failure = undefined;
      this.#reportedProblem = '';
    } catch (error) {
      this.#failure = error;
      this.#report(`the keys of ${this.#settings.issuer} cannot be read: ${reasonOf(error)}`);
    } finally {
      void dispatcher?.close();
    }
  }

  #report(problem: string): void {
    if (problem !== this.#reportedProblem) this.#onProblem(problem);
    this.#reportedProblem = problem;
  }

  /** Returns the JWKS URL: the configured one, or the one in the issuer's discovery document. */
  async #address(dispatcher: FetchDispatcher | undefined): Promise<URL> {
    const { issuer, jwks } = this.#settings;
    if (jwks !== undefined) return new URL(jwks);
    const url = new URL(`${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`);
    const { issuer: named, jwks_uri: address } = await fetchJson(url, { dispatcher });
    if (named !== issuer)
      throw new Error(`${url.href} belongs to the issuer ${String(named)}, not ${issuer}`);
    const found = new URL(String(address));
    if (url.protocol === 'https:' && found.protocol !== 'https:')
      throw new Error(`${url.href} points to keys that would be fetched without TLS`);
    return found;
  }

  #unavailable(): Problem {
    const { issuer } = this.#settings;
    return new Problem('unavailable', `the keys of ${issuer} cannot be read now`, { cause: this.#failure });
  }
}

/** Error codes for certificates whose CA Node does not trust. */
const UNKNOWN_CA = /^(?:UNABLE_TO_|SELF_SIGNED_|DEPTH_ZERO_)/;

/** Describes an error. A `fetch` error carries its reason in `cause`. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { message, cause } = error;
  if (!(cause instanceof Error)) return message;
  const code = 'code' in cause ? String(cause.code) : '';
  const next = UNKNOWN_CA.test(code) ? "; set the issuer's `ca` to the CA of its certificate" : '';
  return `${message} (${cause.message || cause.name})${next}`;
}
