import type { Index, Revision } from '../../../lib/base/flavor.ts';
import { readRootState } from '../../machine/framework/root-records.ts';
import type { Position } from '../../raft/entry.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { ReplicaConfig } from '../shared/config.ts';
import type { StateWrite } from '../shared/output.ts';

type StateWriteLimits = Pick<
  ReplicaConfig,
  'stateWriteTicks' | 'stateWriteEntriesMax' | 'stateWriteChangesMax' | 'stateWriteBytesMax'
>;

/**
 * Decides when state changes are written to storage. Writing can wait, because replaying the log restores the changes.
 * Batching reduces disk writes: a record that changed many times is written once, and a cached reply that its client
 * has acknowledged in the meantime is never written.
 */
export class StateWrites {
  readonly #config: StateWriteLimits;
  #ticks = 0;
  /** The last entry whose changes are stored or being written. */
  #written: Position;
  /** The revision at the last write, or at the first check after a start. It counts the writes of batches. */
  #revision: Revision | undefined;

  constructor(config: StateWriteLimits, stored: Position) {
    this.#config = config;
    this.#written = stored;
  }

  tick(): void {
    this.#ticks++;
  }

  /** Returns all changes if it is time to write them, or if `now` is true. */
  take(tree: RecordTree, applied: Position, now: boolean): StateWrite | undefined {
    // Nothing was applied since the last write. While a node waits for a snapshot, its applied index is even below the
    // stored one.
    if (applied.index <= this.#written.index) return undefined;
    if (!now && !this.#isDue(tree, applied)) return undefined;
    this.#ticks = 0;
    this.#revision = readRootState(tree).revision;
    this.#written = applied;
    return { changes: tree.takeForStorage(applied.index), applied };
  }

  #isDue(tree: RecordTree, applied: Position): boolean {
    const limits = this.#config;
    const { revision } = readRootState(tree);
    this.#revision ??= revision;
    return (
      this.#ticks >= limits.stateWriteTicks ||
      applied.index - this.#written.index >= limits.stateWriteEntriesMax ||
      revision - this.#revision >= limits.stateWriteEntriesMax ||
      tree.changes >= limits.stateWriteChangesMax ||
      tree.changedBytes >= limits.stateWriteBytesMax
    );
  }

  /** All changes up to this index are stored or being written. */
  get writtenIndex(): Index {
    return this.#written.index;
  }

  /** Records that a snapshot replaces everything that was stored. */
  replaced(applied: Position): void {
    this.#revision = undefined;
    this.#written = applied;
  }
}
