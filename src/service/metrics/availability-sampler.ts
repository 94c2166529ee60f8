import { performance } from 'node:perf_hooks';
import type { MetricsRowSample } from '../../lib/metrics/recent-metrics.ts';

const SAMPLE_INTERVAL_MS = 5_000;

/** Placeholder instance for a service that has no instances. */
const NO_INSTANCES: ReadonlyMap<string, boolean> = new Map([['', false]]);

/** A service that this process calls. */
export interface CalledService {
  readonly name: string;
  /** Returns whether each instance is able to respond, by instance id. */
  healthByInstance(nowMs: number): ReadonlyMap<string, boolean>;
}

interface AvailabilityCounts {
  readonly service: string;
  readonly instance: string;
  looks: number;
  up: number;
}

/** Periodically samples the instances of other services, and counts how often each was able to respond. */
export class AvailabilitySampler {
  readonly #services: () => Iterable<CalledService>;
  readonly #timer: NodeJS.Timeout;
  #counts = new Map<string, AvailabilityCounts>();

  constructor(services: () => Iterable<CalledService>) {
    this.#services = services;
    this.#timer = setInterval(() => this.look(performance.now()), SAMPLE_INTERVAL_MS);
    this.#timer.unref();
  }

  look(nowMs: number): void {
    const before = this.#counts;
    this.#counts = new Map();
    for (const called of this.#services()) {
      const service = called.name;
      const instances = called.healthByInstance(nowMs);
      for (const [instance, isUp] of instances.size === 0 ? NO_INSTANCES : instances) {
        const key = `${service}\n${instance}`;
        const counted = before.get(key) ?? { service, instance, looks: 0, up: 0 };
        counted.looks++;
        if (isUp) counted.up++;
        this.#counts.set(key, counted);
      }
    }
  }

  /** Merges the availability counters into each instance's request metrics. */
  addTo(requests: readonly MetricsRowSample[]): readonly MetricsRowSample[] {
    const samples = new Map(
      requests.map((sample) => [`${sample.labels.service}\n${sample.labels.instance}`, sample]),
    );
    for (const [key, { service, instance, looks, up }] of this.#counts) {
      const { counters = {}, times } = samples.get(key) ?? {};
      const labels = { service, instance };
      samples.set(key, {
        kind: 'instance',
        labels,
        counters: { ...counters, looks, up },
        ...(times && { times }),
      });
    }
    return [...samples.values()];
  }

  close(): void {
    clearInterval(this.#timer);
  }
}
