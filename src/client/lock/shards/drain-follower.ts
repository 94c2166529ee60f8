import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';
import type { ClusterChannel } from '../../cluster-channel.ts';
import { Mirror } from '../../mirror/mirror.ts';
import { serviceSource } from '../../mirror/service-source.ts';

/** A registered instance: the `Service` of `join`, or the `Registration` of `registry.register`. */
export type RegisteredInstance =
  | { readonly id: string; readonly names: readonly string[]; onDrain(action: () => unknown): void }
  | { readonly id: string; readonly service: string; readonly ended: Promise<unknown> };

/** Reports whether an instance is drained in any of its services, until it is closed. */
export class DrainFollower implements AsyncDisposable {
  readonly #mirrors: readonly Mirror<ServiceInstance>[];
  /** Resolves once the present state has been reported. */
  readonly ready: Promise<unknown>;

  constructor(channel: ClusterChannel, instance: RegisteredInstance, report: (isDrained: boolean) => void) {
    const drainedIn = new Set<string>();
    const names = 'names' in instance ? instance.names : [instance.service];
    this.#mirrors = names.map((name) => {
      const mirror = new Mirror(serviceSource(channel, name, { passingOnly: false }));
      mirror.onChange(({ key, value }) => {
        if (key !== instance.id) return;
        // The status `critical` hides a drain, so only these two statuses say anything.
        if (value?.status === 'draining') drainedIn.add(name);
        if (value?.status === 'passing') drainedIn.delete(name);
        report(drainedIn.size > 0);
      });
      return mirror;
    });
    this.ready = Promise.all(this.#mirrors.map((mirror) => mirror.ready));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#mirrors.map((mirror) => mirror.close()));
  }
}
