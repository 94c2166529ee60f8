import type {
  CounterName,
  MetricsRowLabels,
  RecentMetrics,
  MetricsRowSample,
} from '../../../lib/metrics/recent-metrics.ts';
import { MetricsSampler } from '../../../lib/process/metrics-sampler.ts';
import { AvailabilitySampler } from '../../../service/metrics/availability-sampler.ts';
import { groupRequests } from '../../../service/metrics/group-requests.ts';
import { processMetricSamples } from '../../../service/metrics/service-metric-samples.ts';
import type { Upstreams } from '../instances/upstreams.ts';
import { NO_SERVICE } from '../proxy/request-record.ts';
import type { Traffic } from './traffic.ts';

/** A gateway's metrics over the last hour, for each route, service and instance. */
export class GatewayMetricsHistory {
  readonly #traffic: Traffic;
  readonly #upstreams: Upstreams;
  readonly #instancePolls: AvailabilitySampler;
  readonly #sampler: MetricsSampler;

  constructor(traffic: Traffic, upstreams: Upstreams) {
    this.#traffic = traffic;
    this.#upstreams = upstreams;
    this.#instancePolls = new AvailabilitySampler(() =>
      upstreams.all.map(({ service: { name }, balancer }) => ({
        name,
        healthByInstance: (nowMs) => balancer.healthByInstance(nowMs),
      })),
    );
    this.#sampler = new MetricsSampler(() => this.#samples).start();
  }

  report(): RecentMetrics {
    return this.#sampler.report();
  }

  close(): void {
    this.#instancePolls.close();
    this.#sampler.close();
  }

  get #samples(): readonly MetricsRowSample[] {
    const { routes, instances, limited, retries } = this.#traffic;
    const ejections = new Map(
      this.#upstreams.all.map(({ service: { name }, balancer }) => [name, balancer.ejections]),
    );
    const services = groupRequests(
      routes.filter(({ labels }) => labels?.['service'] !== NO_SERVICE),
      { kind: 'service', subjectOf: serviceIn },
    );
    return [
      ...processMetricSamples(routes),
      ...services.map((sample) => {
        const { service = '' } = sample.labels;
        return withCounters(sample, { retries: retries.get(service), ejections: ejections.get(service) });
      }),
      ...groupRequests(routes, { kind: 'route', subjectOf: routeIn }).map((sample) =>
        withCounters(sample, { limited: limited.get(sample.labels.route ?? '') }),
      ),
      ...this.#instancePolls.addTo(groupRequests(instances, { kind: 'instance', subjectOf: instanceIn })),
    ];
  }
}

type Names = Readonly<Record<string, string | number>>;

function serviceIn({ service }: Names): MetricsRowLabels {
  return { service: String(service) };
}

function routeIn({ service, route }: Names): MetricsRowLabels {
  if (service === NO_SERVICE) return { route: 'without a route' };
  return { service: String(service), route: String(route) };
}

function instanceIn({ service, instance }: Names): MetricsRowLabels {
  return { service: String(service), instance: String(instance) };
}

function withCounters(
  sample: MetricsRowSample,
  more: Readonly<Partial<Record<CounterName, number | undefined>>>,
): MetricsRowSample {
  const known = Object.entries(more).filter(([, count = 0]) => count > 0);
  return { ...sample, counters: { ...sample.counters, ...Object.fromEntries(known) } };
}
