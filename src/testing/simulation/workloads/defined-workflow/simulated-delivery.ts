import { QUEUES } from '../../../../core/machine/features/queue/queue-requests.ts';
import type { QueueReceipt, QueueResult } from '../../../../core/machine/features/queue/queue-types.ts';
import type {
  AttemptReport,
  BegunAttempt,
  CallOutcome,
  NewCall,
  RunUpdate,
  RunView,
  WorkflowQueryResult,
} from '../../../../core/machine/features/queue/workflow/workflow-types.ts';
import { TXN, type TxnResult } from '../../../../core/machine/root/txn/txn-requests.ts';
import type { Random } from '../../../../lib/base/random.ts';
import { withoutUndefined } from '../../../../lib/base/without-undefined.ts';
import type { SimulatedCall } from '../../calls.ts';
import { claim } from '../../violation.ts';
import type { World } from '../../world.ts';
import { callsOfTurn, EFFECTS, nameOfCall, PARCELS, stagesOf, THROWN } from './programs.ts';

/** The worker that has received a run. */
export interface SimulatedWorker {
  readonly world: World;
  readonly random: Random;
  /** Version of its definitions. */
  readonly version: number;
  /** Sends a call about the held run, and passes on its result if there is one. */
  readonly send: (call: SimulatedCall, then: (result: unknown) => void, held: QueueReceipt) => void;
}

/** Visibility timeout while faults occur. */
export const FINISH_MS = 3_000;
const EMPTY = new Uint8Array();
const ERROR = { name: 'Error', message: 'unavailable' };

/**
 * Advances one run with the command `turn`, as `RunDriver` does. While faults occur, its actions fail, and its worker
 * crashes, stalls past the visibility timeout, or shuts down.
 */
export class SimulatedDelivery {
  readonly #worker: SimulatedWorker;
  readonly #receipt: QueueReceipt;
  readonly #attempts: BegunAttempt[] = [];
  #view: RunView;
  #isClosing = false;
  #hasReopened = false;

  constructor(worker: SimulatedWorker, receipt: QueueReceipt, view: RunView) {
    this.#worker = worker;
    this.#receipt = receipt;
    this.#view = view;
  }

  /** Replays the recorded turns, and continues from there. */
  start(): void {
    if (this.#view.turns === 0) return this.#advance();
    this.#query('turns', ({ run, turns }) => {
      for (const { index, calls } of turns) {
        const made = callsOfTurn(this.#receipt.queue, run?.version ?? 0, index) ?? [];
        // A handler that gives up makes no calls.
        const isSame = calls.length === 0 || namesOf(calls) === namesOf(made);
        claim(
          isSame,
          'workflow replays',
          () => `turn ${index} of run ${this.#receipt.id} has ${namesOf(calls)}`,
        );
      }
      this.#advance();
    });
  }

