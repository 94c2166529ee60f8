import { orderedKey } from '../../../../../lib/base/binary-string.ts';
import { withoutUndefined } from '../../../../../lib/base/without-undefined.ts';
import type { ReadRecords } from '../../../../records/records.ts';
import { sizeOf } from '../../../../records/size-of.ts';
import { resolveId } from '../custom-ids.ts';
import { QUEUE_LIST_MAX, RECEIVE_BYTES_MAX } from '../queue-limits.ts';
import { getMessage } from '../queue-records.ts';
import { findRun } from '../run-history.ts';
import type { JobAddress } from '../step-types.ts';
import { mayReopen } from './retry-run.ts';
import { getResult } from './run-results.ts';
import { identityOf, outcomeOf } from './run-view.ts';
import { type StoredCall, type StoredTurn, StoredWorkflow } from './stored-workflow.ts';
import type { RecordedTurn, SettledCall, WorkflowQuery, WorkflowQueryResult } from './workflow-types.ts';

type Run = StoredWorkflow<ReadRecords>;

export function queryWorkflow(records: ReadRecords, query: WorkflowQuery): WorkflowQueryResult {
  if (query.kind === 'outcome') return findOutcome(records, query);
  const run = StoredWorkflow.open(records, query);
  if (query.kind === 'calls') {
    const { items, next } = takePage(run === undefined ? [] : settledCalls(run, query.from));
    return { kind: 'calls', calls: items, ...(next && { next: next.call }) };
  }
  if (run === undefined) return { kind: 'turns', turns: [] };
  const { items, next } = takePage(recordedTurns(run, query));
  return { kind: 'turns', run: identityOf(run.head), turns: items, ...(next && { next: next.index }) };
}

function takePage<Item>(all: Iterable<Item>): { readonly items: readonly Item[]; readonly next?: Item } {
  const items: Item[] = [];
  let bytes = 0;
  for (const item of all) {
    if (items.length === QUEUE_LIST_MAX || bytes > RECEIVE_BYTES_MAX) return { items, next: item };
    items.push(item);
    bytes += sizeOf(item);
  }
  return { items };
}

function* recordedTurns(
  run: Run,
  { from, withSent = false }: Extract<WorkflowQuery, { kind: 'turns' }>,
): Generator<RecordedTurn> {
  for (const { index, first, count, after, value } of run.values<StoredTurn>('t', orderedKey(from))) {
    const made = Array.from({ length: count }, (_, at) => run.call(first + at) ?? []).flat();
    const turn = { index, first, calls: made.map(({ kind, name }) => ({ kind, name })) };
    const seen = after === undefined ? undefined : run.call(after);
    if (seen === undefined) yield { ...turn, ...(value && { input: value }) };
    else if (value === undefined) yield { ...turn, outcome: outcomeOf(seen) };
    else {
      const { value: sent = new Uint8Array(), ...outcome } = outcomeOf(seen);
      yield { ...turn, outcome: { ...outcome, value }, ...(withSent && { sent }) };
    }
  }
}

function* settledCalls(run: Run, from: number): Generator<SettledCall> {
  const isChildDead = ({ run: child }: StoredCall): boolean =>
    child !== undefined && getMessage(run.records, child.queue, child.id)?.state === 'failed';
  for (const call of run.calls(from)) {
    const { name, order, seenIn, hasUndo = false, undo } = call;
    if (order === undefined) continue;
    const ended = undo?.state === 'done' || undo?.state === 'failed' ? undo.state : undefined;
    const state = {
      name,
      order,
      isSeen: seenIn !== undefined,
      hasUndo,
      mayReopen: mayReopen(call, isChildDead),
    };
    yield { ...outcomeOf(call), ...state, ...(ended && { undo: ended }) };
  }
}

function findOutcome(records: ReadRecords, address: JobAddress): WorkflowQueryResult {
  const { queue } = address;
  const id = resolveId(records, address);
  if (id === undefined) return { kind: 'outcome' };
  const message = getMessage(records, queue, id);
  if (message !== undefined)
    return {
      kind: 'outcome',
      id,
      state: message.state,
      ...withoutUndefined({ reason: message.notes?.reason }),
    };
  const stored = getResult(records, { queue, id });
  if (stored !== undefined && 'reason' in stored) return { kind: 'outcome', id, ...stored };
  if (stored !== undefined) return { kind: 'outcome', id, state: 'completed', result: stored };
  const {
    state,
    result,
    steps = [],
    workflow: { isResultInParent } = {},
  } = findRun(records, { queue, id }).run ?? {};
  const reason = steps.findLast((step) => step.state === 'gave-up')?.name;
  return { kind: 'outcome', id, ...withoutUndefined({ state, result, reason, isResultInParent }) };
}
