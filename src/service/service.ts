import { setTimeout as pause } from 'node:timers/promises';
import { bindListener } from '../client/bind-context.ts';
import type { Client } from '../client/client.ts';
import { StoreError } from '../lib/base/errors.ts';
import { checkArguments } from '../lib/base/read-options.ts';
import type { DurationSample } from '../lib/metrics/metrics-text.ts';
import { sleep, waitAtMost } from '../lib/process/retry.ts';
import { RemoteService } from './calls/remote-service.ts';
import type { AdvertisedAddress } from './registry/advertised-address.ts';
import { confirmationOf } from './registry/confirmation.ts';
import type { HostPort } from './registry/reachable-address.ts';
import { type LocalInstanceDescription, Registrations } from './registry/registrations.ts';
import type { ServiceTls } from './service-tls.ts';
import { wrongOption } from './wrong-option.ts';

/** Interval between readiness checks, and between registration attempts. */
const CHECK_INTERVAL_MS = 1_000;
/** Timeout in ms for the readiness check, after which the service counts as not ready. */
const READINESS_TIMEOUT_MS = 5_000;
/** Time in ms that in-flight requests get to finish during shutdown. */
const DRAIN_TIMEOUT_MS = 30_000;

/** Server or process that handles the requests. */
export interface Workload {
  /** Whether the server or process has already exited, so that there is nothing to drain. */
  readonly isFinished: boolean;
  /** Resolves when all in-flight requests have finished. */
  finish(): Promise<void>;
  /** Aborts all remaining requests and connections. */
  end(): Promise<void>;
}

export interface ServiceDependencies {
  readonly workload: Workload;
  readonly client: Client;
  /** Whether the client is closed together with the service. */
  readonly ownsClient: boolean;
  /** Names of the services to which the instance belongs: at least one. */
  readonly names: readonly string[];
  readonly description: Omit<LocalInstanceDescription, keyof HostPort>;
  /** Where callers reach the instance. */
  readonly address: AdvertisedAddress;
  /** TLS context for verifying other services; Node's default CAs if omitted. */
  readonly tls?: Pick<ServiceTls, 'context'>;
  /** Whether the service can handle requests now. */
  readonly isReady: () => Promise<boolean>;
  /** Grace period in ms in which a stopping service still accepts new requests, while callers learn that it is stopping. */
  readonly noticeMs: number;
  /** Called if the registry permanently rejects the instance's description. */
  readonly onRefused: (error: unknown) => void;
  /** Called once, if the instance cannot be registered yet because the store is unavailable. */
  readonly onStoreUnavailable: (reason: string) => void;
  /** Called once, when callers can discover the instance. */
  readonly onRegistered?: () => void;
  /** Called once, when the instance has stopped. */
  readonly onClosed?: () => void;
}

/** A running instance of a service, from `join` until shutdown. */
export class Service implements AsyncDisposable {
  /** Name of the service, or the first one of several. */
  readonly name: string;
  /** Names of all services to which this instance belongs. */
  readonly names: readonly string[];
  readonly id: string;
  /** Client for the cluster, available to the service's own code. */
  readonly client: Client;
  readonly #dependencies: ServiceDependencies;
  readonly #remoteServices = new Map<string, RemoteService>();
  readonly #drainActions: (() => unknown)[] = [];
  /** Whether the drain actions have been called. */
  #hasDrained = false;
  readonly #registrations: Registrations;
  readonly #ticker: NodeJS.Timeout;
  #isReady = false;
  #isRegistered = false;
  #hasWaited = false;
  #isLost = false;
  #checking: Promise<void> | undefined;
  #stopping: Promise<void> | undefined;

