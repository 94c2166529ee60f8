import { present, unreachable } from '../../../../lib/base/assert.ts';
import { isInGrace } from '../../../../lib/base/heartbeat-grace.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { defineBuiltInMachine, type MachineOf } from '../../framework/built-in-machine.ts';
import { expireRecordsMax, REGISTRY_INSTANCES_MAX } from '../../framework/limits.ts';
import type { Applied, At, MachineEvent } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import {
  countInstances,
  getInstance,
  INSTANCE_DEADLINES,
  type InstanceRecord,
  putInstance,
  removeInstance,
} from './instance-records.ts';
import { queryRegistry } from './registry-query.ts';
import { instanceKey, REGISTRY_REQUESTS } from './registry-requests.ts';
import type {
  DeregisterEvent,
  HeartbeatCommand,
  RegisterCommand,
  RegistryCommand,
  RegistryEventKind,
  RegistryResult,
  ServiceInstance,
} from './registry-types.ts';
import { DRAIN_DEADLINES, forgetDrain, getRememberedDrain, rememberDrain } from './remembered-drains.ts';

/**
 * The state machine `registry`: service discovery, which tracks where the instances of each service run. Instances
 * send heartbeats. An instance whose heartbeats stop becomes critical, and is removed later. A heartbeat may also
 * report that the instance is draining or unhealthy.
 *
 * The deadlines for becoming critical and for removal are in log time. Log time stands still while there is no leader,
 * so a cluster outage removes no instance. A heartbeat of a passing instance creates no event and no revision.
 *
 * If two processes register the same id, the last registration wins. The earlier process sends its own registration
 * number with its heartbeats and its deregistration, so it neither renews nor removes the newer registration.
 *
 * A drain outlasts an expired registration: the registry remembers the instance, and a heartbeat with its registration
 * number restores it. So the process need not know of the drain, and a new process, which registers, starts without it.
 */
export const registry: MachineOf<typeof REGISTRY_REQUESTS> = defineBuiltInMachine(REGISTRY_REQUESTS, {
  apply: applyRegistry,
  query: queryRegistry,
  expire,
  nextDeadlineMs,
  mayGrow: ({ kind }) => kind === 'register',
  usesReserve: () => true,
});

function applyRegistry(records: Records, command: RegistryCommand, at: At): Applied<RegistryResult> {
  if (command.kind === 'register') return register(records, command, at);
  const record = getInstance(records, instanceKey(command));
  if (record === undefined) return applyToRemoved(records, command, at);
  const { registration: last = 0 } = record;
  const { registration = last } = command;
  if (registration < last) return { result: { kind: 'replaced' }, events: [] };
  // A cluster that was restored from a backup may have lost the registration.
  if (registration > last) return { result: { kind: 'unknown-instance' }, events: [] };
  switch (command.kind) {
    case 'deregister':
      return { result: { kind: 'deregistered' }, events: [deregister(records, record, 'requested')] };
    case 'heartbeat':
      return heartbeat(records, record, command, at);
    default:
      return unreachable(command);
  }
}

/** Applies a command about an instance that is not registered, but whose drain may be remembered. */
function applyToRemoved(
  records: Records,
  command: Exclude<RegistryCommand, RegisterCommand>,
  at: At,
): Applied<RegistryResult> {
  const unknown = { result: { kind: 'unknown-instance' }, events: [] } as const;
  const key = instanceKey(command);
  const record = getRememberedDrain(records, key);
  if (record === undefined) return unknown;
  if (command.registration === undefined) {
    if (command.kind !== 'heartbeat' || command.status !== 'passing') return unknown;
    forgetDrain(records, key);
    return { result: { kind: 'unknown-instance', hasEndedDrain: true }, events: [] };
  }
  if (command.registration !== record.registration) return unknown;
  forgetDrain(records, key);
  if (command.kind === 'deregister') return unknown;
  // The instance returns even to a full registry, since a refusal would make its process register without the drain.
  const instance = { ...record.instance, registerRevision: at.revision, modRevision: at.revision };
  const { result } = heartbeat(records, { ...record, instance }, command, at);
  const restored = present(getInstance(records, key), 'a heartbeat stores its instance');
  return { result, events: [event('register', restored.instance)] };
}

function register(records: Records, command: RegisterCommand, at: At): Applied<RegistryResult> {
  const { kind: _, ...description } = command;
  const before = getInstance(records, instanceKey(command));
  const replaced = before !== undefined;
  if (!replaced && countInstances(records) >= REGISTRY_INSTANCES_MAX) {
    return { result: { kind: 'refused', reason: 'too-many-instances' }, events: [] };
  }
  forgetDrain(records, instanceKey(command));
  const number = at.clusterVersion >= SINCE.registrationNumbers ? { registration: at.index } : {};
  const isCritical = command.checks?.some((check) => check.status === 'critical') === true;
  const status = isCritical ? 'critical' : 'passing';
  const result = { kind: 'registered', replaced, ...number } as const;
  if (at.clusterVersion >= SINCE.registrationNumbers && replaced && isSame(before.instance, command)) {
    return { result, events: heartbeat(records, { ...before, ...number }, { status }, at).events };
  }
  const instance: ServiceInstance = {
    ...description,
    status,
    registerRevision: at.revision,
    modRevision: at.revision,
  };
  putInstance(records, { instance, deadlineMs: at.timeMs + graceMsOf(instance), ...number });
  return { result, events: [event('register', instance)] };
}

