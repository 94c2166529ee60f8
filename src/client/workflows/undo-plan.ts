import type { RecordedTurn, SettledCall } from '../../core/machine/features/queue/workflow/workflow-types.ts';
import { fromTypedJson } from '../../lib/codec/typed-json.ts';
import { bytesText } from '../bytes.ts';
import type { Attempt } from './attempt.ts';
import type { Execution } from './execution.ts';
import { replayTurns, tryReplay } from './run-log.ts';
import type { StepContext } from './workflow-run.ts';

const EMPTY = new Uint8Array();

/** The undos that remain in a run that is stopping (rule 6 of src/docs/guides/workflows.md). */
export class UndoPlan {
  readonly execution: Execution;
  /** Names of the calls that could not be undone. */
  readonly stuck: string[];
  /** The calls that are still to be undone. The last element is undone next. */
  readonly #remaining: SettledCall[];
  /** The result that the handler has received from each call, by call number. */
  readonly #seen: ReadonlyMap<number, Uint8Array>;

  private constructor(
    execution: Execution,
    open: readonly SettledCall[],
    seen: ReadonlyMap<number, Uint8Array>,
  ) {
    const { calls } = execution;
    const isStuck = ({ call, undo, hasUndo }: SettledCall): boolean =>
      undo === 'failed' || (hasUndo && !calls.has(call));
    this.execution = execution;
    this.stuck = open.filter(isStuck).map(({ name }) => name);
    this.#remaining = open.filter(
      (each) => !isStuck(each) && calls.get(each.call)?.options.undo !== undefined,
    );
    this.#seen = seen;
  }

  /**
   * Plans the undos of the calls whose number is at least `from`. It replays the run to get the handler's current
   * `undo` functions, and stops at the first turn that does not match. No action runs. Resolves to undefined if
   * `readTurns` does.
   */
  static async create(
    execution: Execution,
    settled: readonly SettledCall[],
    from: number,
    readTurns: () => Promise<readonly RecordedTurn[] | undefined>,
  ): Promise<UndoPlan | undefined> {
    const completed = settled.filter(({ error }) => error === undefined);
    const open = completed.filter(({ call, undo }) => call >= from && undo !== 'done');
    const seen = new Map<number, Uint8Array>();
    if (open.length === 0) return new UndoPlan(execution, open, seen);
    const turns = await readTurns();
    if (turns === undefined) return undefined;
    for (const { outcome } of turns)
      if (outcome !== undefined) seen.set(outcome.call, outcome.value ?? EMPTY);
    await tryReplay(async () => {
      await replayTurns(execution, turns);
      for (const outcome of completed.filter(({ isSeen }) => !isSeen)) {
        const value = execution.parse(outcome) ?? outcome.value ?? EMPTY;
        seen.set(outcome.call, value);
        await execution.reveal(outcome, value);
      }
    });
    return new UndoPlan(execution, open, seen);
  }

  /** Number of the call to undo next; undefined if none is left. */
  get next(): number | undefined {
    return this.#remaining.at(-1)?.call;
  }

  /** Calls the next undo with the result that the handler has received, or would have received. */
  undoNext(step: StepContext): unknown {
    const { call = -1, value = EMPTY, unstored } = this.#remaining.at(-1) ?? {};
    const { options, output } = this.execution.calls.get(call) ?? {};
    const seen = this.#seen.get(call);
    const read = seen === undefined && output !== undefined ? output.read : fromTypedJson;
    const result = read(bytesText(seen ?? value));
    return options?.undo?.(this.execution.guardResult({ call, ...(unstored && { unstored }) }, result), step);
  }

  /** Advances to the following undo once the last attempt at the current one is recorded. */
  onReported({ begun, report, name }: Attempt): void {
    if (!begun.isUndo || report?.delayMs !== undefined || this.next !== begun.call) return;
    this.#remaining.pop();
    if (report?.error !== undefined) this.stuck.push(name);
  }
}
