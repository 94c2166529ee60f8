import { performance } from 'node:perf_hooks';
import type { Client } from '../../../client/client.ts';
import { ifAllowed } from '../../../client/if-allowed.ts';
import { readableCollections, readableQueues } from '../../../client/readable.ts';
import type { SettingsRevision } from '../../../core/machine/features/gateway/gateway-requests.ts';
import { rewordStored } from '../../../lib/text/reword-stored.ts';
import { MetricsCollector } from '../../../service/metrics/metrics-collector.ts';
import type { NodeTraffic } from '../../../service/metrics/traffic-report.ts';
import { truncateNote } from '../view/truncate-note.ts';
import { collectionRows } from './collections-source.ts';
import { withFailingJobs } from './failing-jobs.ts';
import { queueRows } from './jobs-source.ts';
import { openAlerts } from './open-alerts.ts';
import type { ChangeRow, OverviewData } from './overview-data.ts';
import { polled, type SourceContext, type ViewSource } from './view-source.ts';

const POLL_INTERVAL_MS = 2_000;
const ALERTS_MAX = 50;
const CHANGES_MAX = 10;
/** Maximum number of collections, and of queues. Their own views list the others. */
const LISTED_MAX = 10;

/** Polls the open alerts, the recent changes, the nodes' traffic, the collections and the queues. */
export const followOverview: ViewSource = polled(POLL_INTERVAL_MS, readOverview);

/** Time in ms for which the metrics are cached. They change slowly. */
const CACHE_TTL_MS = 5_000;

interface Reading {
  readonly reader: MetricsCollector;
  readonly rows: Promise<readonly NodeTraffic[]>;
  readonly untilMs: number;
}

/** Cached node metrics by client. All pages of one viewer use the same client, so they share the cache entry. */
const readings = new WeakMap<Client, Reading>();

async function readOverview({ client, signal }: SourceContext): Promise<OverviewData> {
  const call = { signal, consistency: 'stale' } as const;
  // Each read is optional: a viewer without permission for it still sees the nodes and services.
  const [list, events, revisions, metrics, collections = [], queues = []] = await Promise.all([
    ifAllowed(client.alerts.list(call)),
    ifAllowed(client.alerts.events({ ...call, limit: CHANGES_MAX })),
    ifAllowed(client.gateway.history(call)),
    ifAllowed(readNodeMetrics(client)),
    ifAllowed(readableCollections(client, call)),
    ifAllowed(readableQueues(client, call)),
  ]);
  const alerts = list === undefined ? [] : openAlerts(list);
  const acts = (events ?? []).map(({ id, wallMs, name, subject, reason }): ChangeRow => ({
    id: `event ${id}`,
    atMs: wallMs,
    text: truncateNote(`${name.replaceAll('-', ' ')}: ${subject}`),
    reason: truncateNote(rewordStored(reason)),
  }));
  const changes = [...acts, ...(revisions ?? []).slice(0, CHANGES_MAX).map(changeOf)];
  return {
    figures: metrics ?? [],
    knowsAlerts: list !== undefined,
    alerts: alerts.slice(0, ALERTS_MAX),
    moreAlerts: Math.max(0, alerts.length - ALERTS_MAX),
    changes: changes.toSorted((one, other) => other.atMs - one.atMs).slice(0, CHANGES_MAX),
    collections: { rows: collectionRows(collections).slice(0, LISTED_MAX), total: collections.length },
    queues: { rows: queueRows(withFailingJobs(client, queues)).slice(0, LISTED_MAX), total: queues.length },
  };
}

function changeOf({ revision, appliedMs, author, message, restored }: SettingsRevision): ChangeRow {
  const what = restored === undefined ? '' : `, rollback to ${restored}`;
  const who = author === '' ? '' : ` by ${author}`;
  return {
    id: `settings ${revision}`,
    atMs: appliedMs,
    text: truncateNote(`gateway configuration: revision ${revision}${what}${who}`),
    reason: truncateNote(message),
  };
}

/** Returns the nodes' metrics for the last hour. Nodes that report none are omitted. */
function readNodeMetrics(client: Client): Promise<readonly NodeTraffic[]> {
  const nowMs = performance.now();
  const last = readings.get(client);
  if (last !== undefined && nowMs < last.untilMs) return last.rows;
  const reader = last?.reader ?? new MetricsCollector(client, { onlyNodes: true });
  const rows = reader.read().then(({ nodes }) => nodes.rows);
  readings.set(client, { reader, rows, untilMs: nowMs + CACHE_TTL_MS });
  return rows;
}
