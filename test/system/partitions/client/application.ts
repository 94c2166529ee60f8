import { type Client, connect } from '../../../../src/client/client.ts';
import type { CallOptions, ClientOptions, ReadOptions } from '../../../../src/client/options.ts';
import { type ErrorCode, type Outcome, StoreError } from '../../../../src/lib/base/errors.ts';
import { completesWithin, idle, VirtualProcess } from '../../../support/virtual/virtual-process.ts';
import type { CaseContext } from './case-context.ts';
import type { Checker, Problem } from './checker.ts';
import type { Deadline } from './plan.ts';
import type { Property } from './properties.ts';
import { RequestTap } from './request-tap.ts';
import type { StoreState } from './store-state.ts';
import { CLOSE_MS, LAST_TIMER_MS, RECOVERY_MS, TIMER_SLACK_MS, WORKER_CLOSE_MS } from './time-bounds.ts';

export interface CallRules extends Deadline {
  /** Time by which the call may exceed its deadline. */
  readonly slackMs?: number;
  /** Time after the heal by which it must settle. */
  readonly recoveryMs?: number;
  /** Errors that are regular responses to this call. */
  readonly mayFailWith?: readonly ErrorCode[];
}

export interface SettledCall<Result> {
  readonly id: number;
  readonly label: string;
  readonly outcome: Outcome;
  /** Undefined after an error. */
  readonly result?: Result;
}

/** The errors with which a call may explain its timeout. */
export const OUTAGE_CODES: readonly ErrorCode[] = [
  'TIMEOUT',
  'UNREACHABLE',
  'NO_LEADER',
  'NOT_LEADER',
  'LEADERSHIP_LOST',
  'SHUTTING_DOWN',
  'TOO_BUSY',
  'READ_UNCONFIRMED',
];
const WORK_SLICE_MS = 250;

/** A client in the current process, with the checks that apply to all of its calls. */
export class Application {
  readonly process: VirtualProcess = VirtualProcess.current;
  readonly context: CaseContext;
  readonly checker: Checker;
  readonly client: Client;
  readonly requests: RequestTap = new RequestTap();
  /** The revision of each acknowledged put, by the id of its call. */
  readonly puts: Map<number, number> = new Map();
  /** The kinds of reads that it has made, each of which may have its own connection. */
  readonly readOptions: Map<string, ReadOptions> = new Map();
  /** What it closes before its client. */
  readonly onClose: (() => void)[] = [];
  hasWorker = false;
  isClosed = false;
  readonly #pending = new Set<string>();

  constructor(context: CaseContext, endpoints: readonly string[], options: ClientOptions) {
    const { world, checker } = context;
    this.context = context;
    this.checker = checker;
    this.client = connect(endpoints, {
      ...options,
      onConnection: (event) => world.log(JSON.stringify(event)),
    });
  }

  /** Whether long actions go on. They wind up at the heal. */
  get isWorking(): boolean {
    return !this.isClosed && !this.checker.isHealed;
  }

  /** Makes a call, and checks its error and its duration. `send` gets an id by which the call's effects can be found. */
  async call<Result>(
    name: string,
    rules: CallRules,
    send: (options: CallOptions, id: number) => Promise<Result>,
  ): Promise<SettledCall<Result>> {
    const { timeoutMs, slackMs = TIMER_SLACK_MS, recoveryMs = RECOVERY_MS, mayFailWith = [] } = rules;
    const id = this.context.nextId();
    const label = `${name} #${id}`;
    const startMs = performance.now();
    const options = this.optionsFor(rules);
    const settle = this.checker.eventually('recovery', recoveryMs, () => `${label} is pending`);
    this.#pending.add(label);
    try {
      const result = await send(options, id);
      this.context.world.log(`${label} succeeded`);
      return { id, label, outcome: 'applied', result };
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      const failure = `${label} failed with ${error.code}, ${error.outcome}: ${error.message}`;
      this.context.world.log(failure);
      this.checker.check(
        'outcomes',
        !mayFailWith.includes(error.code) && !this.#explains(error, options) && failure,
      );
      return { id, label, outcome: error.outcome };
    } finally {
      settle();
      this.#pending.delete(label);
      if (this.checker.isHealed) this.checker.check('recovery', false);
      if (timeoutMs !== undefined) {
        const lateMs = performance.now() - Math.max(startMs + timeoutMs, this.process.resumedMs);
        this.checker.check('deadlines', lateMs > slackMs && `${label} settled ${Math.round(lateMs)} ms late`);
      }
    }
  }