  /** @internal Use `join`. */
  constructor(dependencies: ServiceDependencies) {
    const { names, client, description, address } = dependencies;
    const [name] = names;
    if (name === undefined) throw new TypeError('a service needs at least one name');
    this.name = name;
    this.names = names;
    this.id = description.id;
    this.client = client;
    this.#dependencies = dependencies;
    this.#registrations = new Registrations(client.registry, names, { ...description, ...address.place });
    this.#ticker = setInterval(() => void this.check().catch(dependencies.onRefused), CHECK_INTERVAL_MS);
    this.#ticker.unref();
    void client.replaced.then(() => (this.#isLost = true));
  }

  /**
   * Whether the store has been replaced by another cluster, so that the process must be restarted.
   *
   * @internal
   */
  get isLost(): boolean {
    return this.#isLost;
  }

  /** Address at which callers reach the instance. It can change when the network changes. */
  get place(): HostPort {
    return this.#dependencies.address.place;
  }

  /** Whether the instance is ready and not shutting down. */
  get isReady(): boolean {
    return this.#isReady && !this.#isLost && this.#stopping === undefined;
  }

  /**
   * The response at `CONFIRMATION_PATH`.
   *
   * @internal
   */
  get confirmation(): string {
    const names = this.isReady ? this.#registrations.permitted : [];
    return names.map((name) => `${confirmationOf(name, this.id)}\n`).join('');
  }

  /** Returns a client for another service, by its name in the registry. */
  call(name: string): RemoteService {
    checkArguments(arguments, { call: 'call()', count: 1, fail: wrongOption });
    return this.#remoteServices.getOrInsertComputed(
      name,
      () => new RemoteService(name, this.client.registry, this.#dependencies.tls),
    );
  }

  /**
   * Durations of the calls to each other service.
   *
   * @internal
   */
  get calls(): readonly DurationSample[] {
    return Array.from(this.#remoteServices.values(), ({ durations }) => durations).flat();
  }

  /**
   * The remote services that this service has called.
   *
   * @internal
   */
  get others(): Iterable<RemoteService> {
    return this.#remoteServices.values();
  }

  /** Runs `action` when the service starts draining, for example to close WebSockets gracefully. After that, it runs at once. */
  onDrain(action: () => unknown): void {
    checkArguments(arguments, { call: 'onDrain()', count: 1, fail: wrongOption });
    if (this.#hasDrained) void Promise.allSettled([Promise.try(action)]);
    else this.#drainActions.push(bindListener(action));
  }

  /**
   * Runs the readiness check, and reports any change to the registry.
   *
   * @internal
   * @throws StoreError if the registry permanently rejects the instance's description
   */
  check(): Promise<void> {
    if (this.#stopping !== undefined || this.#isLost) return Promise.resolve();
    this.#checking ??= this.#check().finally(() => {
      this.#checking = undefined;
    });
    return this.#checking;
  }

  async #check(): Promise<void> {
    try {
      const wasReady = this.#isReady;
      // Refresh the address first: the readiness check may use the address, and would fail forever with a stale one.
      const address = await this.#dependencies.address.refresh();
      const late = pause(READINESS_TIMEOUT_MS, false, { ref: false });
      this.#isReady = await Promise.race([this.#dependencies.isReady(), late]);
      const status = this.#isReady ? 'passing' : 'critical';
      if (this.#isReady !== wasReady) await this.#registrations.report(status);
      if (!this.#isReady) return;
      // Without an address, retry at the next check: the network may come up later than the service.
      if (address === undefined) return;
      this.#registrations.moveTo(address);
      await this.#registrations.complete();
      if (!this.#isRegistered) this.#dependencies.onRegistered?.();
      this.#isRegistered = true;
    } catch (error) {
      if (error instanceof StoreError && !error.retryable) throw error;
      // The store is unavailable. The service keeps running, and the next check retries.
      if (!(error instanceof StoreError) || this.#isRegistered || this.#hasWaited) return;
      this.#hasWaited = true;
      this.#dependencies.onStoreUnavailable(error.message);
    }
  }

  /**
   * Graceful shutdown, without failing a request: the instance keeps serving until callers have learned that it is
   * stopping. In-flight requests then get 30 s to finish, after which the instance deregisters and its server closes.
   */
  close(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Rolls back a failed start. The server keeps running.
   *
   * @internal
   */
  async cancel(): Promise<void> {
    clearInterval(this.#ticker);
    this.#stopping ??= this.#registrations.close();
    await this.#stopping;
  }

  async #stop(): Promise<void> {
    clearInterval(this.#ticker);
    const { workload, client, ownsClient, noticeMs } = this.#dependencies;
    // Wait for a running check first, since it may be registering the instance.
    await this.#checking?.catch(() => undefined);
    if (!this.#registrations.isEmpty && !workload.isFinished) {
      await this.#registrations.report('draining');
      await sleep(noticeMs);
    }
    this.#hasDrained = true;
    const goodbyes = this.#drainActions.map(async (action) => action());
    await waitAtMost(Promise.allSettled([workload.finish(), ...goodbyes]), DRAIN_TIMEOUT_MS);
    await this.#registrations.close();
    await workload.end();
    for (const other of this.#remoteServices.values()) other.close();
    if (ownsClient) await client.close();
    this.#dependencies.onClosed?.();
  }
}