  get #version(): number {
    return this.#view.version ?? this.#worker.version;
  }

  #advance(): void {
    const { turns, next, ending, isFailing } = this.#view;
    this.#isClosing ||= this.#happens(0.02);
    if (this.#attempts.length > 0) return this.#finishAttempt();
    if (this.#isClosing) {
      const body = { kind: 'give-back', ...this.#receipt, unseen: true };
      return this.#send({ kind: 'command', machine: QUEUES, body }, () => undefined);
    }
    if (ending?.isReady === true) return this.#undo(ending.from);
    if (ending !== undefined || isFailing === true) return this.#commit({});
    if (turns > 0 && next === undefined) return this.#commit({ begins: true });
    this.#runTurn(next, undefined);
  }

  #finishAttempt(): void {
    const at = this.#worker.random.integer(0, this.#attempts.length - 1);
    const [attempt] = this.#attempts.splice(at, 1);
    if (attempt === undefined) return;
    const report = this.#drawReport(attempt);
    const { next, hasWork, ending, isFailing = false } = this.#view;
    const isStopping = this.#isClosing || isFailing || ending !== undefined;
    if (isStopping || next !== undefined || hasWork || report.error !== undefined) this.#commit({ report });
    else this.#runTurn({ call: attempt.call }, report);
  }

  #drawReport({ call, attempt }: BegunAttempt): AttemptReport {
    if (this.#happens(0.03)) return { call, error: ERROR, hadNoEffect: true };
    if (!this.#happens(0.1)) return { call, value: EMPTY };
    const { attemptsMax = 1 } = stagesOf(this.#receipt.queue, this.#version).flat()[call] ?? {};
    const delayMs = this.#worker.random.integer(0, 500);
    return { call, error: ERROR, ...(attempt < attemptsMax && { delayMs }) };
  }

  /** @param report - that of the outcome, if the cluster has not recorded it yet */
  #runTurn(outcome: CallOutcome | undefined, report: AttemptReport | undefined): void {
    const { queue } = this.#receipt;
    const { call: after, signal, error } = outcome ?? {};
    const name = after === undefined ? '' : nameOfCall(queue, this.#version, after);
    const turn = { version: this.#worker.version, ...withoutUndefined({ after, signal }) };
    if (after !== undefined && error !== undefined && THROWN.includes(name)) return this.#throw(after, name);
    if (error !== undefined || (name === 'packed' && signal === undefined))
      return this.#commit({ turn, giveUp: `no ${name}` });
    const made = callsOfTurn(queue, this.#version, this.#view.turns)?.map((call) => this.#withChild(call));
    const update = { turn, ...(report && { report }) };
    if (made === undefined) return this.#commit({ ...update, end: { result: EMPTY } });
    if (made.length < 2 || this.#worker.random.chance(0.5))
      return this.#commit({ ...update, made, begins: true });
    // A large turn spans several commands.
    this.#commit({ made: made.slice(0, 1), offset: 0 }, (isAccepted) => {
      const rest = { ...update, made: made.slice(1), offset: 1, begins: true };
      this.#commit(isAccepted ? rest : { ...(report && { report }) });
    });
  }

  #withChild(call: NewCall): NewCall {
    const seed = `${this.#view.seed}/${call.name}`;
    return call.kind === 'child' ? { ...call, child: { queue: PARCELS, body: EMPTY, seed } } : call;
  }

  #throw(call: number, step: string): void {
    if (this.#view.reopens === undefined || this.#hasReopened)
      return this.#commit({ failure: { reason: `${step} has failed`, step } });
    this.#hasReopened = true;
    this.#commit({ reopen: [call] });
  }

  #undo(from: number): void {
    this.#query('calls', ({ calls }) => {
      const open = calls
        .filter(({ call, error, hasUndo, undo }) => call >= from && !error && hasUndo && undo !== 'done')
        .toSorted((left, right) => left.order - right.order);
      const next = open.findLast(({ undo }) => undo !== 'failed');
      if (next !== undefined) this.#commit({ undo: next.call });
      else this.#commit(open.length === 0 ? { end: {} } : { failure: { reason: 'an undo has failed' } });
    });
  }

  /** An attempt that has completed commits a write together with its report. */
  #commit(update: RunUpdate, then: (isAccepted: boolean) => void = () => this.#advance()): void {
    const body = { kind: 'turn', ...this.#receipt, epoch: this.#view.epoch, ...update };
    const command = { kind: 'command', machine: QUEUES, body } as const;
    const onResult = (result: QueueResult | undefined): void => {
      if (result?.kind !== 'turned') return this.#worker.world.coverage.count('turn of a lost run refused');
      if (result.view === undefined) return;
      this.#view = result.view;
      this.#attempts.push(...result.begun);
      then(result.isAccepted);
    };
    if (update.report?.value === undefined)
      return this.#send(command, (result) => onResult(result as QueueResult));
    const put = { kind: 'put', key: `${EFFECTS}${this.#receipt.id}`, value: EMPTY };
    const txn = { kind: 'txn', compare: [], success: [put, command], failure: [] };
    this.#send({ kind: 'command', machine: TXN, body: txn }, (result) => {
      const outcome = result as TxnResult;
      onResult(outcome.kind === 'txn' ? (outcome.results[1] as QueueResult) : undefined);
    });
  }

  #query<Kind extends 'turns' | 'calls'>(
    kind: Kind,
    then: (page: Extract<WorkflowQueryResult, { kind: Kind }>) => void,
  ): void {
    const body = { kind, queue: this.#receipt.queue, id: this.#receipt.id, from: 0 };
    this.#send({ kind: 'query', machine: QUEUES, body, consistency: 'linearizable' }, (page) =>
      then(page as Extract<WorkflowQueryResult, { kind: Kind }>),
    );
  }

  #send(call: SimulatedCall, then: (result: unknown) => void): void {
    const { world, random, send } = this.#worker;
    if (this.#happens(0.02)) return;
    const durationMs = this.#happens(0.02) ? 2 * FINISH_MS : random.integer(0, 20);
    world.events.after(durationMs * 1_000, () => send(call, then, this.#receipt));
  }

  #happens(probability: number): boolean {
    return !this.#worker.world.calmed && this.#worker.random.chance(probability);
  }
}

function namesOf(calls: readonly Pick<NewCall, 'name'>[]): string {
  return calls.map(({ name }) => name).join(', ');
}