  /** Checks at the end that a write has applied at most once, and as its outcome says. */
  expectEffects(
    { label, outcome }: SettledCall<unknown>,
    countEffects: (store: StoreState) => number,
    property: Property = 'exactly once',
  ): void {
    this.checker.atEnd((store) => {
      const count = countEffects(store);
      const problem = `${label} has the outcome ${outcome}, and applied ${count} times`;
      this.checker.check(property, count > 1 && problem);
      if (outcome !== 'unknown')
        this.checker.check('outcomes', count !== Number(outcome === 'applied') && problem);
    });
  }

  /** Adds a liveness check that applies while this application is open. */
  eventually(property: Property, boundMs: number, findProblem: (store: StoreState) => Problem): void {
    if (!this.isClosed) this.onClose.push(this.checker.eventually(property, boundMs, findProblem));
  }

  /** Lets time pass, but not beyond the heal. */
  async work(timeMs: number): Promise<void> {
    for (let leftMs = timeMs; leftMs > 0 && this.isWorking; leftMs -= WORK_SLICE_MS)
      await idle(Math.min(leftMs, WORK_SLICE_MS));
  }

  /** Closes the client, and checks that it leaves nothing behind. */
  async close(): Promise<void> {
    this.isClosed = true;
    for (const action of this.onClose) action();
    const limitMs = CLOSE_MS + (this.hasWorker ? WORKER_CLOSE_MS : 0);
    if (!(await completesWithin(limitMs, this.client.close())))
      return this.checker.check('close', `${this.process.host} took over ${limitMs} ms`);
    this.#callClosedClient();
    await idle(LAST_TIMER_MS);
    const left = [...this.#pending, ...Array.from(this.process.handles, (handle) => handle.describe())];
    this.checker.check('close', left.length > 0 && `${this.process.host} left ${left.join(', ')}`);
  }

  #callClosedClient(): void {
    const { client } = this;
    const calls: Record<string, () => Promise<unknown>> = {
      put: () => client.kv.put('closed', ''),
      'follower read': () => client.kv.get('closed', { from: 'any' }),
      watch: () => client.watch({ key: 'closed' }).next(),
      lock: () => client.locks.mutex('closed').lock(),
      status: () => client.status(client.endpoints[0]!),
    };
    for (const [name, send] of Object.entries(calls))
      void this.call(`${name} after close()`, {}, send).then(({ label, outcome }) =>
        this.checker.check('close', outcome !== 'not-applied' && `${label} has the outcome ${outcome}`, 0),
      );
  }

  /** Starts a deadline, and returns the options that enforce it. */
  optionsFor({ timeoutMs = Infinity, bySignal = false }: Deadline): CallOptions {
    if (!bySignal) return { timeoutMs };
    const controller = new AbortController();
    this.process.run(() => controller.abort(), timeoutMs, 'timers');
    return { timeoutMs: Infinity, signal: controller.signal };
  }

  /** Whether the caller has given a reason for this error. */
  #explains({ code }: StoreError, { signal, timeoutMs }: CallOptions): boolean {
    if (code === 'ABORTED') return signal?.aborted === true;
    if (code === 'CLOSED') return this.isClosed;
    return code === 'SESSION_EXPIRED' || (timeoutMs !== Infinity && OUTAGE_CODES.includes(code));
  }
}
