import type { EncodedRecord } from '../../../core/replica/snapshots/snapshot-chunk.ts';
import { assert } from '../../../lib/base/assert.ts';
import type { Index, NodeId } from '../../../lib/base/flavor.ts';
import { msgpackCodec } from '../../../lib/codec/msgpack-codec.ts';
import { deepEqual, sameBytes } from '../deep-equal.ts';
import { claim } from '../violation.ts';

/** A node's state, for comparison. */
export interface ReplicaState {
  readonly id: NodeId;
  readonly appliedIndex: Index;
  /** Records in the order of their keys. Values are as the codec encodes them. */
  readonly records: Iterable<EncodedRecord>;
}

type Encoded = EncodedRecord | undefined;

const NAME = 'replicas are equal';

/**
 * Checks that nodes with the same applied index have the same records. Returns one node of each such group.
 *
 * @throws Violation
 */
export function checkReplicasEqual<State extends ReplicaState>(states: readonly State[]): readonly State[] {
  const groups = Map.groupBy(states, (state) => state.appliedIndex);
  return Array.from(groups.values(), ([first, ...others]) => {
    assert(first !== undefined, 'a group has a state');
    compare(first, others);
    return first;
  });
}

/** Iterates over all states in lockstep, comparing each record with that of the first state. */
function compare(first: ReplicaState, others: readonly ReplicaState[]): void {
  if (others.length === 0) return;
  const walks = others.map((state) => ({ id: state.id, walk: state.records[Symbol.iterator]() }));
  for (const record of first.records) {
    for (const { id, walk } of walks) {
      const { value } = walk.next() as { readonly value: Encoded };
      claim(isSame(record, value), NAME, () => describeDifference(first, id, record, value));
    }
  }
  for (const { id, walk } of walks) {
    const { value } = walk.next() as { readonly value: Encoded };
    claim(value === undefined, NAME, () => describeDifference(first, id, undefined, value));
  }
}

/** Whether both records have the same key, value and size. Different bytes can encode the same value. */
function isSame(a: EncodedRecord, b: Encoded): boolean {
  if (b === undefined || a[0] !== b[0] || a[2] !== b[2]) return false;
  return sameBytes(a[1], b[1]) || deepEqual(msgpackCodec.decode(a[1]), msgpackCodec.decode(b[1]));
}

function describeDifference(
  { id, appliedIndex }: ReplicaState,
  other: NodeId,
  a: Encoded,
  b: Encoded,
): string {
  return `nodes ${id} and ${other} differ at applied index ${appliedIndex}: ${describeRecord(a)} and ${describeRecord(b)}`;
}

function describeRecord(record: Encoded): string {
  return record === undefined
    ? 'nothing'
    : JSON.stringify([record[0], msgpackCodec.decode(record[1]), ...record.slice(2)]);
}
