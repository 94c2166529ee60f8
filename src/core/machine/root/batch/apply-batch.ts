import type { RecordSpace } from '../../../records/record-space.ts';
import type { RecordTree } from '../../../records/record-tree.ts';
import { sizeOf } from '../../../records/size-of.ts';
import type { At } from '../../framework/machine.ts';
import type { RootState } from '../../framework/root-records.ts';
import type { EventHistoryLimits } from '../../store/history/history.ts';
import { KV, type KvResult } from '../../store/keys/kv-types.ts';
import type { MachineStep } from '../run-machine.ts';
import {
  type Batch,
  BatchReader,
  type BatchWrite,
  keyHashesOf,
  type WriteOutcome,
} from './batch-requests.ts';
import { PlainPuts } from './plain-put.ts';

/** From this many writes, prefetching pays off even in a small store: other work has evicted its records from the cache. */
const PREFETCH_WRITES_MIN = 16;

/**
 * Applies the writes of a batch in order. A write that is refused does not affect the others.
 *
 * @param applyWrite - authorizes, applies and reports one write, like a command that was sent alone. It gets `plain`
 *   only for a put without options.
 */
export function applyBatch(
  tree: RecordTree,
  before: RootState,
  batch: Batch,
  at: At,
  history: EventHistoryLimits,
  applyWrite: (state: RootState, write: BatchWrite, plain: PlainPuts | undefined) => MachineStep,
): MachineStep {
  prefetchBatch(tree.space(KV), batch);
  const plain = new PlainPuts(tree, at, history);
  const result: (number | WriteOutcome)[] = [];
  let state = before;
  for (const reader = new BatchReader(batch); reader.next();) {
    const { item } = reader;
    if (item.kind === 'refused') {
      result.push(item);
      continue;
    }
    const step = applyWrite(state, item, reader.isPacked ? plain : undefined);
    state = step.state;
    addOutcome(result, step);
  }
  const outcome = { kind: 'applied', result, revision: state.revision, index: at.index } as const;
  return { state, outcome, added: undefined, resultBytes: sizeOf(result) };
}

/** Prefetches the records of a batch's packed puts, so that their CPU cache misses overlap. */
function prefetchBatch(records: RecordSpace, batch: Batch): void {
  if (batch.count < PREFETCH_WRITES_MIN && !records.isFarApart) return;
  records.table.lookAhead(keyHashesOf(batch));
}

function addOutcome(outcomes: (number | WriteOutcome)[], { outcome }: MachineStep): void {
  if (outcome.kind === 'refused') return void outcomes.push(outcome);
  const result = outcome.result as KvResult;
  if (result.kind === 'put') outcomes.push(result.revision, result.createRevision, result.version);
  else outcomes.push({ kind: 'applied', result, revision: outcome.revision });
}
