import { orderedKey } from '../../../../../lib/base/binary-string.ts';
import { withoutUndefined } from '../../../../../lib/base/without-undefined.ts';
import type { ReadRecords } from '../../../../records/records.ts';
import type { RunHead, StoredCall, StoredSignal, StoredWorkflow } from './stored-workflow.ts';
import type { CallOutcome, RunIdentity, RunView } from './workflow-types.ts';

type Run = StoredWorkflow<ReadRecords>;

/** An outcome that the handler has not seen, and when it was recorded. */
interface Candidate {
  readonly outcome: CallOutcome;
  readonly wallMs: number;
  readonly order: number;
}

/** Returns what a worker needs to know to continue a run. */
export function viewOf(
  run: Run,
  wallMs: number,
  { dropsWaits = false }: { dropsWaits?: boolean } = {},
): RunView {
  const { ending, failure, reopens, calls, activated, listening } = run.head;
  const view = Object.assign(identityOf(run.head), { wallMs, hasWork: false }, listening && { listening });
  if (failure !== undefined) return { ...view, isFailing: true };
  if (ending !== undefined) {
    const { from, cancelled, dueWallMs = 0 } = ending;
    const hasWork = cancelled < activated;
    const isBlocked = (run.firstIn('r') ?? run.firstIn('x', orderedKey(from))) !== undefined;
    const isReady = !hasWork && !isBlocked && dueWallMs <= wallMs;
    return {
      ...view,
      hasWork,
      ending: { from, isReady },
      ...(dueWallMs > wallMs && { wakeWallMs: dueWallMs }),
    };
  }
  if (activated < calls) return { ...view, hasWork: true };
  const attemptMs = run.firstIn('d')?.task?.dueWallMs ?? Infinity;
  const timed = dropsWaits ? undefined : firstTimedWait(run);
  const wakeWallMs = Math.min(attemptMs, timed?.dueWallMs ?? Infinity);
  const next = earliest([
    ...firstResult(run),
    ...(dropsWaits || calls === 0 ? [] : endedWaits(run, timed, wallMs)),
  ]);
  view.hasWork = attemptMs <= wallMs;
  return Object.assign(
    view,
    withoutUndefined({ next, reopens, wakeWallMs: wakeWallMs < Infinity ? wakeWallMs : undefined }),
  );
}

/** Returns the earliest outcome that no recorded turn has seen, even if the run has failed. */
export function findNextOutcome(run: Run, wallMs: number): CallOutcome | undefined {
  return earliest([...firstResult(run), ...endedWaits(run, firstTimedWait(run), wallMs)]);
}

/** Whether nothing happens in a run until a time, a signal or a child's outcome. */
export function isIdle(run: Run, view: RunView): boolean {
  if (view.hasWork || run.firstIn('r') !== undefined) return false;
  if (view.ending !== undefined) return !view.ending.isReady;
  return view.turns > 0 && view.next === undefined && (view.reopens ?? []).length === 0;
}

export function identityOf({
  seed,
  restarts,
  epoch,
  turns,
  version,
  isStrict,
  stepsVersion,
}: RunHead): RunIdentity {
  return {
    seed,
    restarts,
    epoch,
    turns,
    ...(version !== undefined && { version }),
    ...(isStrict && { isStrict }),
    ...(stepsVersion !== undefined && { stepsVersion }),
  };
}

/** Returns the outcome of a step or child that has one, or of a wait that the handler has seen. */
export function outcomeOf({
  number: call,
  task,
  value,
  unstored,
  signal,
  wasSeenInDoubt = false,
}: StoredCall): CallOutcome {
  if (signal !== undefined) return { call, signal: signal.name, value: signal.value };
  if (task?.state === 'failed' && task.error !== undefined)
    return { call, error: task.error, inDoubt: wasSeenInDoubt || task.doubts > 0 };
  return value === undefined ? { call } : { call, value, ...(unstored && { unstored }) };
}

function earliest(candidates: Candidate[]): CallOutcome | undefined {
  return candidates.sort((left, right) => left.wallMs - right.wallMs || left.order - right.order)[0]?.outcome;
}

function firstResult(run: Run): readonly Candidate[] {
  const call = run.firstIn('o');
  return call === undefined
    ? []
    : [{ outcome: outcomeOf(call), wallMs: call.task?.wallMs ?? 0, order: call.order ?? 0 }];
}

/** Returns the open wait or sleep that times out first; undefined if none has a timeout. */
function firstTimedWait(run: Run): StoredCall | undefined {
  const indexed = run.firstIn('w');
  if ((run.head.listening ?? run.head.polled) === undefined) return indexed;
  return [...(indexed === undefined ? [] : [indexed]), ...run.listeningWaits()]
    .filter(({ dueWallMs }) => dueWallMs !== undefined)
    .sort((left, right) => (left.dueWallMs ?? 0) - (right.dueWallMs ?? 0) || left.number - right.number)[0];
}

/** Recorded times decide between signals and timeouts, so it does not matter when a worker looks. */
function endedWaits(run: Run, timed: StoredCall | undefined, nowWallMs: number): readonly Candidate[] {
  const signalled = run.listeningWaits().flatMap(({ number, signals = [], dueWallMs = Infinity }) =>
    signals
      .map((name) => run.firstSignal(name))
      .filter((signal): signal is StoredSignal => signal !== undefined && signal.wallMs <= dueWallMs)
      .map(({ name, value, wallMs, order }) => ({
        outcome: { call: number, signal: name, value },
        wallMs,
        order,
      })),
  );
  const { number: call = 0, dueWallMs: wallMs = Infinity } = timed ?? {};
  const timeout = { outcome: { call }, wallMs, order: Number.MAX_SAFE_INTEGER };
  return wallMs <= nowWallMs ? [...signalled, timeout] : signalled;
}
