import type { Severity } from '../../../core/machine/features/alerts/alerts-requests.ts';
import type { NodeTraffic } from '../../../service/metrics/traffic-report.ts';
import type { CollectionRow } from './collections-data.ts';
import type { QueueRow } from './jobs-data.ts';

/** An open alert. */
export interface AlertRow {
  readonly id: number;
  readonly name: string;
  readonly subject: string;
  readonly severity: Severity;
  readonly text: string;
  /** Start of the alert, in wall-clock ms since 1970. */
  readonly sinceMs: number;
  /** End of the alert's silence, in wall-clock ms since 1970. Absent if the alert is not silenced. */
  readonly silentUntilMs?: number;
}

/** A change to the cluster: a new configuration, or an automatic action. */
export interface ChangeRow {
  /** Id of the change; unique among the rows. */
  readonly id: string;
  /** Time of the change, in wall-clock ms since 1970. */
  readonly atMs: number;
  readonly text: string;
  readonly reason: string;
}

export interface OverviewData {
  /** Traffic of the nodes in the last hour, for those that report it. */
  readonly figures: readonly NodeTraffic[];
  /** False if the viewer may not read the alerts. */
  readonly knowsAlerts: boolean;
  /** Open alerts, the critical ones first. */
  readonly alerts: readonly AlertRow[];
  readonly moreAlerts: number;
  /** The most recent changes, newest first. */
  readonly changes: readonly ChangeRow[];
  /** The first collections and queues, with those that need attention first, and the numbers of all. */
  readonly collections: { readonly rows: readonly CollectionRow[]; readonly total: number };
  readonly queues: { readonly rows: readonly QueueRow[]; readonly total: number };
}
