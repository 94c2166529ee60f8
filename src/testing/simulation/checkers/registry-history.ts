import type {
  InstanceStatus,
  RegistryQueryResult,
  RegistryCommand,
  RegistryQuery,
  RegistryResult,
} from '../../../core/machine/features/registry/registry-types.ts';
import { type StoreEvent } from '../../../core/machine/framework/command.ts';
import type { CallRecord } from '../calls.ts';
import { deepEqual } from '../deep-equal.ts';
import type { CommittedHistory } from '../monitors/reference.ts';
import { claim } from '../violation.ts';
import { claimResult } from './claim-result.ts';
import { CompletedQueries, type CompletedQuery } from './completed-queries.ts';

const NAME = 'registry model';
/** The cluster version from which the registry remembers drains. */
const DRAINS_VERSION = 24;

interface Instance {
  /** The command that registered the instance with its current description. */
  readonly description: Extract<RegistryCommand, { kind: 'register' }>;
  readonly ttlMs: number;
  readonly deregisterAfterMs: number;
  readonly deadlineMs: number;
  readonly critical: boolean;
  readonly draining: boolean;
  /** Id of the instance's latest registration (its log index). 0 if the cluster version did not assign such ids yet. */
  readonly registration: number;
}

interface Model {
  readonly instances: Map<string, Instance>;
  /** The drained instances that have expired. A run is too short for the registry to forget one. */
  readonly drains: Map<string, Instance>;
}

/**
 * Checks the service registry against an independent model:
 * - An instance without heartbeats becomes critical when its TTL has passed in log time, and is removed some time
 *   later. Neither happens early.
 * - A draining instance stays draining until it reports another status or registers again. If it expires, a heartbeat
 *   of the same registration restores it.
 * - A command that refers to one registration has no effect on a later registration.
 * - Watchers are not notified of a registration that is identical to the previous one.
 *
 * @throws Violation
 */
export function checkRegistryHistory(calls: readonly CallRecord[], reference: CommittedHistory): void {
  const model: Model = { instances: new Map(), drains: new Map() };
  const reads = new CompletedQueries<RegistryQuery, RegistryQueryResult>(calls, 'registry');
  for (const entry of reference.entries.values()) {
    const { index, logged, outcome, effective, clusterVersion = Infinity } = entry;
    for (const read of reads.before(index)) check(model, read);
    expire(model, logged.timeMs, clusterVersion);
    if (logged.machine !== 'registry' || !effective || outcome.kind !== 'applied') continue;
    const command = logged.body as RegistryCommand;
    if (isUnchangedRegistration(model, command)) checkNoEvent(command, index, reference.eventsOf(index));
    const expected = apply(model, command, logged.timeMs, index);
    const { kind, ...rest } = outcome.result as RegistryResult;
    const actual = `${kind} ${Object.values(rest).join(' ')}`.trim();
    claimResult(NAME, entry, actual, expected);
  }
  for (const read of reads.before(Infinity)) check(model, read);
}

/** Whether the command re-registers an instance with an identical description. */
function isUnchangedRegistration(model: Model, command: RegistryCommand): boolean {
  return command.kind === 'register' && deepEqual(model.instances.get(keyOf(command))?.description, command);
}

function checkNoEvent(command: RegistryCommand, index: number, events: readonly StoreEvent[]): void {
  const key = keyOf(command);
  const hasEvent = events.some((event) => event.machine === 'registry' && event.kind === 'register');
  claim(!hasEvent, NAME, () => `entry ${index} registers ${key} as it was, and watchers were notified`);
}

function keyOf({ service, id }: RegistryCommand): string {
  return `${service}/${id}`;
}

function expire({ instances, drains }: Model, timeMs: number, clusterVersion: number): void {
  for (const [key, instance] of instances) {
    if (instance.deadlineMs > timeMs) continue;
    if (instance.critical && instance.draining && clusterVersion >= DRAINS_VERSION) drains.set(key, instance);
    if (instance.critical) instances.delete(key);
    else instances.set(key, { ...instance, critical: true, deadlineMs: timeMs + instance.deregisterAfterMs });
  }
}

/**
 * Applies the command to the model, and returns the expected result as text.
 *
 * @param number - the id to assign to a new registration
 */
function apply(
  { instances, drains }: Model,
  command: RegistryCommand,
  timeMs: number,
  number: number,
): string {
  const key = keyOf(command);
  let before = instances.get(key);
  if (command.kind === 'register') {
    drains.delete(key);
    const { ttlMs, deregisterAfterMs } = command;
    const deadlineMs = timeMs + ttlMs;
    const description = command;
    instances.set(key, {
      description,
      ttlMs,
      deregisterAfterMs,
      deadlineMs,
      critical: false,
      draining: false,
      registration: number,
    });
    return `registered ${before !== undefined} ${number}`;
  }
  const isUndo = command.kind === 'heartbeat' && command.status === 'passing' && !('registration' in command);
  if (isUndo && drains.delete(key)) return 'unknown-instance true';
  const drained = drains.get(key);
  if (drained !== undefined && drained.registration === command.registration) {
    drains.delete(key);
    if (command.kind === 'heartbeat') before = drained;
  }
  if (before === undefined) return 'unknown-instance';
  const { registration = before.registration } = command;
  if (registration !== before.registration)
    return registration < before.registration ? 'replaced' : 'unknown-instance';
  if (command.kind === 'deregister') {
    instances.delete(key);
    return 'deregistered';
  }
  const { status } = command;
  const critical = status === 'critical';
  const draining = critical || status === undefined ? before.draining : status === 'draining';
  const lastsMs = critical ? Math.max(before.ttlMs, before.deregisterAfterMs) : before.ttlMs;
  instances.set(key, { ...before, critical, draining, deadlineMs: timeMs + lastsMs });
  return `alive ${before.critical && !critical}`;
}

function statusOf({ critical, draining }: Instance): InstanceStatus {
  if (critical) return 'critical';
  return draining ? 'draining' : 'passing';
}

function check(
  model: Model,
  { index, query, result }: CompletedQuery<RegistryQuery, RegistryQueryResult>,
): void {
  if (query.kind !== 'lookup' || result.kind !== 'lookup') return;
  const expected = [...model.instances]
    .filter(([key]) => key.startsWith(`${query.service}/`))
    .filter(
      ([, { critical, draining, description }]) =>
        !(query.passingOnly && (critical || draining)) &&
        query.tags.every((tag) => description.tags.includes(tag)),
    )
    .map(([key, instance]) => `${key} ${statusOf(instance)}`)
    .sort()
    .join(', ');
  const actual = result.instances
    .map(({ service, id, status }) => `${service}/${id} ${status}`)
    .sort()
    .join(', ');
  claim(
    actual === expected,
    NAME,
    () => `a lookup at index ${index} gave [${actual}] instead of [${expected}]`,
  );
}
