import { assert } from '../../../../lib/base/assert.ts';
import { isBinary } from '../../../../lib/base/binary-string.ts';
import { PlainnessError, sizeOf } from '../../../records/size-of.ts';
import type { MachineEvent } from '../../framework/machine.ts';

/** One stored record of the history: the events of consecutive revisions. Only the newest record may still grow. */
export type HistoryRecord = readonly RevisionRecord[];
/**
 * The events of one revision: `[machine, events, machine, events, …]`. Only commands of built-in machines can change
 * more than one machine. Arrays are used because they are smaller than objects.
 */
export type RevisionRecord = readonly (string | readonly EventRecord[])[];
export type EventRecord = readonly [kind: string, key: string, value: unknown];

/** An event of a state machine other than the one whose command produced it. */
export interface CrossMachineEvent extends MachineEvent {
  readonly machine: string;
}

/** The events of one revision, verified to be plain values. */
export interface NewRevision {
  readonly record: RevisionRecord;
  readonly bytes: number;
}

/**
 * Prepares the events of one command for the history.
 *
 * @throws PlainnessError if an event is not a plain value or its key is not a binary string
 */
export function newRevision(
  machine: string,
  events: readonly (MachineEvent | CrossMachineEvent)[],
): NewRevision {
  assert(events.length > 0, 'a revision has events');
  const [first] = events;
  if (events.length === 1 && first !== undefined && !('machine' in first)) {
    const single: RevisionRecord = [machine, [toEventRecord(first)]];
    return { record: single, bytes: sizeOf(single) };
  }
  const isOwn = events.every((event) => !('machine' in event) || event.machine === machine);
  const record: RevisionRecord = isOwn
    ? [machine, events.map(toEventRecord)]
    : [...byMachine(machine, events)].flatMap(([name, own]) => [name, own.map(toEventRecord)]);
  return { record, bytes: sizeOf(record) };
}

/** Returns the events of the state machine `kv` in a revision, with their values in stored form. */
export function keyEventsOf(record: RevisionRecord = []): readonly EventRecord[] {
  const at = record.indexOf('kv');
  return at < 0 ? [] : (record[at + 1] as readonly EventRecord[]);
}

function byMachine(
  machine: string,
  events: readonly (MachineEvent | CrossMachineEvent)[],
): ReadonlyMap<string, readonly MachineEvent[]> {
  return Map.groupBy(events, (event) => ('machine' in event ? event.machine : machine));
}

function toEventRecord({ kind, key, value }: MachineEvent): EventRecord {
  if (!isBinary(key)) throw new PlainnessError('the key of an event holds a character above one byte');
  return [kind, key, value];
}
