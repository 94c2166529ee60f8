import type { Client } from '../../../client/client.ts';
import { ifAllowed } from '../../../client/if-allowed.ts';
import { MetricsCollector } from '../../../service/metrics/metrics-collector.ts';
import type { TrafficReport } from '../../../service/metrics/traffic-report.ts';
import { DASHBOARD_LIMITS } from '../dashboard-limits.ts';
import { followClients } from './clients-source.ts';
import { followCollections } from './collections-source.ts';
import { followConfiguration } from './configuration-source.ts';
import { followInstances } from './instances-source.ts';
import { followJobs } from './jobs-source.ts';
import { followKeys } from './keys-source.ts';
import { followOverview } from './overview-source.ts';
import { followRequests } from './requests-source.ts';
import { followRoutes } from './routes-source.ts';
import { followShop } from './shop-source.ts';
import { polled, type SourceContext, type ViewSource } from './view-source.ts';

const POLL_INTERVAL_MS = 5_000;

/** Metrics collectors by client. All pages of one viewer use the same client, so they share one collector. */
const readers = new WeakMap<Client, MetricsCollector>();

/** Polls the metrics of all processes, or of the service in the `service` parameter. */
const followTraffic: ViewSource = polled(POLL_INTERVAL_MS, readTraffic);

/** Sources of the views, by the value of the `view` parameter. Views not listed here need no source. */
export const VIEW_SOURCES: ReadonlyMap<string, ViewSource> = new Map([
  ['', followOverview],
  ['services', followInstances],
  ['routes', followRoutes],
  ['traffic', followTraffic],
  ['clients', followClients],
  ['configuration', followConfiguration],
  ['keys', followKeys],
  ['collections', followCollections],
  ['jobs', followJobs],
  ['shop', followShop],
  ['requests', followRequests],
]);

/** Views that list the services. Other views receive no service rows. */
export const VIEWS_OF_SERVICES: ReadonlySet<string> = new Set(['', 'services']);

async function readTraffic({ client, query, signal }: SourceContext): Promise<TrafficReport> {
  const service = query.get('service') ?? '';
  const call = { signal, consistency: 'stale', timeoutMs: DASHBOARD_LIMITS.responseTimeoutMs } as const;
  // Check the viewer's permission here. Instances serve their metrics to any internal caller, and a collector remembers
  // their addresses, so it would keep reading them after the registry has denied this viewer.
  if ((await ifAllowed(client.registry.services(call)).catch(() => [])) === undefined) {
    readers.get(client)?.close();
    readers.delete(client);
    return new MetricsCollector(client, { onlyNodes: true }).read(service);
  }
  const reader = readers.get(client) ?? new MetricsCollector(client);
  readers.set(client, reader);
  return reader.read(service);
}
