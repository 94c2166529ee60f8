import type {
  InstanceCheck,
  ServiceInstance,
} from '../../../core/machine/features/registry/registry-types.ts';
import { AGENT_SERVICE, nodeOf, serviceIdOf } from './catalog.ts';
import { noteOf } from './host-note.ts';

type Json = Readonly<Record<string, unknown>>;

/** Id of Consul's built-in check for the health of the agent itself. It is not among the registered checks. */
export const AGENT_CHECK = 'serfHealth';
/** Id prefix of the check that puts an instance into maintenance mode. */
export const SERVICE_MAINTENANCE = '_service_maintenance:';
/** Id of the check that puts a whole host into maintenance mode. */
export const HOST_MAINTENANCE = '_node_maintenance';
/** Consul's API has no drains, so they appear there as a maintenance mode with this reason. It never changes. */
export const DRAIN_REASON = 'drained by `kvorum service drain`';

/** Returns the host-level checks of an instance, sorted by id. */
export function hostChecksOf(instance: ServiceInstance): readonly Json[] {
  const { status, checks = [] } = instance;
  const isLost = status === 'critical' && !checks.some((check) => check.status === 'critical');
  const presence: InstanceCheck = {
    id: AGENT_CHECK,
    name: 'Serf Health Status',
    status: isLost ? 'critical' : 'passing',
    output: isLost ? 'Agent not live or unreachable' : 'Agent alive and reachable',
  };
  // An external host has no agent, so it shows `serfHealth` only if the agent that registered the instance is down.
  const isShown = isLost || noteOf(instance).external === undefined;
  return [...checks.filter(({ id }) => isOfHost(id, instance)), ...(isShown ? [presence] : [])]
    .map((check) => checkShape(check, instance, { ofHost: true }))
    .toSorted(byHostAndId);
}

/** Returns the service-level checks of an instance, sorted by id. */
export function serviceChecksOf(instance: ServiceInstance): readonly Json[] {
  const { status, checks = [] } = instance;
  const isExplained = checks.some(({ id }) => isMaintenanceCheck(id));
  // An instance can start draining without an agent, so add the maintenance check that explains its status.
  const drain: readonly InstanceCheck[] =
    status === 'draining' && !isExplained
      ? [
          {
            id: `${SERVICE_MAINTENANCE}${serviceIdOf(instance)}`,
            name: 'Service Maintenance Mode',
            status: 'critical',
            output: 'The instance is draining, and gets no new requests.',
          },
        ]
      : [];
  return [...drain, ...checks.filter(({ id }) => !isOfHost(id, instance))]
    .map((check) => checkShape(check, instance))
    .toSorted(byHostAndId);
}

/** Returns the status of an instance as Consul aggregates it: maintenance mode, or else that of its worst check. */
export function aggregatedStatusOf({
  status,
  checks = [],
}: Pick<ServiceInstance, 'status' | 'checks'>): string {
  if (status === 'draining' || checks.some(({ id }) => isMaintenanceCheck(id))) return 'maintenance';
  if (status === 'critical') return 'critical';
  return ['critical', 'warning'].find((worst) => checks.some((check) => check.status === worst)) ?? 'passing';
}

function isMaintenanceCheck(id: string): boolean {
  return id.startsWith(SERVICE_MAINTENANCE) || id === HOST_MAINTENANCE;
}

/** Returns all checks of a host, sorted by id. */
export function checksOn(instances: readonly ServiceInstance[]): readonly Json[] {
  const ofHost = new Map(instances.flatMap(hostChecksOf).map((check) => [check['CheckID'], check]));
  return [...ofHost.values(), ...instances.flatMap(serviceChecksOf)].toSorted(byHostAndId);
}

/** Compares two checks as Consul orders them. */
export function byHostAndId(one: Json, other: Json): number {
  const [first, second] = [one, other].map((each) => `${String(each['Node'])}\0${String(each['CheckID'])}`);
  if (first === undefined || second === undefined) return 0;
  return first === second ? 0 : first < second ? -1 : 1;
}

function isOfHost(id: string, instance: ServiceInstance): boolean {
  return (
    id === HOST_MAINTENANCE ||
    instance.service === AGENT_SERVICE ||
    noteOf(instance).checks?.[id]?.isOfHost === true
  );
}

export function checkShape(
  { id, name, status, output }: InstanceCheck,
  instance: ServiceInstance,
  { ofHost = isOfHost(id, instance) }: { readonly ofHost?: boolean } = {},
): Json {
  const isMaintenance = isMaintenanceCheck(id);
  const {
    type = isMaintenance ? 'maintenance' : '',
    notes = isMaintenance ? output : '',
    definition = {},
  } = noteOf(instance).checks?.[id] ?? {};
  return {
    Node: nodeOf(instance),
    CheckID: id,
    Name: name,
    Status: status,
    Notes: notes,
    Output: output,
    ServiceID: ofHost ? '' : serviceIdOf(instance),
    ServiceName: ofHost ? '' : instance.service,
    ServiceTags: ofHost ? [] : instance.tags,
    Type: type,
    Interval: '',
    Timeout: '',
    ExposedPort: 0,
    Definition: definition,
    CreateIndex: instance.registerRevision,
    ModifyIndex: instance.modRevision,
  };
}
