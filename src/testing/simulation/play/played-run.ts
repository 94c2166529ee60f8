import { StoreError } from '../../../lib/base/errors.ts';
import { builtInMachines } from '../../../node/built-in-machines.ts';
import { type Failure, builtInSubject } from '../run.ts';
import { quietSwarm } from '../schedule.ts';
import type { Subject } from '../subject.ts';
import type { Swarm } from '../swarm.ts';
import { perform } from './play-actions.ts';
import { writeRun } from './run-text.ts';
import { type PlayAction, type PlaySetup, RUN_MS_MAX, type SavedRun } from './saved-run.ts';
import { Stage } from './stage.ts';

export const ACTIONS_MAX = 10_000;

const TICK_MS = 100;

/** An interactive run. Its seed and actions fully determine it, so it can be rewound, saved, and replayed on any host. */
export class PlayedRun {
  readonly setup: PlaySetup;
  readonly #subjectOf: (swarm: Swarm) => Subject;
  readonly #actions: PlayAction[] = [];
  /**
   * Number of actions performed so far. After a rewind, the later actions are replayed as time advances, unless a new
   * action discards them.
   */
  #done = 0;
  #stage: Stage;

  constructor(setup: PlaySetup, subjectOf: (swarm: Swarm) => Subject = builtInSubject) {
    this.setup = setup;
    this.#subjectOf = subjectOf;
    this.#stage = this.#open();
  }

  get stage(): Stage {
    return this.#stage;
  }

  get nowUs(): number {
    return this.#stage.nowUs;
  }

  get actions(): readonly PlayAction[] {
    return this.#actions;
  }

  /** Number of actions performed so far. It is less than `actions.length` if the run was rewound. */
  get done(): number {
    return this.#done;
  }

  /** Hash of everything that has happened. */
  get trace(): string {
    return this.#stage.world.trace.hash;
  }

  /** Performs an action now, discarding any actions that would have followed. */
  do(text: string): void {
    if (this.#done >= ACTIONS_MAX)
      throw new StoreError('TOO_BUSY', `a run has at most ${ACTIONS_MAX} actions`);
    const done = perform(this.#stage, text);
    this.#actions.splice(this.#done, Infinity, { atUs: this.nowUs, text: done });
    this.#done++;
  }

  /**
   * Repeats an action of a saved run, at its original time.
   *
   * @throws StoreError BAD_REQUEST if the action is impossible, for example because this release elects a different leader
   */
  repeat({ atUs, text }: PlayAction): void {
    this.goTo(atUs);
    try {
      this.do(text);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      const message = `the run cannot replay "${text}" at ${atUs / 1e6} s: ${error.message}`;
      const advice = 'Correct the text, or play it with the release that saved it.';
      throw new StoreError('BAD_REQUEST', message, { cause: error, advice });
    }
  }

  /** Advances or rewinds the run to this time. */
  goTo(timeUs: number): void {
    const untilUs = Math.max(0, Math.min(Math.round(timeUs), RUN_MS_MAX * 1_000));
    if (untilUs < this.nowUs) {
      this.#stage = this.#open();
      this.#done = 0;
    }
    for (let next; (next = this.#actions[this.#done]) !== undefined && next.atUs <= untilUs; this.#done++) {
      this.#stage.runTo(next.atUs);
      perform(this.#stage, next.text);
    }
    this.#stage.runTo(untilUs);
  }

  /** Advances the run to its next event or action. */
  step(): void {
    const next = this.#actions[this.#done];
    const { nextUs = Infinity } = this.#stage.world.events;
    if (next !== undefined && next.atUs <= nextUs) this.goTo(next.atUs);
    else this.#stage.step();
  }

  /** Stops all faults in a copy of the run, and checks every guarantee there. Returns the violation, if there is one. */
  checkGuarantees(): Failure | undefined {
    const copy = new PlayedRun(this.setup, this.#subjectOf);
    copy.#actions.push(...this.#actions.slice(0, this.#done));
    copy.goTo(this.nowUs);
    copy.stage.verify();
    return copy.stage.failure;
  }

  /** The run so far as text: its seed and its actions. */
  get text(): string {
    const { setup, nowUs, trace } = this;
    return writeRun({ setup, actions: this.#actions.slice(0, this.#done), endUs: nowUs, trace });
  }

  #open(): Stage {
    const { seed, nodes, bug } = this.setup;
    const swarm = playSwarm(nodes);
    const subject = withBuiltIns(this.#subjectOf(swarm));
    return new Stage({ seed, swarm, subject, bug });
  }
}

/** Adds the built-in state machines, such as the key-value store, so that a user can always call them. */
function withBuiltIns(subject: Subject): Subject {
  const names = subject.machines.map(({ name }) => name);
  const others = builtInMachines().filter(({ name }) => !names.includes(name));
  return { ...subject, machines: [...others, ...subject.machines] };
}

/** Replays a saved run to its end. */
export function replay(saved: SavedRun, subjectOf?: (swarm: Swarm) => Subject): PlayedRun {
  const run = new PlayedRun(saved.setup, subjectOf);
  for (const action of saved.actions) run.repeat(action);
  run.goTo(saved.endUs);
  return run;
}

/** Returns the configuration of an interactive cluster, whose messages are slow enough to be seen in real time. */
function playSwarm(nodes: number): Swarm {
  const quiet = quietSwarm({ nodes });
  return {
    ...quiet,
    upgradeChance: 0,
    tickMs: TICK_MS,
    electionTicksMin: 15,
    electionTicksMax: 30,
    heartbeatTicks: 5,
    network: { ...quiet.network, latencyMinUs: 40_000, latencyMaxUs: 90_000, inOrder: true },
    disk: { ...quiet.disk, writeMinUs: 5_000, writeMaxUs: 20_000, keepChance: 0 },
    clients: { ...quiet.clients, clients: 3, watches: 0, timeoutMs: 3_000 },
    limits: {
      ...quiet.limits,
      logEntriesMax: 200,
      logEntriesKept: 100,
      inflightAppendsMax: 8,
      appendEntriesMax: 16,
    },
  };
}
