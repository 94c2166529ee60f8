import type { ServiceInstance } from '../../core/machine/features/registry/registry-types.ts';
import { isHostLost } from '../../http/sockets/is-host-lost.ts';
import { discardConnections } from '../instance-connections.ts';

/** Interval in ms between probes of an instance's host while a call waits for its response, and before the first one. */
const PROBE_INTERVAL_MS = 1_000;
/** Probe timeout in ms, after which the host counts as down. TCP retransmits the SYN after 1 s and after 3 s. */
const PROBE_TIMEOUT_MS = 3_500;

/** Probes in progress. Calls to the same instance share one probe. */
const pendingProbes = new WeakMap<ServiceInstance, Promise<boolean>>();

/**
 * Probes an instance's host during a call, and aborts `signal` if the host is down. A dead host does not close its
 * connections, so the call would otherwise wait for its full timeout.
 */
export class HostWatch implements Disposable {
  readonly #controller = new AbortController();
  readonly #instance: ServiceInstance;
  #timer: NodeJS.Timeout | undefined;
  #isFinished = false;

  constructor(instance: ServiceInstance) {
    this.#instance = instance;
    this.#wait();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  [Symbol.dispose](): void {
    this.#isFinished = true;
    clearTimeout(this.#timer);
  }

  #wait(): void {
    this.#timer = setTimeout(() => void this.#probe(), PROBE_INTERVAL_MS).unref();
  }

  async #probe(): Promise<void> {
    const isLost = await sharedProbe(this.#instance);
    if (this.#isFinished) return;
    if (!isLost) return this.#wait();
    discardConnections(this.#instance);
    const cause = Object.assign(new Error('the host is gone'), { code: 'EHOSTUNREACH', syscall: 'read' });
    this.#controller.abort(new TypeError('fetch failed', { cause }));
  }
}

function sharedProbe(instance: ServiceInstance): Promise<boolean> {
  return pendingProbes.getOrInsertComputed(instance, () =>
    isHostLost(instance, PROBE_TIMEOUT_MS).finally(() => pendingProbes.delete(instance)),
  );
}
