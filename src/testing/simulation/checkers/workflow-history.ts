import { getMessage } from '../../../core/machine/features/queue/queue-records.ts';
import { QUEUES } from '../../../core/machine/features/queue/queue-requests.ts';
import type { QueueTimer } from '../../../core/machine/features/queue/queue-timers.ts';
import type { StoredRun } from '../../../core/machine/features/queue/queue-types.ts';
import { findRun } from '../../../core/machine/features/queue/run-history.ts';
import type {
  AttemptReport,
  BegunAttempt,
  TurnCommand,
  TurnResult,
} from '../../../core/machine/features/queue/workflow/workflow-types.ts';
import { lengthPrefixed } from '../../../core/machine/framework/length-prefixed.ts';
import { fromKvRow, type KvRow } from '../../../core/machine/store/keys/kv-records.ts';
import type { ReadRecords } from '../../../core/records/records.ts';
import { fromOrderedKey, ORDERED_KEY_LENGTH } from '../../../lib/base/binary-string.ts';
import { machineRecords } from '../machine-records.ts';
import type { CommittedHistory } from '../monitors/reference.ts';
import { claim } from '../violation.ts';
import { EFFECTS, nameOfCall, stagesOf, WORKFLOW_QUEUES } from '../workloads/defined-workflow/programs.ts';
import { commandsIn } from './queue-history.ts';

const NAME = 'workflow model';

/** What the attempts at a step have done under its current idempotency key. */
interface StepModel {
  readonly key: string;
  /** Number of attempts that may have had an effect. */
  attemptsInDoubt: number;
  isDone: boolean;
  isUndone: boolean;
}

interface RunModel {
  readonly queue: string;
  readonly id: number;
  seed: string;
  /** The version of the run's first turn, and the highest of any turn. */
  version: number;
  advancedBy: number;
  isCancelled: boolean;
  /** Number of attempts that have completed. */
  writes: number;
  readonly steps: Map<string, StepModel>;
  /** The running attempts, by call. */
  readonly running: Map<number, BegunAttempt>;
  readonly undoneChildren: Set<string>;
}

/**
 * Checks the runs of `defineWorkflow` against the committed log:
 * - No attempt begins under a second idempotency key, unless the step was undone or declined under the first.
 * - No step begins after a cancellation, and no worker advances a run after one with a higher version has.
 * - An attempt's writes commit if and only if its result does.
 * - Each completed step or child of a stopped run is undone or named, and so is each step in doubt.
 * - A run that has ended leaves no records but its history and its result.
 *
 * @throws Violation
 */
export function checkWorkflowHistory(
  { entries, tree }: Pick<CommittedHistory, 'entries' | 'tree'>,
  countCoverage: (situation: string) => void,
): void {
  const runs = new Map<number, RunModel>();
  for (const entry of entries.values())
    for (const { command, result } of commandsIn(entry)) {
      if (!WORKFLOW_QUEUES.includes(command.queue)) continue;
      if (command.kind === 'cancel' && result.kind === 'cancelled' && result.isAccepted) {
        const run = runs.get(command.id ?? findId(tree, command));
        if (run !== undefined) run.isCancelled = true;
      }
      if (command.kind !== 'turn' || result.kind !== 'turned') continue;
      const run = runs.get(command.id) ?? newRun(command);
      runs.set(run.id, run);
      applyTurn(run, command, result, countCoverage);
    }
  const records = machineRecords(tree, QUEUES);
  for (const run of runs.values()) {
    const row = machineRecords(tree, 'kv').get<KvRow>(`${EFFECTS}${run.id}`);
    const writes = row === undefined ? 0 : fromKvRow(row).version;
    claim(writes === run.writes, NAME, () => `run ${run.id} has ${run.writes} results, but ${writes} writes`);
    // The run may be missing, because a small store evicts the run history.
    const { run: ended } = findRun(records, run);
    if (ended?.endedWallMs === undefined) continue;
    countCoverage(`run ${ended.state}`);
    checkSteps(run, ended, countCoverage);
    if (ended.state === 'completed') checkChild(run, ended, runs, records, countCoverage);
  }
  checkNothingIsLeft(records);
}

function findId(tree: ReadRecords, address: Parameters<typeof findRun>[1]): number {
  return findRun(machineRecords(tree, QUEUES), address).id ?? 0;
}

function newRun({ queue, id }: TurnCommand): RunModel {
  const counts = { version: 0, advancedBy: 0, writes: 0 };
  const calls = { steps: new Map(), running: new Map(), undoneChildren: new Set<string>() };
  return { queue, id, seed: '', isCancelled: false, ...counts, ...calls };
}

