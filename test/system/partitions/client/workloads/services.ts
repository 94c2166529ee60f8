import type {
  InstanceStatus,
  ServiceInstance,
} from '../../../../../src/core/machine/features/registry/registry-types.ts';
import { InstanceFeed } from '../../../../../src/service/registry/instance-feed.ts';
import type { Application } from '../application.ts';
import { findDifference } from '../checker.ts';
import type { Action } from '../plan.ts';
import { SERVICE } from '../store-state.ts';
import { RECOVERY_MS } from '../time-bounds.ts';

/** Short enough for the registry to drop an instance during a fault. */
const DEREGISTER_AFTER_MS = 1_000;

/** Registers an instance. In the end, the registry must show the status that it reported last. */
export async function register(app: Application, action: Action<'register'>): Promise<void> {
  const { ttlMs, holdMs, next } = action;
  const id = `instance-${app.context.nextId()}`;
  const instance = {
    service: SERVICE,
    id,
    address: app.process.host,
    port: 80,
    ttlMs,
    deregisterAfterMs: DEREGISTER_AFTER_MS,
  };
  const expectStatus = (status: InstanceStatus | undefined): void =>
    // A heartbeat is sent after each third of the TTL.
    app.eventually('service views', RECOVERY_MS + ttlMs / 3, ({ instances }) =>
      findDifference(id, instances.find((each) => each.id === id)?.status, status),
    );
  const { result: registration, outcome } = await app.call('register', action, (options) =>
    app.client.registry.register(instance, options),
  );
  if (outcome === 'not-applied') expectStatus(undefined);
  if (registration === undefined) return;
  if (next === 'stay') return expectStatus('passing');
  await app.work(holdMs);
  if (next === 'close') {
    const closed = await app.call('deregister', action, (options) => registration.close(options));
    if (closed.outcome === 'applied') expectStatus(undefined);
    return;
  }
  await app.call('drain', action, (options) => registration.report('draining', options));
  if (next === 'drain') return expectStatus('draining');
  await app.call('pass', action, (options) => registration.report('passing', options));
  expectStatus('passing');
}

/** Follows the instances with the view behind `call()` and the gateway, without their HTTP probes. */
export function view(app: Application, { scope }: Action<'view'>): Promise<void> {
  let known: readonly ServiceInstance[] = [];
  const service = scope === 'one service' ? SERVICE : undefined;
  const feed = new InstanceFeed(app.client.registry, service, (instances) => (known = instances));
  app.onClose.push(() => feed.close());
  app.eventually('service views', RECOVERY_MS, ({ instances }) =>
    findDifference('a view', statusesOf(known), statusesOf(instances)),
  );
  return feed.startFromAnyNode();
}

function statusesOf(instances: readonly ServiceInstance[]): Record<string, InstanceStatus> {
  return Object.fromEntries(instances.map(({ id, status }) => [id, status]));
}
