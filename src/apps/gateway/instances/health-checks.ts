import type { GatewayInstance } from '../../../routing/gateway-route.ts';
import { ChangeCoalescer } from '../../../service/registry/change-coalescer.ts';

/** Health check threshold: consecutive failed checks after which an instance is unhealthy. One success resets the count. */
const FAILURES_MAX = 2;
/** Number of health checks sent at once. It is limited because sending them delays proxied requests. */
const BATCH_SIZE = 50;

/** Active health checks of a service's instances, in addition to their status in the registry. */
export class HealthChecks {
  readonly #probe: (instance: GatewayInstance) => Promise<string | undefined>;
  readonly #changes: ChangeCoalescer;
  readonly #timer: NodeJS.Timeout;
  #instances: ReadonlyMap<string, GatewayInstance> = new Map();
  /** Ids of instances with a check in flight. They are skipped, because more checks would only slow down a busy instance. */
  readonly #inFlight = new Set<string>();
  /** Consecutive failures and the last error, by instance id. */
  readonly #failures = new Map<string, { readonly count: number; readonly error: string }>();

  /** @param probe - checks an instance and returns its problem, if any */
  constructor(
    probe: (instance: GatewayInstance) => Promise<string | undefined>,
    onChange: () => void,
    checkMs: number,
  ) {
    this.#probe = probe;
    this.#changes = new ChangeCoalescer(onChange);
    this.#timer = setInterval(() => this.#checkAll(checkMs), checkMs);
    this.#timer.unref();
  }

  /** Sets the instances to check. Returns them with `illness` set on the unhealthy ones. */
  apply(instances: readonly GatewayInstance[]): readonly GatewayInstance[] {
    this.#instances = new Map(instances.map((instance) => [instance.id, instance]));
    for (const id of this.#failures.keys()) if (!this.#instances.has(id)) this.#failures.delete(id);
    return instances.map((instance) => {
      const illness = this.#problemOf(instance.id);
      return illness === undefined ? instance : { ...instance, illness };
    });
  }

  close(): void {
    clearInterval(this.#timer);
    this.#changes.close();
    this.#instances = new Map();
  }

  /** Checks all instances, in batches spread over the given time. */
  #checkAll(timeMs: number): void {
    const ids = [...this.#instances.keys()];
    for (let at = 0; at < ids.length; at += BATCH_SIZE) {
      const group = ids.slice(at, at + BATCH_SIZE);
      setTimeout(() => this.#checkGroup(group), (timeMs * at) / ids.length).unref();
    }
  }

  #checkGroup(ids: readonly string[]): void {
    for (const id of ids) {
      const instance = this.#instances.get(id);
      if (instance !== undefined && !this.#inFlight.has(id)) void this.#check(instance);
    }
  }

  #problemOf(id: string): string | undefined {
    const { count, error } = this.#failures.get(id) ?? { count: 0, error: '' };
    return count >= FAILURES_MAX ? error : undefined;
  }

  async #check(instance: GatewayInstance): Promise<void> {
    const { id } = instance;
    const before = this.#problemOf(id);
    this.#inFlight.add(id);
    const error = await this.#probe(instance);
    this.#inFlight.delete(id);
    if (!this.#instances.has(id)) return;
    if (error === undefined) this.#failures.delete(id);
    else this.#failures.set(id, { count: (this.#failures.get(id)?.count ?? 0) + 1, error });
    if (this.#problemOf(id) !== before) this.#changes.note();
  }
}
