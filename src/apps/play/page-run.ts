import type { Worker } from 'node:worker_threads';
import { writeRun } from '../../testing/simulation/play/run-text.ts';
import type { PlaySetup, SavedRun } from '../../testing/simulation/play/saved-run.ts';
import type { CommandResult } from '../shared/post-command.ts';
import type { PlayLimits } from './play-limits.ts';
import type { PlayUpdate, PlayCommand } from './play-protocol.ts';
import { RunThread, type ThreadResponse, ThreadEnded, type ThreadRequest } from './run-thread.ts';

export interface PageRunOptions {
  readonly setup: PlaySetup;
  /** Saved run or scenario that each page starts with. */
  readonly text?: string | undefined;
  readonly startThread: (setup: PlaySetup) => Worker;
  readonly limits: PlayLimits;
}

/** Maximum real time in ms that counts as elapsed between two polls, so that a suspended page resumes where it stopped. */
const PASSED_MS_MAX = 250;
/** Maximum number of trailing actions that recovery drops, one at a time, before it restarts the run with no actions. */
const RETRIES_MAX = 3;
/** The run of one page. If its worker thread has to be terminated, a new thread resumes the run without the last action. */
export class PageRun {
  readonly #options: PageRunOptions;
  #thread: RunThread;
  /** The run's setup, actions and time as of the last view received from the thread. Used to restart the run. */
  #savedRun: SavedRun;
  /** State-changing commands sent since the last view. If the thread dies, recovery retries without the last of them. */
  #pending: readonly PlayCommand[] = [];
  #isUnrecoverable = false;
  #polledMs = performance.now();
  #notice: string | undefined;
  #repair: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: PageRunOptions) {
    this.#options = options;
    this.#savedRun = emptyRun(options.setup);
    this.#thread = this.#start();
    if (options.text !== undefined) void this.#open(options.text);
  }

  /** Advances time and returns the changes; undefined if nothing changed or the run is closed. */
  async poll({ isWhole }: { readonly isWhole: boolean }): Promise<PlayUpdate | undefined> {
    const nowMs = performance.now();
    const passedMs = Math.min(nowMs - this.#polledMs, PASSED_MS_MAX);
    this.#polledMs = nowMs;
    // The requested view will reflect the commands that are pending now, but not those sent while it is in flight.
    const reflected = this.#pending;
    const { news: update } = (await this.#request({ kind: 'look', passedMs, isWhole })) ?? {};
    if (update !== undefined) this.#remember(update, reflected);
    const notice = this.#notice;
    this.#notice = undefined;
    return notice === undefined ? update : { ...update, notice };
  }

  async execute(order: PlayCommand): Promise<CommandResult> {
    if (['do', 'open', 'judge'].includes(order.kind)) this.#pending = [...this.#pending, order];
    const { said } = (await this.#request({ kind: 'obey', order })) ?? {};
    if (said?.isDone === false) this.#pending = this.#pending.filter((each) => each !== order);
    return said ?? { isDone: false, text: 'This was not done, because the run had to be stopped.' };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#thread.close();
  }

  async #open(text: string): Promise<void> {
    const { isDone, text: reason } = await this.execute({ kind: 'open', text, plays: true });
    if (!isDone) this.#notice = reason;
  }

  #start(): RunThread {
    const { limits, startThread } = this.#options;
    return new RunThread(startThread(this.#savedRun.setup), limits);
  }

  /** Sends a request to the thread. If the thread has exited, starts a replacement and then returns undefined. */
  async #request(request: ThreadRequest): Promise<ThreadResponse | undefined> {
    await this.#repair;
    if (this.#isUnrecoverable) return undefined;
    const thread = this.#thread;
    try {
      return await thread.request(request);
    } catch (error) {
      if (!(error instanceof ThreadEnded)) throw error;
      if (this.#isClosed) return undefined;
      if (thread === this.#thread) this.#repair ??= this.#restart(error.message);
      await this.#repair;
      return undefined;
    }
  }

  #remember({ view, deeds = this.#savedRun.actions }: PlayUpdate, reflected: readonly PlayCommand[]): void {
    if (view === undefined) return;
    const endUs = Math.round(view.nowMs * 1_000);
    // Saves only the actions applied so far. Later ones, left over from a rewind, would be discarded anyway.
    this.#savedRun = { setup: view.setup, actions: deeds.slice(0, view.done), endUs, trace: undefined };
    this.#pending = this.#pending.filter((order) => !reflected.includes(order));
  }

  /** Reopens the run in a new thread, with fewer actions on each attempt, until an attempt succeeds. */
  async #restart(reason: string): Promise<void> {
    for (const { run, without } of recoveryCandidates(this.#savedRun, this.#pending)) {
      if (this.#isClosed) return;
      this.#thread = this.#start();
      try {
        await this.#thread.request({ kind: 'obey', order: { kind: 'open', text: writeRun(run) } });
        this.#notice = `The run was stopped, because ${reason}. It restarted without ${without}.`;
        this.#pending = [];
        this.#repair = undefined;
        return;
      } catch (error) {
        if (!(error instanceof ThreadEnded)) throw error;
      }
    }
    // Gives up on the run, since further requests would only kill more threads.
    this.#isUnrecoverable = true;
    this.#notice = `The run cannot continue, because ${reason}. This happens even without any action.`;
  }
}

/** Yields the runs to try after a thread has exited, each with a description of what it omits. */
function* recoveryCandidates(
  savedRun: SavedRun,
  ahead: readonly PlayCommand[],
): Generator<{ readonly run: SavedRun; readonly without: string }> {
  const last = ahead.at(-1);
  if (last !== undefined) {
    const before = ahead.slice(0, -1).flatMap((order) => (order.kind === 'do' ? order.text : []));
    const actions = [...savedRun.actions, ...before.map((text) => ({ atUs: savedRun.endUs, text }))];
    yield {
      run: { ...savedRun, actions },
      without: last.kind === 'do' ? `“${last.text}”` : 'the last request',
    };
  }
  for (
    let count = savedRun.actions.length - 1;
    count >= Math.max(0, savedRun.actions.length - RETRIES_MAX);
    count--
  ) {
    const { atUs: endUs, text } = savedRun.actions[count] ?? { atUs: 0, text: '' };
    yield { run: { ...savedRun, actions: savedRun.actions.slice(0, count), endUs }, without: `“${text}”` };
  }
  yield { run: emptyRun(savedRun.setup), without: 'any action' };
}

function emptyRun(setup: PlaySetup): SavedRun {
  return { setup, actions: [], endUs: 0, trace: undefined };
}
