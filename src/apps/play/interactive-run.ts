import { ERROR_FACTS, StoreError } from '../../lib/base/errors.ts';
import { failureView, viewOf } from '../../testing/simulation/play/play-view.ts';
import { PlayedRun } from '../../testing/simulation/play/played-run.ts';
import { type PlaySetup, readRun, RUN_MS_MAX } from '../../testing/simulation/play/saved-run.ts';
import type { Failure } from '../../testing/simulation/run.ts';
import { type Frame, scenarioFrames, isScenario } from '../../testing/simulation/scenario/scenario-frames.ts';
import type { Subject } from '../../testing/simulation/subject.ts';
import type { Swarm } from '../../testing/simulation/swarm.ts';
import type { CommandResult } from '../shared/post-command.ts';
import { EventTimeline } from './event-timeline.ts';
import type { PlayUpdate, PlayCommand } from './play-protocol.ts';

export interface InteractiveRunOptions {
  readonly setup: PlaySetup;
  readonly subjectOf?: (swarm: Swarm) => Subject;
  /** Called repeatedly while the run is computing. */
  readonly onAlive?: () => void;
  /** Monotonic clock in ms. */
  readonly now: () => number;
}

/** Virtual time in µs between two samples for the timeline. */
const SLICE_US = 50_000;
/** Virtual time in µs between two timeline samples while a seek is more than `DETAILED_US` from its target. */
const LONG_SLICE_US = 1_000_000;
/** A seek samples the timeline in detail only within this much virtual time of its target, in µs. */
const DETAILED_US = 30_000_000;
/** Maximum real time in ms that one poll spends simulating. A run that needs more falls behind the selected speed. */
const POLL_BUDGET_MS = 100;
const SPEED = 0.5;
/** Maximum number of events that the `step` command simulates while waiting for a visible change. */
const STEP_EVENTS_MAX = 10_000;

const BROKEN = 'an invariant is violated, so the run is stopped. Rewind it, or start a new one';

/** A simulation run that a browser page controls. Virtual time advances only when the page polls. */
export class InteractiveRun {
  readonly #options: InteractiveRunOptions;
  #run: PlayedRun;
  #timeline = new EventTimeline();
  /** The invariant violation found by the `judge` command, if any. */
  #violation: Failure | undefined;
  #isPlaying = true;
  #speed = SPEED;
  /** Time at which the run pauses automatically. */
  #untilUs = Infinity;
  #furthestUs = 0;
  #hasUpdate = true;
  #shownActions = '';
  #shownTimeline: EventTimeline['lines'] | undefined;
  #frames: readonly Frame[] = [];
  #shownFrames: readonly Frame[] = this.#frames;

  constructor(options: InteractiveRunOptions) {
    this.#options = options;
    this.#run = new PlayedRun(options.setup, options.subjectOf);
  }

