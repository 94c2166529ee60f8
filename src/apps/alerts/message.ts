import type { Alert } from '../../client/alerts/alerts-client.ts';
import { rewordStored } from '../../lib/text/reword-stored.ts';
import { timestampText } from '../../lib/text/timestamp.ts';
import { nextStep } from './conditions/condition-table.ts';

/** Notification for operators that an alert has fired or resolved. */
export interface Message {
  /** Idempotency key: the same for every delivery attempt, even after a crash. */
  readonly id: string;
  /** Name of the affected cluster, as chosen by its operators. */
  readonly cluster: string;
  /** Unique id of the cluster, even among clusters with the same name. Only the name for a stored alert with `hasShortId`. */
  readonly clusterId: string;
  readonly state: 'begin' | 'end';
  readonly name: string;
  readonly subject: string;
  readonly severity: Alert['severity'];
  readonly text: string;
  /** ISO time at which the problem was first seen. */
  readonly since: string;
  /** ISO time at which the alert resolved; absent while it is open. */
  readonly until?: string;
  /** Command that shows more details. */
  readonly next?: string;
}

/** @param uniqueId - unique id of the cluster */
export function messageOf(alert: Alert, cluster: string, uniqueId: string = cluster): Message {
  // An alert that fired before the cluster had a unique id keeps its old id, by which receivers identify it.
  const clusterId = alert.hasShortId === true ? cluster : uniqueId;
  const { id, name, subject, severity, text, sinceWallMs, endWallMs } = alert;
  const state = endWallMs === undefined ? 'begin' : 'end';
  const repeat = state === 'begin' && alert.repeats !== undefined ? `-${alert.repeats}` : '';
  const next = nextStep(alert);
  return {
    id: `${clusterId}-${id}-${state}${repeat}`,
    cluster,
    clusterId,
    state,
    name,
    subject,
    severity,
    text: rewordStored(text),
    since: new Date(sinceWallMs).toISOString(),
    // Clamp the end time: the clock may have been set back, and Alertmanager rejects an end before the start.
    ...(endWallMs !== undefined && { until: new Date(Math.max(sinceWallMs, endWallMs)).toISOString() }),
    ...(next !== undefined && { next }),
  };
}

/** Returns the part of the id that all messages of one alert share. */
export function threadOf({ id }: Message): string {
  return id.replace(/-(?:begin(?:-\d+)?|end)$/, '');
}

/** Returns the one-line title of a message. */
export function titleOf({ state, severity, name, subject }: Message): string {
  const what = subject === '' ? name : `${name} ${subject}`;
  return state === 'end' ? `Resolved: ${what}` : `${severity === 'critical' ? 'Urgent' : 'Warning'}: ${what}`;
}

/** Returns the whole message as plain text. */
export function textOf(message: Message): string {
  const { state, text, since, until, next } = message;
  const times = [since, ...(until === undefined ? [] : [until])].map((time) =>
    timestampText(Date.parse(time)),
  );
  const advice = state === 'begin' && next !== undefined ? `\n${next}` : '';
  return `${titleOf(message)}\n${text}\n${times.join(' to ')} UTC${advice}`;
}
