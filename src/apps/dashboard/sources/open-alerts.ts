import type { Alert, AlertList } from '../../../client/alerts/alerts-client.ts';
import { silencesOf } from '../../../client/alerts/silences-of.ts';
import { truncateNote } from '../view/truncate-note.ts';
import type { AlertRow } from './overview-data.ts';

/** Lists the unresolved alerts, critical ones first, with the silences that apply to them. */
export function openAlerts({ alerts, silences }: AlertList): readonly AlertRow[] {
  const silentUntil = (alert: Alert): number | undefined =>
    silencesOf(alert, silences)
      .map(({ until }) => until.getTime())
      .toSorted((one, other) => other - one)[0];
  return alerts
    .filter(({ endWallMs }) => endWallMs === undefined)
    .map((alert): AlertRow => {
      const { id, name, subject, severity, text, sinceWallMs } = alert;
      const silentUntilMs = silentUntil(alert);
      const shown = alert.isClearing === true ? `Clearing, since its cause has ended. It was: ${text}` : text;
      const row = { id, name, subject, severity, text: truncateNote(shown), sinceMs: sinceWallMs };
      return silentUntilMs === undefined ? row : { ...row, silentUntilMs };
    })
    .toSorted((one, other) => rankOf(one) - rankOf(other));
}

function rankOf({ severity }: AlertRow): number {
  return severity === 'critical' ? 0 : 1;
}
