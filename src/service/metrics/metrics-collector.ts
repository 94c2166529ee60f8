import { performance } from 'node:perf_hooks';
import type { Client } from '../../client/client.ts';
import { distinctNodes } from '../../client/fetch-all-statuses.ts';
import type { ServiceInstance } from '../../core/machine/features/registry/registry-types.ts';
import { parseRecentMetrics } from '../../lib/metrics/parse-recent-metrics.ts';
import type { RecentMetrics } from '../../lib/metrics/recent-metrics.ts';
import { waitAtMost } from '../../lib/process/retry.ts';
import { formatHostPort } from '../../lib/text/format-host-port.ts';
import { fetchJson } from '../fetch-json.ts';
import { GATEWAY_NAME } from '../gateway-name.ts';
import { connectionsTo } from '../instance-connections.ts';
import { noResponseReason } from '../no-response-reason.ts';
import { InstanceFeed } from '../registry/instance-feed.ts';
import { METRICS_REPORT, METRICS_REPORT_PATH, selfReportPort } from '../self-reports.ts';
import { type CollectedMetrics, reportTraffic } from './report-traffic.ts';
import type { MetricsSource, ReportedMetrics, UnresponsiveSource } from './reported-metrics.ts';
import type { TrafficReport } from './traffic-report.ts';

const RESPONSE_TIMEOUT_MS = 1_500;
/** Maximum duration in ms of one collection round. A process that has not been queried by then is skipped. */
const ROUND_MS = 3_000;
/**
 * If a query fails after more than this many ms, its process is skipped for `COOLDOWN_MS`, so that it does not
 * delay the queries to other processes.
 */
const SLOW_MS = 500;
const COOLDOWN_MS = 30_000;
const CACHE_TTL_MS = 1_500;
const CONCURRENT_QUERIES_MAX = 16;
/** Maximum number of instances queried per round. Gateways come first, because they also report on other instances. */
const INSTANCES_MAX = 500;
/** Timeout in ms for reading the list of services from the registry. After a timeout, the nodes are still queried. */
const REGISTRY_TIMEOUT_MS = 3_000;

/** Maximum size of one process's metrics, in bytes. A busy gateway's metrics take a few MiB. */
const BYTES_MAX = 16 * 1_024 * 1_024;

interface MetricsQuery {
  readonly source: MetricsSource;
  readonly ask: (timeoutMs: number) => Promise<RecentMetrics>;
}

/** Collects the metrics of all nodes, gateways and services on demand, until it is closed. */
export class MetricsCollector {
  readonly #client: Client;
  readonly #feed: InstanceFeed | undefined;
  #instances: readonly ServiceInstance[] = [];
  /** Resolves when the services are known, or when the registry has not responded in time. */
  readonly #waited: Promise<void>;
  #results: Promise<CollectedMetrics> | undefined;
  #freshUntilMs = 0;
  /** Processes that are temporarily skipped, by address. */
  readonly #cooldowns = new Map<string, { readonly reason: string; readonly untilMs: number }>();

