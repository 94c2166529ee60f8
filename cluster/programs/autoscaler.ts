import { OperationError } from '../../src/lib/base/operation-error.ts';

/** Maximum instances of one application on a host. More would only compete for its CPUs. */
const INSTANCES_MAX = 64;
/** Target load of an instance after scaling, as a fraction of one CPU. */
const TARGET_LOAD = 0.6;
const SCALE_UP_LOAD = 0.75;
/**
 * Scale-down threshold: an instance is stopped only if the load per remaining instance would stay below this. The gap
 * to `SCALE_UP_LOAD` is hysteresis, which prevents flapping.
 */
const SCALE_DOWN_LOAD = 0.5;
/** Window over which the load is averaged, in ms. */
const WINDOW_MS = 10_000;
/** Scale-down delay in ms: how long the load must stay low before an instance is stopped. */
const SCALE_DOWN_DELAY_MS = 60_000;

/** Minimum and maximum number of instances. */
export interface InstanceRange {
  readonly min: number;
  readonly max: number;
}

/** Parses a number of instances, or a range such as `2..8`. */
export function parseInstances(text: string): InstanceRange {
  const [, first, last = first] = /^(\d{1,3})(?: ?(?:\.{2,3}|…|-|–|to) ?(\d{1,3}))?$/.exec(text.trim()) ?? [];
  const range = { min: Number(first), max: Number(last) };
  if (range.min >= 1 && range.max >= range.min && range.max <= INSTANCES_MAX) return range;
  throw new OperationError(
    'BAD_USAGE',
    `It must be a number from 1 to ${INSTANCES_MAX}, or a range such as 2..8.`,
  );
}

/** A new number of instances, and the reason for it. */
export interface ScalingDecision {
  readonly count: number;
  readonly reason: string;
}

interface LoadSample {
  readonly atMs: number;
  /** Sum of the loads of all instances. */
  readonly load: number;
}

/**
 * Autoscaling: computes the number of instances that the load requires. The load history resets when that number changes.
 */
export class Autoscaler {
  readonly #range: InstanceRange;
  #samples: LoadSample[] = [];
  /** Moving averages of the load over `WINDOW_MS`. Scaling down uses the highest one of the last `SCALE_DOWN_DELAY_MS`. */
  #averages: LoadSample[] = [];
  /** Time of the first moving average since the number of instances last changed. */
  #sinceMs = 0;
  #instances = 0;

  constructor(range: InstanceRange) {
    this.#range = range;
  }

  /**
   * Records the current loads of the instances. Returns a scaling decision if the number of instances must change.
   *
   * @param loads - load of each instance that receives requests: 0 to 1, or more if it uses several CPUs
   */
  next(atMs: number, loads: readonly number[]): ScalingDecision | undefined {
    const count = loads.length;
    if (count !== this.#instances) this.#reset(count);
    if (count === 0) return undefined;
    this.#samples.push({ atMs, load: loads.reduce((sum, load) => sum + load, 0) });
    const isFull = atMs - (this.#samples[0]?.atMs ?? atMs) >= WINDOW_MS;
    if (!isFull) return undefined;
    this.#samples = this.#samples.filter((look) => atMs - look.atMs <= WINDOW_MS);
    const load = average(this.#samples);
    if (this.#averages.length === 0) this.#sinceMs = atMs;
    this.#averages = this.#averages.filter((each) => atMs - each.atMs <= SCALE_DOWN_DELAY_MS);
    this.#averages.push({ atMs, load });
    return load / count > SCALE_UP_LOAD ? this.#scaleUp(count, load) : this.#scaleDown(atMs, count);
  }

  /** Whether the serving instances have stayed at or below `SCALE_UP_LOAD` for all of `SCALE_DOWN_DELAY_MS`. */
  isEnough(atMs: number): boolean {
    return this.#isStable(atMs) && this.#highest / this.#instances <= SCALE_UP_LOAD;
  }

  #isStable(atMs: number): boolean {
    return this.#averages.length > 0 && atMs - this.#sinceMs >= SCALE_DOWN_DELAY_MS;
  }

  /**
   * Highest recent load. It includes the latest raw samples as well as the averages, to catch a spike that has just begun.
   */
  get #highest(): number {
    return Math.max(...[...this.#averages, ...this.#samples].map(({ load }) => load));
  }

  #reset(count: number): void {
    this.#instances = count;
    this.#samples = [];
    this.#averages = [];
  }

  #scaleUp(count: number, load: number): ScalingDecision | undefined {
    const wanted = Math.min(this.#range.max, Math.max(count + 1, Math.ceil(load / TARGET_LOAD)));
    if (wanted <= count) return undefined;
    const seconds = WINDOW_MS / 1_000;
    return { count: wanted, reason: `busy for ${percent(load / count)} of the last ${seconds} s` };
  }

  #scaleDown(atMs: number, count: number): ScalingDecision | undefined {
    if (!this.#isStable(atMs) || count <= this.#range.min) return undefined;
    const left = this.#highest / (count - 1);
    if (left >= SCALE_DOWN_LOAD) return undefined;
    return {
      count: count - 1,
      reason: `with one fewer, they would be busy at most ${percent(left)} of the time`,
    };
  }
}

function average(looks: readonly LoadSample[]): number {
  return looks.reduce((sum, { load }) => sum + load, 0) / looks.length;
}

function percent(share: number): string {
  return `${Math.round(share * 100)} %`;
}
