import { unreachable } from '../../../../lib/base/assert.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { defineBuiltInMachine, type MachineOf, withoutEvents } from '../../framework/built-in-machine.ts';
import type { At } from '../../framework/machine.ts';
import { SINCE } from '../../framework/since.ts';
import {
  addEvent,
  conditionKey,
  conditionsIn,
  resolvedAlertsIn,
  resolvedKey,
  eventsAfter,
  silenceKey,
  silencesIn,
  sourceKey,
  sourcesIn,
} from './alerts-records.ts';
import {
  type Alert,
  ALERT_REQUESTS,
  ALERT_SOURCES_MAX,
  type AlertList,
  type AlertReport,
  type AlertsCommand,
  type AlertsResult,
  type PendingAlert,
  type SilenceRequest,
  SILENCES_MAX,
} from './alerts-requests.ts';
import { nextAlertMs, evaluateAlerts } from './evaluate-alerts.ts';

/**
 * The state machine `kvorum-alerts` stores current problems, when they started, whether notifications were sent, and
 * what processes did about them. It emits no watch events, so alerts do not change the revision.
 */
export const alerts: MachineOf<typeof ALERT_REQUESTS> = defineBuiltInMachine(ALERT_REQUESTS, {
  apply: (records, command, at) => withoutEvents(applyAlerts(records, command, at)),
  query: (records, query) =>
    query.kind === 'list' ? listAlerts(records) : { events: eventsAfter(records, query.after, query.limit) },
  expire: (records, at) => {
    evaluateAlerts(records, at);
    return [];
  },
  nextDeadlineMs: nextAlertMs,
  upgrade: (records, before, { clusterVersion }) => {
    if (before < SINCE.shortAlertIds && clusterVersion >= SINCE.shortAlertIds)
      changeAlerts(records, () => true, { hasShortId: true });
  },
  // A full store still accepts alerts, since operators need them most then, and these records have their own limits.
  mayGrow: () => false,
});

function applyAlerts(records: Records, command: AlertsCommand, at: At): AlertsResult {
  switch (command.kind) {
    case 'report':
      return report(records, command, at);
    case 'silence':
      return silence(records, command, at);
    case 'unsilence':
      return { kind: 'done', existed: records.delete(silenceKey(command.id)) };
    case 'told': {
      const ids = new Set(command.ids);
      changeAlerts(records, (id) => ids.has(id), { told: command.state });
      return DONE;
    }
    case 'note': {
      const { name, subject, reason } = command;
      addEvent(records, { name, subject, reason }, at.wallMs);
      return DONE;
    }
    default:
      return unreachable(command);
  }
}

const DONE: AlertsResult = { kind: 'done', existed: true };
const TOO_MANY: AlertsResult = { kind: 'refused', reason: 'too-many' };

function report(records: Records, { source, ttlMs, conditions }: AlertReport, at: At): AlertsResult {
  const key = sourceKey(source);
  if (conditions.length === 0) records.delete(key);
  else if (records.get(key) === undefined && sourcesIn(records).length >= ALERT_SOURCES_MAX) return TOO_MANY;
  else records.put(key, { source, untilMs: at.timeMs + ttlMs, conditions });
  evaluateAlerts(records, at);
  return DONE;
}

function silence(records: Records, { name, subject, forMs, reason }: SilenceRequest, at: At): AlertsResult {
  if (silencesIn(records).length >= SILENCES_MAX) return TOO_MANY;
  const about = name === '' && subject === '' ? 'all alerts' : [name, subject].filter(Boolean).join(' ');
  const id = addEvent(records, { name: 'silenced', subject: about, reason }, at.wallMs);
  const next = { id, name, subject, reason, untilMs: at.timeMs + forMs, untilWallMs: at.wallMs + forMs };
  records.put(silenceKey(id), next);
  return { kind: 'silenced', silence: next };
}

/** Updates alerts that are open, or whose resolution has not been notified yet. */
function changeAlerts(records: Records, isMeant: (id: number) => boolean, change: Partial<Alert>): void {
  for (const record of conditionsIn(records)) {
    const { alert } = record;
    if (alert !== undefined && isMeant(alert.id))
      records.put(conditionKey(record), { ...record, alert: { ...alert, ...change } });
  }
  for (const alert of resolvedAlertsIn(records))
    if (isMeant(alert.id) && alert.told !== 'end')
      records.put(resolvedKey(alert.id), { ...alert, ...change });
}

function listAlerts(records: ReadRecords): AlertList {
  const open: Alert[] = [];
  const pending: PendingAlert[] = [];
  for (const { alert, name, subject, severity, text, sinceWallMs, waitMs, goneMs } of conditionsIn(records)) {
    const seen = { name, subject, severity, text, sinceWallMs };
    if (alert === undefined) pending.push({ ...seen, dueWallMs: sinceWallMs + waitMs });
    else open.push({ ...alert, ...seen, ...(goneMs !== undefined && { isClearing: true }) });
  }
  return {
    alerts: [...open.toSorted((one, other) => one.id - other.id), ...resolvedAlertsIn(records).toReversed()],
    pending: pending.toSorted((one, other) => one.dueWallMs - other.dueWallMs),
    silences: silencesIn(records),
  };
}
