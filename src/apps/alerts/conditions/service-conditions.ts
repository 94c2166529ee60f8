import type { Condition } from '../../../client/alerts/alerts-client.ts';
import type { RegistryEvent } from '../../../client/registry-client.ts';
import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';
import { GATEWAY_NAME } from '../../../service/gateway-name.ts';
import { conditionOf } from './condition-table.ts';

export interface ServiceOptions {
  readonly namedMax: number;
}

/**
 * Tracks the instances of all services, and reports services without a healthy instance. A service whose last instance
 * deregistered gracefully is not reported.
 */
export class ServiceConditions {
  readonly #options: ServiceOptions;
  readonly #instances = new Map<string, Map<string, ServiceInstance>>();
  /** Services whose last instance was removed from the registry because it had been dead for a long time. */
  readonly #lost = new Set<string>();

  constructor(options: ServiceOptions) {
    this.#options = options;
  }

  /**
   * Replaces the tracked instances with the registry's current ones. A service stays in `#lost` until it has an instance.
   */
  replace(instances: readonly ServiceInstance[]): void {
    this.#instances.clear();
    for (const instance of instances) this.#put(instance);
  }

  apply({ kind, instance, reason }: RegistryEvent): void {
    if (kind !== 'deregister') return this.#put(instance);
    const { service, id } = instance;
    const others = this.#instances.get(service);
    others?.delete(id);
    if (others === undefined || others.size > 0) return;
    this.#instances.delete(service);
    if (reason === 'expired') this.#lost.add(service);
  }

  /** Records a service whose last instance expired before this process started monitoring. */
  markLost(service: string): void {
    if (!this.#instances.has(service)) this.#lost.add(service);
  }

  /** Stops reporting a service that has no instance left, until it registers again. */
  forget(service: string): void {
    this.#lost.delete(service);
  }

  evaluate(): readonly Condition[] {
    const { namedMax } = this.#options;
    const down = [
      ...[...this.#instances].filter(([, instances]) => ![...instances.values()].some(isWorking)),
      ...Array.from(this.#lost, (service) => [service, new Map<string, ServiceInstance>()] as const),
    ].toSorted(([one], [other]) => (one < other ? -1 : 1));
    const named = down
      .slice(0, namedMax)
      .map(([service, instances]) =>
        conditionOf(
          'service-down',
          service,
          `No instance of ${service} accepts requests: ${reasonOf(instances)}.`,
        ),
      );
    const rest = down.length - named.length;
    const more = `${rest} more services have no instance that accepts requests.`;
    return [
      ...named,
      ...(rest > 0 ? [conditionOf('service-down', '', more)] : []),
      ...[...(this.#instances.get(GATEWAY_NAME)?.values() ?? [])]
        .filter(isWorking)
        .flatMap(gatewayConditions),
    ];
  }

  #put(instance: ServiceInstance): void {
    const { service, id } = instance;
    const others = this.#instances.get(service) ?? new Map<string, ServiceInstance>();
    this.#instances.set(service, others.set(id, instance));
    this.#lost.delete(service);
  }
}

/** Whether an instance accepts requests. A draining instance deliberately accepts none until it is replaced or returns. */
function isWorking({ status }: ServiceInstance): boolean {
  return status === 'passing';
}

function reasonOf(instances: ReadonlyMap<string, ServiceInstance>): string {
  const [first] = instances.values();
  if (first === undefined) return 'all of them died';
  const { status, checks = [] } = first;
  if (status === 'draining') return 'the last one is draining';
  const failed = checks.find((check) => check.status === 'critical');
  const count = instances.size === 1 ? 'the only one' : `${instances.size} of them`;
  return failed === undefined
    ? `${count} sent no heartbeat`
    : `the check ${failed.name} reports ${failed.output.trim() || 'nothing'}`;
}

function gatewayConditions({ address, port, meta }: ServiceInstance): readonly Condition[] {
  const hostPort = `${address}:${port}`;
  const { problem, lacks, ending } = meta;
  const error = problem ?? lacks;
  return [
    ...(error === undefined
      ? []
      : [
          conditionOf(
            'gateway-settings',
            hostPort,
            `The gateway at ${hostPort} cannot apply its configuration: ${error}.`,
          ),
        ]),
    ...(ending === undefined
      ? []
      : [conditionOf('certificate', hostPort, `${ending}, at the gateway ${hostPort}.`)]),
  ];
}