  get #isBroken(): boolean {
    return this.#violation !== undefined || this.#run.stage.failure !== undefined;
  }

  /**
   * Advances time and returns the changes; undefined if nothing changed.
   *
   * @param passedMs - real time since the last poll
   * @param isWhole - whether the page needs the full state
   */
  poll(passedMs: number, { isWhole }: { readonly isWhole: boolean }): PlayUpdate | undefined {
    if (this.#isPlaying) this.#pass(passedMs);
    if (!this.#hasUpdate && !isWhole) return undefined;
    this.#hasUpdate = false;
    const { deeds, ...view } = viewOf(this.#run);
    const { lines } = this.#timeline;
    const actionsKey = `${deeds.length} ${deeds.at(-1)?.atUs} ${deeds.at(-1)?.text}`;
    const update: PlayUpdate = {
      view:
        this.#violation === undefined ? view : { ...view, failure: failureView(this.#violation, view.setup) },
      clock: { isPlaying: this.#isPlaying, speed: this.#speed, furthestMs: this.#furthestUs / 1_000 },
      ...((isWhole || actionsKey !== this.#shownActions) && { deeds }),
      ...((isWhole || lines !== this.#shownTimeline) && { story: lines }),
      ...((isWhole || this.#frames !== this.#shownFrames) && { film: this.#frames }),
    };
    this.#shownActions = actionsKey;
    this.#shownTimeline = lines;
    this.#shownFrames = this.#frames;
    return update;
  }

  /** Executes a command. Invalid input never throws: the result describes the error. */
  execute(order: PlayCommand): CommandResult {
    this.#hasUpdate = true;
    try {
      return { isDone: true, text: this.#execute(order) };
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      const { message, advice } = error;
      const text = `${message[0]?.toUpperCase()}${message.slice(1)}.`;
      return { isDone: false, text: advice === ERROR_FACTS.BAD_REQUEST.advice ? text : `${text} ${advice}` };
    }
  }

  #execute(order: PlayCommand): string {
    if (this.#isBroken && ['do', 'play', 'step'].includes(order.kind))
      throw new StoreError('BAD_REQUEST', BROKEN);
    switch (order.kind) {
      case 'do':
        this.#run.do(order.text);
        this.#timeline.sample(this.#run);
        this.#furthestUs = this.#run.nowUs;
        return '';
      case 'play':
        this.#isPlaying = true;
        this.#untilUs = order.forMs === undefined ? Infinity : this.#run.nowUs + order.forMs * 1_000;
        return '';
      case 'stop':
        this.#isPlaying = false;
        return '';
      case 'speed':
        this.#speed = order.speed;
        return '';
      case 'step':
        this.#step();
        return '';
      case 'go':
        this.#seek(order.toMs * 1_000);
        return '';
      case 'judge':
        return this.#checkInvariants();
      case 'open':
        return this.#open(order.text, order);
    }
  }

  #pass(passedMs: number): void {
    const { now } = this.#options;
    const startMs = now();
    const untilUs = Math.min(
      this.#run.nowUs + passedMs * this.#speed * 1_000,
      this.#untilUs,
      RUN_MS_MAX * 1_000,
    );
    while (this.#run.nowUs < untilUs && !this.#isBroken && now() < startMs + POLL_BUDGET_MS)
      this.#slice(this.#run, this.#timeline, Math.min(untilUs, this.#run.nowUs + SLICE_US));
    if (this.#isBroken || this.#run.nowUs >= Math.min(this.#untilUs, RUN_MS_MAX * 1_000))
      this.#isPlaying = false;
    this.#hasUpdate = true;
  }

  #slice(run: PlayedRun, timeline: EventTimeline, untilUs: number): void {
    run.goTo(untilUs);
    timeline.sample(run);
    this.#furthestUs = Math.max(this.#furthestUs, run.nowUs);
    this.#options.onAlive?.();
  }

  /** Advances time in slices, so that the thread can send heartbeats in between. */
  #advance(run: PlayedRun, timeline: EventTimeline, toUs: number): void {
    while (run.nowUs < toUs && run.stage.failure === undefined) {
      const sliceUs = toUs - run.nowUs > DETAILED_US ? LONG_SLICE_US : SLICE_US;
      this.#slice(run, timeline, Math.min(toUs, run.nowUs + sliceUs));
    }
  }

  #seek(toUs: number): void {
    const untilUs = Math.min(Math.max(0, toUs), RUN_MS_MAX * 1_000);
    if (untilUs < this.#run.nowUs) {
      this.#run.goTo(0);
      this.#timeline = new EventTimeline();
      this.#violation = undefined;
    }
    this.#isPlaying = false;
    this.#advance(this.#run, this.#timeline, untilUs);
  }

  #step(): void {
    this.#isPlaying = false;
    const before = signatureOf(this.#run);
    for (let at = 0; at < STEP_EVENTS_MAX && !this.#isBroken && signatureOf(this.#run) === before; at++)
      this.#run.step();
    this.#slice(this.#run, this.#timeline, this.#run.nowUs);
  }

  #checkInvariants(): string {
    this.#isPlaying = false;
    const failure = this.#run.stage.failure ?? this.#run.checkGuarantees();
    this.#violation = failure;
    return failure === undefined
      ? 'All invariants held. In a copy of the run, all faults were cleared, and the cluster recovered.'
      : 'An invariant is violated.';
  }

  #open(text: string, { plays = false }: { readonly plays?: boolean }): string {
    if (isScenario(text)) {
      this.#frames = scenarioFrames(text);
      this.#isPlaying = false;
      return '';
    }
    const saved = readRun(text);
    const run = new PlayedRun(saved.setup, this.#options.subjectOf);
    const timeline = new EventTimeline();
    for (const action of saved.actions) {
      this.#advance(run, timeline, action.atUs);
      run.repeat(action);
      timeline.sample(run);
    }
    this.#advance(run, timeline, saved.endUs);
    this.#run = run;
    this.#timeline = timeline;
    this.#violation = undefined;
    this.#frames = [];
    this.#furthestUs = run.nowUs;
    const { trace } = run;
    if (plays) this.#seek(0);
    this.#isPlaying = plays;
    this.#untilUs = Infinity;
    return saved.trace === undefined || saved.trace === trace
      ? ''
      : 'This run differs from the saved one, which used another release of Kvorum or another state machine.';
  }
}

/** Returns a string that changes whenever the visible state changes. */
function signatureOf({ stage }: PlayedRun): string {
  const flights = stage.flights.all;
  const nodes = stage.world.nodes.map(({ up, replica, disk }) => {
    const { role, term, commitIndex } = replica?.inspect() ?? {};
    return [up, role, term, commitIndex, disk.lastIndex];
  });
  return JSON.stringify([flights.length, flights.at(-1)?.number, stage.calls.all, nodes]);
}
