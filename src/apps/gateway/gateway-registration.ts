import { randomUUID } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import type { Registration } from '../../client/registration.ts';
import type { RegistryClient } from '../../client/registry-client.ts';
import { GATEWAY_NAME } from '../../service/gateway-name.ts';
import type { AdvertisedAddress } from '../../service/registry/advertised-address.ts';
import type { SettingsSource } from './settings-source.ts';

const REGISTER_TIMEOUT_MS = 5_000;
const REPORT_TIMEOUT_MS = 1_000;
/** Interval in ms between checks of the store, and between registration attempts. */
const CHECK_INTERVAL_MS = 1_000;
/**
 * Registration TTL in ms. It is short because a dead gateway, while registered, keeps its share of the rate limits
 * and makes `kvorum gateway apply` wait for it.
 */
const TTL_MS = 10_000;

/** Maximum length of the `problem` (rejected configuration) and `lacks` (missing keys etc.) texts in the registry. */
const PROBLEM_LENGTH_MAX = 500;

/** The state of a gateway that is published in the registry. */
export interface GatewayState {
  readonly settings: Pick<SettingsSource, 'table' | 'problem' | 'isFile'>;
  /** Returns what the current configuration needs but this gateway lacks, such as a consumer's API key. */
  readonly guardProblems: () => readonly string[];
  /** Returns the registry metadata that names the gateway's diagnostic reports and the port that serves them. */
  readonly reportMetadata: () => Readonly<Record<string, string>>;
}

/** Keeps the gateway registered, with the revision of the configuration that it serves. */
export class GatewayRegistration {
  readonly #registry: RegistryClient;
  readonly #address: AdvertisedAddress;
  readonly id: string = randomUUID();
  readonly #timer: NodeJS.Timeout;
  readonly #state: GatewayState;
  /** Address and metadata last reported to the registry, as JSON. */
  #published: string | undefined;
  #registration: Registration | undefined;
  #publishing: Promise<void> | undefined;
  #isClosed = false;
  #failure: unknown;
  readonly #startMs = performance.now();

  constructor(registry: RegistryClient, address: AdvertisedAddress, state: GatewayState) {
    this.#registry = registry;
    this.#address = address;
    this.#state = state;
    this.#timer = setInterval(() => this.publish(), CHECK_INTERVAL_MS);
    this.#timer.unref();
    this.publish();
  }

  get isStoreUnavailable(): boolean {
    return this.storeProblem !== undefined;
  }

  /** The error of the last registry update, or a text if the first has taken over `CHECK_INTERVAL_MS`. */
  get storeProblem(): unknown {
    const failure = this.#failure ?? this.#registration?.lastError;
    if (failure !== undefined) return failure;
    const isLate = this.#registration === undefined && performance.now() - this.#startMs > CHECK_INTERVAL_MS;
    return isLate ? 'no response yet' : undefined;
  }

  /** Reports to the registry which configuration is being served, and why a newer one is not. */
  publish(): void {
    this.#publishing ??= this.#publishLatest().finally(() => {
      this.#publishing = undefined;
    });
  }

  /** Reports to the registry that the gateway is stopping. */
  async drain(): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#timer);
    await this.#publishing;
    await this.#registration?.report('draining', { timeoutMs: REPORT_TIMEOUT_MS }).catch(() => undefined);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearInterval(this.#timer);
    await this.#publishing;
    await this.#registration?.close({ timeoutMs: REPORT_TIMEOUT_MS }).catch(() => undefined);
  }

  async #publishLatest(): Promise<void> {
    for (;;) {
      const { table, problem, isFile = false } = this.#state.settings;
      const lacks = this.#state.guardProblems().join('; ');
      const meta = {
        config: isFile ? 'file' : String(table.revision),
        ...this.#state.reportMetadata(),
        ...(problem !== undefined && { problem: problem.slice(0, PROBLEM_LENGTH_MAX) }),
        ...(lacks !== '' && { lacks: lacks.slice(0, PROBLEM_LENGTH_MAX) }),
      };
      try {
        const address = await this.#address.refresh();
        const text = JSON.stringify([address, meta]);
        // `address` is undefined until the network is up, which may be after the gateway has started.
        if (address === undefined || this.#published === text || this.#isClosed) return;
        const description = { service: GATEWAY_NAME, id: this.id, ...address, meta, ttlMs: TTL_MS };
        // This registration replaces the previous one, whose heartbeats stop automatically.
        this.#registration = await this.#registry.register(description, { timeoutMs: REGISTER_TIMEOUT_MS });
        this.#published = text;
        this.#failure = undefined;
      } catch (error) {
        this.#failure = error;
        return;
      }
    }
  }
}
