/**
 * Size limits for the values that custom state machines produce. Built-in machines validate their commands instead, so
 * they cannot produce an oversized value.
 */

import { hasMoreFields } from '../../../lib/base/has-more-fields.ts';
import { checkSize, sizeOf, type ValueLimits, ValueTooLargeError } from '../../records/size-of.ts';
import {
  QUERY_RESULT_BYTES_MAX,
  EVENT_KEY_BYTES_MAX,
  EVENT_KIND_LENGTH_MAX,
  EVENTS_BYTES_MAX,
  OBJECT_FIELDS_MAX,
  RECORD_BYTES_MAX,
  RESULT_BYTES_MAX,
} from '../framework/limits.ts';
import type { AnyMachine, At, MachineEvent, Parsed } from '../framework/machine.ts';
import { SINCE } from '../framework/since.ts';
import type { NewRevision } from '../store/history/revision-record.ts';
import { isBuiltIn } from './built-in-requests.ts';

const fieldsMax = OBJECT_FIELDS_MAX;
const RECORD: ValueLimits = { bytesMax: RECORD_BYTES_MAX, fieldsMax };
const RESULT: ValueLimits = { bytesMax: RESULT_BYTES_MAX, fieldsMax };
const QUERY_RESULT: ValueLimits = { bytesMax: QUERY_RESULT_BYTES_MAX, fieldsMax };
const EVENTS: ValueLimits = { bytesMax: EVENTS_BYTES_MAX, fieldsMax };

/**
 * Returns the size limits for the records that a state machine puts; undefined if it has none. The limits affect a
 * command's result, so entries from cluster versions that predate them are applied without limits.
 */
export function recordLimits({ name }: AnyMachine, at: At): ValueLimits | undefined {
  return !isBuiltIn(name) && at.clusterVersion >= SINCE.customValueLimits ? RECORD : undefined;
}

/**
 * Returns the size of the result as measured by `sizeOf`.
 *
 * @throws ValueTooLargeError if the result is too large to send or retain
 */
export function checkResult(result: unknown): number {
  const bytes = sizeOf(result);
  checkSize('the result', result, bytes, RESULT);
  return bytes;
}

/** @throws ValueTooLargeError if the events are too large for clients or snapshots */
export function checkEvents(events: readonly MachineEvent[], { record, bytes }: NewRevision): void {
  checkSize('the list of events', record, bytes, EVENTS);
  for (const { kind, key } of events) {
    if (kind.length > EVENT_KIND_LENGTH_MAX)
      throw new ValueTooLargeError(`the kind of an event has more than ${EVENT_KIND_LENGTH_MAX} characters`);
    if (key.length > EVENT_KEY_BYTES_MAX)
      throw new ValueTooLargeError(`the key of an event has more than ${EVENT_KEY_BYTES_MAX} bytes`);
  }
}

/**
 * Returns the approximate encoded size of a query result.
 *
 * @throws ValueTooLargeError if the result is too large to send
 */
export function checkQueryResult({ name }: AnyMachine, result: unknown): number {
  const bytes = sizeOf(result);
  if (!isBuiltIn(name)) checkSize('the answer', result, bytes, QUERY_RESULT);
  return bytes;
}

/** Rejects a command that contains an object with too many fields, before it enters the log. */
export function checkedCommand({ name }: AnyMachine, parsed: Parsed<unknown>): Parsed<unknown> {
  if (parsed.kind === 'malformed' || isBuiltIn(name) || !hasMoreFields(parsed.value, fieldsMax))
    return parsed;
  const message = `${name}: a command holds an object of more than ${fieldsMax} fields`;
  return { kind: 'malformed', code: 'VALUE_TOO_LARGE', message };
}
