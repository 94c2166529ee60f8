import { performance } from 'node:perf_hooks';
import { DurationHistogram } from '../../lib/metrics/duration-histogram.ts';
import type { Metric } from '../../lib/metrics/metrics-text.ts';
import { MetricsSampler } from '../../lib/process/metrics-sampler.ts';
import { processMetrics } from '../../lib/process/process-metrics.ts';
import type { RemoteService } from '../calls/remote-service.ts';
import type { Service } from '../service.ts';
import { AvailabilitySampler } from './availability-sampler.ts';
import { RequestCounts } from './request-counts.ts';
import { serviceMetricSamples } from './service-metric-samples.ts';

const INTERVAL_MS = 50;

/** Collects the metrics of one service instance until it is closed. */
export class ServiceMetrics {
  readonly requests: RequestCounts;
  /** Metrics of the last hour. */
  readonly sampler: MetricsSampler;
  readonly #delay = new EventLoopDelay();
  readonly #availability: AvailabilitySampler;

  /**
   * @param names - names of the services to which the instance belongs
   * @param others - services that the instance has called
   */
  constructor(names: readonly string[], others: () => Iterable<RemoteService>) {
    this.requests = new RequestCounts(names.join(','));
    this.#availability = new AvailabilitySampler(others);
    this.sampler = new MetricsSampler(() =>
      serviceMetricSamples({
        requests: this.requests.samples,
        calls: Array.from(others(), ({ durations }) => durations).flat(),
        looks: this.#availability,
      }),
    ).start();
  }

  close(): void {
    this.#delay.close();
    this.#availability.close();
    this.sampler.close();
  }

  async read({ names, isReady, calls }: Service): Promise<readonly Metric[]> {
    return [
      {
        kind: 'gauge',
        name: 'kvorum_service_ready',
        help: 'Whether the instance should get requests: 1 or 0.',
        samples: names.map((service) => ({ labels: { service }, value: isReady ? 1 : 0 })),
      },
      ...this.requests.metrics,
      {
        // Labels: to, result.
        kind: 'histogram',
        name: 'kvorum_service_call_duration_seconds',
        help: 'Duration of a call to another service, including retries, until the response headers arrive.',
        samples: calls,
      },
      this.#delay.metric,
      ...(await processMetrics()),
    ];
  }
}

/** Measures event-loop lag: how late timers fire because the main thread is busy. */
class EventLoopDelay {
  readonly #delays = new DurationHistogram();
  readonly #timer: NodeJS.Timeout;
  #dueMs = performance.now() + INTERVAL_MS;

  constructor() {
    this.#timer = setInterval(() => {
      const nowMs = performance.now();
      this.#delays.observe(Math.max(0, nowMs - this.#dueMs));
      this.#dueMs = nowMs + INTERVAL_MS;
    }, INTERVAL_MS);
    this.#timer.unref();
  }

  close(): void {
    clearInterval(this.#timer);
  }

  get metric(): Metric {
    return {
      kind: 'histogram',
      name: 'kvorum_service_event_loop_delay_seconds',
      help: 'Event loop delay, measured 20 times a second. It adds to the latency of every request.',
      samples: [{ durations: this.#delays }],
    };
  }
}
