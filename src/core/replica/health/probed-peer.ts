import { HOUR_MS } from '../../../lib/base/time-units.ts';

/** What a node reports to one peer, which echoes it. A time that is unknown is `Infinity`. */
export interface Probe {
  /** Send time by the sender's monotonic clock. */
  readonly sentMs: number;
  /** The sender's recent wait for its disk and processor. */
  readonly waitMs: number;
  /** Round trip of the sender's previous probe to the receiver. */
  readonly roundTripMs: number;
  /** Time in which the sender gets responses from a majority without the receiver. */
  readonly quorumMs: number;
  /** Time until a slow leader may hand over again. */
  readonly cooldownMs: number;
  /** Whether the sender should not become the leader. */
  readonly isUnfit: boolean;
}

/** Number of probes over which a time is measured. */
export const WINDOW_PROBES = 6;
/** Number of probes that determine the round trip with which a leader has taken office. */
const INITIAL_PROBES = 3;

/** What the probes have shown of one peer. Of several round trips the shortest counts, since load delays the others. */
export class ProbedPeer {
  probe: Probe;
  heardMs: number;
  /** Round trips as this node has measured them. */
  readonly #measured: number[] = [];
  /** Round trips as the peer has measured them. A follower's probes do not wait behind the leader's entries. */
  readonly #reported: number[] = [];
  #initial: number[] = [];
  #steady = { ms: Infinity, atMs: 0 };

  constructor(probe: Probe, nowMs: number) {
    this.probe = probe;
    this.heardMs = nowMs;
  }

  received(probe: Probe, nowMs: number): void {
    this.probe = probe;
    this.heardMs = nowMs;
    if (probe.roundTripMs === Infinity) return;
    slide(this.#reported, probe.roundTripMs);
    if (this.#initial.length < INITIAL_PROBES) this.#initial.push(probe.roundTripMs);
    if (this.linkMs < this.#steady.ms || nowMs - this.#steady.atMs > HOUR_MS)
      this.#steady = { ms: this.linkMs, atMs: nowMs };
    else if (this.linkMs <= this.steadyLinkMs) this.#steady.atMs = nowMs;
  }

  echoed(roundTripMs: number): void {
    slide(this.#measured, roundTripMs);
  }

  /** Records that this node has just become the leader. */
  tookOffice(): void {
    this.#initial = [];
  }

  get lastRoundTripMs(): number {
    return this.#measured.at(-1) ?? Infinity;
  }

  /** Time in which the peer would acknowledge an entry of this node. */
  get responseMs(): number {
    return Math.min(...this.#measured) + this.probe.waitMs;
  }

  /** The peer's recent round trip to this node; 0 if it is unknown. */
  get linkMs(): number {
    return this.#reported.length === 0 ? 0 : Math.min(...this.#reported);
  }

  /** The round trip with which this node has taken office. */
  get initialLinkMs(): number {
    return Math.min(...this.#initial);
  }

  /** The round trip that distance explains: twice the shortest. A longer one becomes steady after an hour. */
  get steadyLinkMs(): number {
    return 2 * this.#steady.ms + 1;
  }
}

/** Adds a sample to a sliding window. */
export function slide<Sample>(window: Sample[], sample: Sample): void {
  if (window.push(sample) > WINDOW_PROBES) window.shift();
}
