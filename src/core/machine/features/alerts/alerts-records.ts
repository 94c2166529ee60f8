/**
 * Records of the state machine `kvorum-alerts`, by key:
 * - `c<name>/<subject>`: a condition that is or was reported, with its alert, if any
 * - `e<id>`: a resolved alert
 * - `n<id>`: an event
 * - `q<id>`: a silence
 * - `s<source>`: the source's last report
 */

import { orderedKey } from '../../../../lib/base/binary-string.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import {
  type Alert,
  type AlertEvent,
  ALERTS_MAX,
  type Condition,
  EVENTS_MAX,
  type RecordedAction,
  type Silence,
} from './alerts-requests.ts';

/** The last report of one process. */
export interface SourceRecord {
  readonly source: string;
  /** Log time at which the report expires. */
  readonly untilMs: number;
  readonly conditions: readonly Condition[];
}

/** A condition and its history. Times are log time. */
export interface ConditionRecord extends Condition {
  readonly sinceMs: number;
  readonly sinceWallMs: number;
  /** Log time since which no process has reported the condition. Absent while it is being reported. */
  readonly goneMs?: number;
  /** Number of times that the condition recurred before its alert resolved. */
  readonly returns: number;
  /** The condition's alert. Absent until the condition has persisted long enough. */
  readonly alert?: Pick<Alert, 'id' | 'told' | 'repeats' | 'hasShortId'>;
}

export const conditionsIn = (records: ReadRecords): readonly ConditionRecord[] => listed(records, 'c');
export const sourcesIn = (records: ReadRecords): readonly SourceRecord[] => listed(records, 's');
export const silencesIn = (records: ReadRecords): readonly Silence[] => listed(records, 'q');
/** Returns the resolved alerts, oldest first. */
export const resolvedAlertsIn = (records: ReadRecords): readonly Alert[] => listed(records, 'e');

export function sourceKey(source: string): string {
  return `s${encodeURIComponent(source)}`;
}

/** Returns the record key of a condition. The slash is an unambiguous separator, since names cannot contain one. */
export function conditionKey({ name, subject }: Pick<Condition, 'name' | 'subject'>): string {
  return `c${name}/${encodeURIComponent(subject)}`;
}

export const silenceKey = (id: number): string => `q${orderedKey(id)}`;
export const resolvedKey = (id: number): string => `e${orderedKey(id)}`;

/** Adds a resolved alert, and evicts the oldest one if there are too many. */
export function addResolvedAlert(records: Records, alert: Alert): void {
  records.put(resolvedKey(alert.id), alert);
  const [oldest, ...others] = records.range('e', 'f', { limit: ALERTS_MAX + 1 });
  if (oldest !== undefined && others.length === ALERTS_MAX) records.delete(oldest[0]);
}

/** Adds an event, and evicts the oldest one if there are too many. Returns the event's id. */
export function addEvent(records: Records, action: RecordedAction, wallMs: number): number {
  const [last] = records.range<AlertEvent>('n', 'o', { reverse: true, limit: 1 });
  const id = (last?.[1].id ?? 0) + 1;
  records.put(`n${orderedKey(id)}`, { id, ...action, wallMs });
  if (id > EVENTS_MAX) records.delete(`n${orderedKey(id - EVENTS_MAX)}`);
  return id;
}

/** Returns the first events after an id, or the most recent events if the id is 0. */
export function eventsAfter(records: ReadRecords, after: number, limit: number): readonly AlertEvent[] {
  const isLast = after === 0;
  const found = records.range<AlertEvent>(`n${orderedKey(after + 1)}`, 'o', { limit, reverse: isLast });
  const events = Array.from(found, ([, event]) => event);
  return isLast ? events.toReversed() : events;
}

function listed<Value>(records: ReadRecords, letter: string): readonly Value[] {
  const end = String.fromCharCode(letter.charCodeAt(0) + 1);
  return Array.from(records.range<Value>(letter, end), ([, value]) => value);
}