function applyTurn(
  run: RunModel,
  { report, turn }: TurnCommand,
  { isAccepted, begun, view }: TurnResult,
  countCoverage: (situation: string) => void,
): void {
  if (report !== undefined) applyReport(run, report);
  if (!isAccepted) countCoverage('turn after an unseen cancellation');
  if (isAccepted && turn !== undefined) {
    claim(turn.version >= run.advancedBy, NAME, () => `version ${turn.version} advanced run ${run.id} again`);
    run.advancedBy = turn.version;
    run.version ||= turn.version;
    if (turn.version > run.version) countCoverage('run continued by a later version');
  }
  run.seed = view?.seed ?? run.seed;
  for (const attempt of begun) {
    run.running.set(attempt.call, attempt);
    if (attempt.isUndo) continue;
    const name = nameOfCall(run.queue, run.version, attempt.call);
    const key = `${view?.seed}/${view?.restarts}/${attempt.generation}`;
    const what = `${name} of run ${run.id}`;
    const before = run.steps.get(name);
    const step = before?.key === key ? before : { key, attemptsInDoubt: 0, isDone: false, isUndone: false };
    const mayChange = before === undefined || before.isUndone || before.attemptsInDoubt === 0;
    claim(step === before || mayChange, NAME, () => `${what} began under a second key`);
    claim(!step.isUndone, NAME, () => `${what} began again under the key with which it was undone`);
    claim(!run.isCancelled, NAME, () => `${what} began after its cancellation`);
    if (before !== undefined)
      countCoverage(step === before ? 'step repeated under its key' : 'step got a new key');
    step.attemptsInDoubt++;
    step.isDone = false;
    run.steps.set(name, step);
  }
}

function applyReport(run: RunModel, { call, error, hadNoEffect }: AttemptReport): void {
  const name = nameOfCall(run.queue, run.version, call);
  const attempt = run.running.get(call);
  claim(attempt !== undefined, NAME, () => `${name} of run ${run.id} was reported without an attempt`);
  run.running.delete(call);
  const step = run.steps.get(name);
  if (error === undefined) run.writes++;
  if (step === undefined) {
    if (error === undefined) run.undoneChildren.add(name);
  } else if (attempt.isUndo) step.isUndone = error === undefined;
  else if (error === undefined) step.isDone = true;
  else if (hadNoEffect === true) step.attemptsInDoubt--;
}

function checkSteps(
  run: RunModel,
  { state, workflow }: StoredRun,
  countCoverage: (situation: string) => void,
): void {
  const { inDoubt = [], notUndone = [] } = workflow ?? {};
  for (const { kind, name, hasUndo = false } of stagesOf(run.queue, run.version).flat()) {
    if (kind !== 'step') continue;
    const { attemptsInDoubt = 0, isDone = false, isUndone = false } = run.steps.get(name) ?? {};
    const what = `${name} of the ${state} run ${run.id}`;
    if (state === 'completed') {
      claim(isDone && !isUndone && !run.isCancelled, NAME, () => `${what} has no effect, or was cancelled`);
      continue;
    }
    const remains = attemptsInDoubt > 0 && !isUndone;
    const list = isDone ? notUndone : inDoubt;
    claim(list.includes(name) === remains, NAME, () => `${what} is ${remains ? 'not' : 'wrongly'} named`);
    claim(!(remains && isDone && hasUndo), NAME, () => `${what} was not undone`);
    if (attemptsInDoubt > 0)
      countCoverage(isUndone ? 'step undone' : isDone ? 'step named as not undone' : 'step in doubt');
  }
}

/** Checks what a stopped parent has done about a child that has completed. */
function checkChild(
  child: RunModel,
  { workflow }: StoredRun,
  runs: ReadonlyMap<number, RunModel>,
  records: ReadRecords,
  countCoverage: (situation: string) => void,
): void {
  const parent = runs.get(workflow?.parent?.id ?? 0);
  const ended = parent && findRun(records, parent).run;
  if (parent === undefined || ended?.endedWallMs === undefined || ended.state === 'completed') return;
  const name = child.seed.split('/').at(-2) ?? '';
  const { inDoubt = [], notUndone = [] } = ended.workflow ?? {};
  const isKnown = [...parent.undoneChildren, ...inDoubt, ...notUndone].includes(name);
  claim(isKnown, NAME, () => `the child ${name} of the stopped run ${parent.id} is neither undone nor named`);
  countCoverage('completed child of a stopped run');
}

function checkNothingIsLeft(records: ReadRecords): void {
  const claimOpen = (queue: string, key: string, what: string): void => {
    const id = fromOrderedKey(key.slice(0, ORDERED_KEY_LENGTH));
    claim(getMessage(records, queue, id) !== undefined, NAME, () => `${what} outlives the run ${id}`);
  };
  for (const queue of WORKFLOW_QUEUES) {
    const log = `W${lengthPrefixed(queue)}`;
    for (const [key] of records.range(log, `${log}\xff`)) claimOpen(queue, key.slice(log.length), 'a record');
    const held = `E${lengthPrefixed(queue)}`;
    for (const [key] of records.range(held, `${held}\xff`))
      claimOpen(queue, key.slice(-ORDERED_KEY_LENGTH), 'an entry of the held runs');
  }
  for (const [, { kind, queue, key = '' }] of records.range<QueueTimer>('z', 'z\xff'))
    if (kind === 'deadline') claimOpen(queue, key, 'a deadline');
}
