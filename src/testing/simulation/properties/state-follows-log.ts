import type { RaftInspection } from '../../../core/raft/inspection.ts';
import type { RecordChange } from '../../../core/records/records.ts';
import type { StateWrite } from '../../../core/replica/shared/output.ts';
import type { Index, NodeId } from '../../../lib/base/flavor.ts';
import { Slab } from '../../../lib/base/slab.ts';
import { msgpackCodec } from '../../../lib/codec/msgpack-codec.ts';
import { deepEqual, holdsBytes } from '../deep-equal.ts';
import { claim } from '../violation.ts';
import type { Property, TurnView } from './property.ts';

/** The change that a log entry made to one record. */
export interface Changed {
  readonly key: string;
  /** Value before the entry. Undefined if there was no record. */
  readonly before: unknown;
  /** Value after the entry. Undefined if there is no record any more. */
  readonly after: unknown;
  /** Cached encoding of `after`, set by the first comparison. Later comparisons with equal bytes need no decoding. */
  encoded?: Uint8Array;
}

interface NetChange {
  readonly before: unknown;
  readonly last: Changed;
}

/** The changes that the committed log makes, entry by entry. */
export interface CommittedChanges {
  /** Applies the entries that were committed since the last call. */
  catchUp(): void;
  changesOf(index: Index): readonly Changed[];
}

/**
 * Each batch that a node stores contains exactly the changes of the log entries applied since its previous batch, each
 * applied once. The expected changes are derived from the committed log alone.
 */
export class StateFollowsLog implements Property {
  readonly name = 'state follows the log';
  readonly #committed: CommittedChanges;
  readonly #storedIndex = new Map<NodeId, Index>();
  readonly #copies = new Slab();

  constructor(meaning: CommittedChanges) {
    this.#committed = meaning;
  }

  afterTurn({ id, output }: TurnView): void {
    this.#committed.catchUp();
    if (output.replaceState !== undefined) this.#storedIndex.set(id, output.replaceState.applied.index);
    if (output.state !== undefined) this.#compare(id, output.state);
  }

  restarted(id: NodeId, raft: RaftInspection): void {
    this.#storedIndex.set(id, raft.appliedIndex);
  }

  #compare(id: NodeId, { changes, applied }: StateWrite): void {
    const from = this.#storedIndex.get(id) ?? 0;
    const to = applied.index;
    claim(to > from, this.name, () => `node ${id} stored up to ${to} after ${from}`);
    this.#storedIndex.set(id, to);
    const due = this.#changesBetween(from, to);
    const where = (key: string): string =>
      `node ${id}, entries ${from + 1} to ${to}, record ${JSON.stringify(key)}`;
    for (const change of changes) {
      const { key, stamp, stampBefore } = change;
      const expected = due.get(key);
      // Skips a record that was rewritten without a change. `StateDisk` checks that its value is the same.
      if (expected === undefined && stamp === stampBefore && stamp !== 0) continue;
      claim(expected !== undefined, this.name, () => `${where(key)}: no entry changes it`);
      const { after } = expected.last;
      claim(
        this.#matches(expected.last, change),
        this.name,
        () => `${where(key)}: it is ${JSON.stringify(change.value)} instead of ${JSON.stringify(after)}`,
      );
      due.delete(key);
    }
    // A change may be missing from the batch only if later entries restored the record's original value.
    for (const [key, { before, last }] of due) {
      claim(deepEqual(before, last.after), this.name, () => `${where(key)}: its change is missing`);
    }
  }

  #matches(expected: Changed, change: RecordChange): boolean {
    if (change.stamp === 0) return expected.after === undefined && change.value === undefined;
    const range = change.encoded(msgpackCodec);
    if (expected.encoded !== undefined && holdsBytes(range, expected.encoded)) return true;
    if (!deepEqual(expected.after, change.value)) return false;
    expected.encoded = this.#copies.copy(range.bytes.subarray(range.from, range.to));
    return true;
  }

  #changesBetween(from: Index, to: Index): Map<string, NetChange> {
    const due = new Map<string, NetChange>();
    for (let index = from + 1; index <= to; index++) {
      for (const last of this.#committed.changesOf(index)) {
        const earlier = due.get(last.key);
        due.set(last.key, { before: earlier === undefined ? last.before : earlier.before, last });
      }
    }
    return due;
  }
}