  /** @param options - with `onlyNodes`, gateways and services are not queried, so the registry is not needed */
  constructor(client: Client, { onlyNodes = false }: { readonly onlyNodes?: boolean } = {}) {
    this.#client = client;
    if (onlyNodes) {
      this.#waited = Promise.resolve();
      return;
    }
    this.#feed = new InstanceFeed(client.registry, undefined, (instances) => {
      this.#instances = instances;
    });
    this.#waited = waitAtMost(this.#feed.started, REGISTRY_TIMEOUT_MS, { ref: false });
  }

  /**
   * Reports the metrics of all processes. Concurrent calls share one round of queries.
   *
   * @param service - the service whose routes and instances are reported; empty for all
   */
  async read(service = ''): Promise<TrafficReport> {
    const nowMs = performance.now();
    if (this.#results === undefined || nowMs >= this.#freshUntilMs) {
      this.#freshUntilMs = nowMs + CACHE_TTL_MS;
      this.#results = this.#collect();
    }
    return reportTraffic(await this.#results, service);
  }

  /** Stops watching the registry. The client stays open. */
  close(): void {
    this.#feed?.close();
  }

  async #collect(): Promise<CollectedMetrics> {
    const [nodes] = await Promise.all([this.#queryNodes(), this.#waited]);
    const nowMs = performance.now();
    for (const [address, { untilMs }] of this.#cooldowns)
      if (untilMs < nowMs) this.#cooldowns.delete(address);
    const instances = await this.#queryAll(this.#instanceQueries());
    return {
      reported: [...nodes.reported, ...instances.reported],
      silent: [...nodes.silent, ...instances.silent],
      addresses: new Map(
        this.#instances.map((instance) => [`${instance.service}/${instance.id}`, hostPortOf(instance)]),
      ),
    };
  }

  async #queryNodes(): Promise<Omit<CollectedMetrics, 'addresses'>> {
    const reports = await this.#client.statusAll({ timeoutMs: RESPONSE_TIMEOUT_MS });
    const unresponsive = reports
      .filter((report) => 'error' in report)
      .map(({ endpoint: address, error }): UnresponsiveSource => ({
        kind: 'node',
        services: [],
        name: '',
        address,
        reason: noResponseReason(error),
      }));
    const queries = distinctNodes(reports).flatMap((report): MetricsQuery[] => {
      if ('error' in report) return [];
      const { endpoint: address, status } = report;
      const source = { kind: 'node', services: [], name: `n${status.nodeId}`, address } as const;
      const ask: MetricsQuery['ask'] = (timeoutMs) =>
        this.#client.metricsHistory(address, AbortSignal.timeout(timeoutMs), status.nodeId);
      return [{ source, ask }];
    });
    const results = await this.#queryAll(queries);
    return { reported: results.reported, silent: [...unresponsive, ...results.silent] };
  }

  /** Returns the queries for instances that advertise metrics: gateways first, then round-robin across the services. */
  #instanceQueries(): readonly MetricsQuery[] {
    const processes = new Map<string, { readonly instance: ServiceInstance; readonly services: string[] }>();
    const turns = new Map<string, number>();
    const order = new Map<string, number>();
    for (const instance of this.#instances) {
      const { service, id, status } = instance;
      if (status === 'critical' || selfReportPort(instance, METRICS_REPORT) === undefined) continue;
      // An instance that belongs to several services has one registry entry per service, but is queried only once.
      const key = `${id} ${hostPortOf(instance)}`;
      const existing = processes.get(key);
      if (existing !== undefined) {
        existing.services.push(service);
        continue;
      }
      const turn = turns.get(service) ?? 0;
      turns.set(service, turn + 1);
      order.set(key, service === GATEWAY_NAME ? -1 : turn);
      processes.set(key, { instance, services: [service] });
    }
    return [...processes]
      .toSorted(([one], [other]) => (order.get(one) ?? 0) - (order.get(other) ?? 0))
      .slice(0, INSTANCES_MAX)
      .map(([, { instance, services }]) => instanceMetricsQuery(instance, services, hostPortOf(instance)));
  }

  async #queryAll(queries: readonly MetricsQuery[]): Promise<Omit<CollectedMetrics, 'addresses'>> {
    const reported: ReportedMetrics[] = [];
    const silent: UnresponsiveSource[] = [];
    const endMs = performance.now() + ROUND_MS;
    const waiting = queries.values();
    const queryNext = async (): Promise<void> => {
      for (const { source, ask } of waiting) {
        const reason = this.#reasonToSkip(source.address, endMs);
        if (reason !== undefined) {
          silent.push({ ...source, reason });
          continue;
        }
        const startMs = performance.now();
        try {
          reported.push({ ...source, metrics: await ask(RESPONSE_TIMEOUT_MS) });
        } catch (error) {
          const reason = noResponseReason(error);
          const nowMs = performance.now();
          if (nowMs - startMs > SLOW_MS)
            this.#cooldowns.set(source.address, { reason, untilMs: nowMs + COOLDOWN_MS });
          silent.push({ ...source, reason });
        }
      }
    };
    await Promise.all(Array.from({ length: CONCURRENT_QUERIES_MAX }, queryNext));
    return { reported, silent };
  }

  /** Returns why a process is skipped, or undefined if it should be queried. */
  #reasonToSkip(address: string, endMs: number): string | undefined {
    const nowMs = performance.now();
    const resting = this.#cooldowns.get(address);
    if (resting !== undefined) return resting.reason;
    return nowMs < endMs ? undefined : 'it was not queried yet, because others were slow';
  }
}

function hostPortOf({ address, port }: ServiceInstance): string {
  return formatHostPort(address, port);
}

/** @param services - all services to which the instance belongs */
function instanceMetricsQuery(
  instance: ServiceInstance,
  services: readonly string[],
  address: string,
): MetricsQuery {
  const kind = instance.service === GATEWAY_NAME ? 'gateway' : 'instance';
  const endpoint = formatHostPort(
    instance.address,
    selfReportPort(instance, METRICS_REPORT) ?? instance.port,
  );
  return {
    source: { kind, services, name: instance.id, address },
    ask: async (timeoutMs) => {
      try {
        return await fetchMetrics(instance, `http://${endpoint}${METRICS_REPORT_PATH}`, timeoutMs);
      } catch (error) {
        // Tries HTTP before HTTPS, because HTTP needs no trusted certificate and service kit servers accept both.
        // `fetch` throws a TypeError if it gets no HTTP response.
        if (instance.meta['scheme'] !== 'https' || !(error instanceof TypeError)) throw error;
        return fetchMetrics(instance, `https://${endpoint}${METRICS_REPORT_PATH}`, timeoutMs);
      }
    },
  };
}

async function fetchMetrics(
  instance: ServiceInstance,
  url: string,
  timeoutMs: number,
): Promise<RecentMetrics> {
  const dispatcher = connectionsTo(instance);
  const body = await fetchJson(new URL(url), { timeoutMs, bytesMax: BYTES_MAX, dispatcher });
  const metrics = parseRecentMetrics(body);
  if (metrics === undefined) throw new Error('its response contains no metrics');
  return metrics;
}