/** Whether the command's description equals the one already registered. */
function isSame(instance: ServiceInstance, command: RegisterCommand): boolean {
  const names = Object.keys(command.meta);
  return (
    instance.address === command.address &&
    instance.port === command.port &&
    instance.ttlMs === command.ttlMs &&
    instance.deregisterAfterMs === command.deregisterAfterMs &&
    instance.tags.length === command.tags.length &&
    instance.tags.every((tag, at) => tag === command.tags[at]) &&
    Object.keys(instance.meta).length === names.length &&
    names.every((name) => Object.hasOwn(instance.meta, name) && instance.meta[name] === command.meta[name]) &&
    instance.host === command.host &&
    instance.hostId === command.hostId &&
    instance.hostNote === command.hostNote &&
    isEqual(instance.weights, command.weights) &&
    isEqual(instance.checks, command.checks)
  );
}

/** Compares small plain values whose fields always come in the same order. */
function isEqual(one: unknown, other: unknown): boolean {
  return one === other || JSON.stringify(one) === JSON.stringify(other);
}

/**
 * Returns the time in ms until an instance's next deadline: `ttlMs`, or for a critical instance the larger of
 * `ttlMs` and `deregisterAfterMs`, so that an instance is not removed before its next heartbeat is due.
 */
export function graceMsOf({
  status,
  ttlMs,
  deregisterAfterMs,
}: Pick<ServiceInstance, 'status' | 'ttlMs' | 'deregisterAfterMs'>): number {
  return status === 'critical' ? Math.max(ttlMs, deregisterAfterMs) : ttlMs;
}

function heartbeat(
  records: Records,
  { instance: before, isDraining: wasDraining, ...rest }: InstanceRecord,
  { status: reported, checks }: Pick<HeartbeatCommand, 'status' | 'checks'>,
  at: At,
): Applied<RegistryResult> {
  const keeps = reported === undefined || reported === 'critical';
  const isDraining = keeps ? wasDraining === true : reported === 'draining';
  const status = reported ?? (isDraining ? 'draining' : 'passing');
  const graceMs = graceMsOf({ ...before, status });
  const hasNewChecks = checks !== undefined && !isEqual(checks, before.checks);
  const hasChanged = hasNewChecks || status !== before.status;
  const newChecks = hasNewChecks ? { checks } : {};
  const instance: ServiceInstance = hasChanged
    ? withStatus({ ...before, ...newChecks }, { status, isDraining }, at)
    : before;
  const drain = isDraining ? ({ isDraining } as const) : {};
  putInstance(records, { instance, ...rest, deadlineMs: at.timeMs + graceMs, ...drain });
  const recovered = before.status === 'critical' && status !== before.status;
  return { result: { kind: 'alive', recovered }, events: hasChanged ? [event(status, instance)] : [] };
}

/** Handles at most `expireRecordsMax` instances whose deadline has passed. A later command handles the rest. */
function expire(records: Records, at: At): readonly MachineEvent[] {
  const recordsMax = expireRecordsMax(at);
  const events: MachineEvent[] = [];
  while (events.length < recordsMax) {
    const [key] = INSTANCE_DEADLINES.due(records, at.timeMs, 1);
    if (key === undefined) break;
    const record = present(getInstance(records, key), 'a deadline belongs to an instance');
    const critical = record.instance.status === 'critical';
    events.push(critical ? deregister(records, record, 'expired') : becomeCritical(records, record, at));
    if (critical && record.isDraining === true && at.clusterVersion >= SINCE.rememberedDrains)
      rememberDrain(records, record, at.timeMs);
  }
  for (const key of DRAIN_DEADLINES.due(records, at.timeMs, recordsMax)) forgetDrain(records, key);
  return events;
}

function nextDeadlineMs(records: ReadRecords): number | undefined {
  const instanceMs = INSTANCE_DEADLINES.firstMs(records);
  const drainMs = DRAIN_DEADLINES.firstMs(records);
  return drainMs === undefined ? instanceMs : Math.min(instanceMs ?? Infinity, drainMs);
}

/**
 * Marks an instance as critical. `deregisterAfterMs` counts from now, not from the missed deadline, so the instance
 * always has the full time to recover.
 */
function becomeCritical(records: Records, record: InstanceRecord, at: At): MachineEvent {
  const { instance, isDraining = false } = record;
  const critical = withStatus(instance, { status: 'critical', isDraining }, at);
  putInstance(records, {
    ...record,
    instance: critical,
    deadlineMs: at.timeMs + critical.deregisterAfterMs,
  });
  return event('critical', critical);
}

/** The status `critical` hides a drain, which the callers of an instance in its grace period must still respect. */
function withStatus(
  { wasDrained: _, ...before }: ServiceInstance,
  { status, isDraining }: Pick<ServiceInstance, 'status'> & { readonly isDraining: boolean },
  at: At,
): ServiceInstance {
  const instance = { ...before, status, modRevision: at.revision };
  const isMarked = isDraining && at.clusterVersion >= SINCE.drainMarks && isInGrace(instance);
  return isMarked ? { ...instance, wasDrained: true } : instance;
}

function deregister(
  records: Records,
  record: InstanceRecord,
  reason: DeregisterEvent['reason'],
): MachineEvent {
  const { instance } = record;
  removeInstance(records, record);
  const value: DeregisterEvent = { reason, instance };
  return event('deregister', instance, value);
}

function event(kind: RegistryEventKind, instance: ServiceInstance, value: unknown = instance): MachineEvent {
  return { kind, key: instanceKey(instance), value };
}
