import { Balancer, type BalancerOptions } from '../../../src/http/balancing/balancer.ts';
import { Choice } from '../../../src/http/balancing/choice.ts';
import type { Instance } from '../../../src/http/balancing/instance.ts';
import type { Result } from '../../../src/http/balancing/result.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { EventQueue } from '../../../src/testing/simulation/event-queue.ts';

export function instance(id: string, more: Partial<Instance> = {}): Instance {
  return { id, address: `${id}.local`, port: 80, status: 'passing', meta: {}, modRevision: 1, ...more };
}

export function weighted(id: string, weight: number): Instance {
  return instance(id, { meta: { weight: String(weight) } });
}

export function createBalancer(options: Partial<BalancerOptions> = {}): Balancer<Instance> {
  return new Balancer({ random: new SeededRandom(1), ...options });
}

/** Chooses an instance, and fails the test if there is none. */
export function choose(
  balancer: Balancer<Instance>,
  nowMs = 0,
  request: { readonly stickTo?: string; readonly isStrict?: boolean } = {},
): Choice<Instance> {
  const decision = balancer.choose(request, nowMs);
  if (decision instanceof Choice) return decision;
  throw new Error(`no instance was chosen: ${JSON.stringify(decision)}`);
}

export interface Load {
  readonly perSecond: number;
  readonly seconds: number;
  /** Returns an instance's response time and result. */
  readonly serve: (id: string, nowMs: number) => { readonly durationMs: number; readonly result?: Result };
}

/** Sends requests to a service under a virtual clock. */
export class Traffic {
  readonly balancer: Balancer<Instance>;
  readonly #random = new SeededRandom(2);
  readonly #queue = new EventQueue();

  constructor(options: Partial<BalancerOptions> = {}) {
    this.balancer = createBalancer(options);
  }

  get nowMs(): number {
    return this.#queue.nowUs / 1_000;
  }

  update(...instances: readonly Instance[]): void {
    this.balancer.update(instances, this.nowMs);
  }

  /** Returns the fraction of the requests that each instance got. */
  run({ perSecond, seconds, serve }: Load): Readonly<Record<string, number>> {
    const counts: Record<string, number> = {};
    const endUs = this.#queue.nowUs + seconds * 1_000_000;
    const request = (): void => {
      if (this.#queue.nowUs >= endUs) return;
      const choice = choose(this.balancer, this.nowMs);
      const { id } = choice.instance;
      counts[id] = (counts[id] ?? 0) + 1;
      const { durationMs, result = 200 } = serve(id, this.nowMs);
      this.#queue.after(durationMs * 1_000, () => {
        choice.recordResult(result, this.nowMs);
        choice.ended(this.nowMs);
      });
      this.#queue.after(this.#gapUs(perSecond), request);
    };
    this.#queue.after(0, request);
    while (this.#queue.step(endUs));
    const total = Object.values(counts).reduce((sum, count) => sum + count, 0);
    return Object.fromEntries(Object.entries(counts).map(([id, count]) => [id, count / total]));
  }

  /** Requests arrive as a Poisson process. */
  #gapUs(perSecond: number): number {
    return (-Math.log(1 - this.#random.integer(0, 999_999) / 1_000_000) * 1_000_000) / perSecond;
  }
}
