import { backoffMs } from '../../../../lib/base/backoff-ms.ts';
import type { Records } from '../../../records/records.ts';
import type { At } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import {
  addResolvedAlert,
  addEvent,
  conditionKey,
  type ConditionRecord,
  conditionsIn,
  silenceKey,
  silencesIn,
  sourceKey,
  sourcesIn,
} from './alerts-records.ts';
import { ALERTS_MAX, type Condition, RESOLVE_DELAY_MS_MAX } from './alerts-requests.ts';

/** Updates the alerts from the reports: opens those that are due, and resolves those that are over. */
export function evaluateAlerts(records: Records, at: At): void {
  // Also checks the wall clock: log time stops while all nodes are down, but operators were shown a wall-clock expiry.
  for (const { id, untilMs, untilWallMs } of silencesIn(records))
    if (untilMs <= at.timeMs || untilWallMs <= at.wallMs) records.delete(silenceKey(id));
  const reported = readReported(records, at);
  const known = new Set<string>();
  for (const record of conditionsIn(records)) {
    const key = conditionKey(record);
    known.add(key);
    const condition = reported.get(key);
    if (condition === undefined) onConditionAbsent(records, record, at);
    else onConditionPresent(records, record, condition, at);
  }
  for (const [key, condition] of reported) {
    if (known.has(key) || known.size >= ALERTS_MAX) continue;
    known.add(key);
    const { timeMs, wallMs } = at;
    onConditionPresent(
      records,
      { ...condition, sinceMs: timeMs, sinceWallMs: wallMs, returns: 0 },
      condition,
      at,
    );
  }
}

/** Returns the log time of the next change that happens without a command. */
export function nextAlertMs(records: Records): number | undefined {
  let next = Infinity;
  for (const { untilMs } of [...silencesIn(records), ...sourcesIn(records)]) next = Math.min(next, untilMs);
  for (const record of conditionsIn(records)) next = Math.min(next, changeMs(record));
  return next === Infinity ? undefined : next;
}

/** Returns the currently reported conditions by key, and deletes expired reports. */
function readReported(records: Records, { timeMs }: At): ReadonlyMap<string, Condition> {
  const reported = new Map<string, Condition>();
  for (const { source, untilMs, conditions } of sourcesIn(records)) {
    if (untilMs <= timeMs) records.delete(sourceKey(source));
    else
      for (const condition of conditions) {
        const key = conditionKey(condition);
        if (!reported.has(key)) reported.set(key, condition);
      }
  }
  return reported;
}

function onConditionPresent(records: Records, record: ConditionRecord, condition: Condition, at: At): void {
  const { goneMs, ...rest } = withSequence(record, condition);
  const isOpen = record.alert !== undefined;
  const { name, subject, severity, waitMs } = isOpen ? record : condition;
  const { text } = isOpen && at.clusterVersion < SINCE.alertUpdates ? record : condition;
  const next = { ...rest, name, subject, severity, text, waitMs };
  const isBack = goneMs !== undefined;
  if (!isOpen && at.timeMs >= changeMs(next)) {
    const id = addEvent(records, { name: 'alert-began', subject: titleOf(next), reason: text }, at.wallMs);
    records.put(conditionKey(next), { ...next, alert: { id } });
  } else if (isBack) records.put(conditionKey(next), { ...next, returns: next.returns + 1 });
  else if (text !== record.text || next.sequence !== record.sequence || record.sinceMs === at.timeMs)
    records.put(conditionKey(next), next);
}

/** Keeps the highest `sequence`. When it rises, the notification of an open alert is due again. */
function withSequence(record: ConditionRecord, { sequence = 0 }: Condition): ConditionRecord {
  const { alert, sequence: known = 0 } = record;
  if (sequence <= known) return record;
  if (alert === undefined) return { ...record, sequence };
  const { told, repeats = 0 } = alert;
  return { ...record, sequence, alert: { ...alert, repeats: repeats + 1, ...(told && { told: 'partly' }) } };
}

function onConditionAbsent(records: Records, record: ConditionRecord, at: At): void {
  const { goneMs = at.timeMs, alert } = record;
  if (alert === undefined) {
    records.delete(conditionKey(record));
    return;
  }
  const gone = { ...record, goneMs };
  if (at.timeMs < changeMs(gone)) {
    if (record.goneMs === undefined) records.put(conditionKey(record), gone);
    return;
  }
  records.delete(conditionKey(record));
  const { name, subject, severity, text, sinceWallMs } = record;
  addResolvedAlert(records, { ...alert, name, subject, severity, text, sinceWallMs, endWallMs: at.wallMs });
  addEvent(records, { name: 'alert-ended', subject: titleOf(record), reason: text }, at.wallMs);
}

/**
 * Returns the log time at which a condition becomes an alert, or its alert resolves. Returns Infinity for an open
 * alert whose condition is still reported.
 */
function changeMs({ sinceMs, waitMs, goneMs, returns, alert }: ConditionRecord): number {
  if (alert === undefined) return sinceMs + waitMs;
  if (goneMs === undefined) return Infinity;
  // Flap damping: a condition that comes and goes remains a single alert.
  return goneMs + backoffMs(Math.min(returns, 30), waitMs, Math.max(waitMs, RESOLVE_DELAY_MS_MAX));
}

function titleOf({ name, subject }: Condition): string {
  return subject === '' ? name : `${name} ${subject}`;
}
