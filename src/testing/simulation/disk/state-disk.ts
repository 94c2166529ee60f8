import type { Position } from '../../../core/raft/entry.ts';
import { Placements, type ColdLocation } from '../../../core/records/cold-values.ts';
import type { Packing } from '../../../core/records/record-packer.ts';
import { RecordTree } from '../../../core/records/record-tree.ts';
import type { HeldChanges, RecordChange } from '../../../core/records/records.ts';
import type { StageStep, StateReplacement, StateWrite } from '../../../core/replica/shared/output.ts';
import { assert } from '../../../lib/base/assert.ts';
import type { ByteRange } from '../../../lib/base/byte-range.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { LARGE_BYTES_MIN } from '../../../lib/base/large-bytes.ts';
import type { Random } from '../../../lib/base/random.ts';
import { Slab } from '../../../lib/base/slab.ts';
import { msgpackCodec } from '../../../lib/codec/msgpack-codec.ts';
import { deepEqual, holdsBytes } from '../deep-equal.ts';
import type { Coverage } from '../reports/coverage.ts';
import { claim } from '../violation.ts';
import type { SimulatedValues } from './simulated-values.ts';

const NAME = 'a record takes the place of what is stored';
const PURGE = 'a purge writes exactly the stored records';
const AGE = 'an age is over when all that is needed of it was stored again';

interface Stored {
  /** The value as the codec encoded it. */
  readonly encoded: Uint8Array;
  readonly bytes: number;
  readonly stamp: number;
  /** Sequence number of the disk operation (a batch write or a state replacement) that last stored the record. */
  readonly step: number;
}

/** A new state that replaces the entire stored state. `done` is true once the new state is durable. */
interface Replacing {
  readonly records: ReadonlyMap<string, Stored>;
  readonly applied: Position;
  readonly extents: number[];
  done: boolean;
}

type DiskStep =
  | { readonly kind: 'write'; readonly write: StateWrite }
  | { readonly kind: 'replace'; readonly by: Replacing }
  | { readonly kind: 'purge'; readonly records: HeldChanges };

/** Models the stored state as a sequence of batches. A crash can lose any number of the latest unsynced batches. */
export class StateDisk {
  /** Log index of the last complete purge. */
  purged: Index = 0;
  #records = new Map<string, Stored>();
  #synced: Position = { index: 0, term: 0 };
  #steps: DiskStep[] = [];
  /** Encoded records of a new state that is being staged alongside the stored state. A crash discards them. */
  #stage = new Map<string, Stored>();
  /** Number of disk operations made durable so far. A sync uses this count to identify the operations that it covers. */
  #foldedSteps = 0;
  /** Number of the first disk operation of each storage generation ("age"), oldest first; see `StorageAges`. */
  #ages: readonly number[] = [0];
  readonly #copies = new Slab();
  /** Set while the node runs with values on disk. */
  values: SimulatedValues | undefined;
  /** The extents of the cold values in each age, and in the staged state. */
  #extents: number[][] = [[]];
  #stagedExtents: number[] = [];

  /**
   * Log position of the stored state, including unsynced batches, which survive a restart but may be lost in a power
   * failure.
   */
  get applied(): Position {
    const last = this.#steps.findLast((step) => step.kind !== 'purge');
    if (last === undefined) return this.#synced;
    return last.kind === 'write' ? last.write.applied : last.by.applied;
  }

  /** Log index up to which the state survives any crash. */
  get syncedIndex(): Index {
    return this.#synced.index;
  }

  write(write: StateWrite): void {
    this.#steps.push({ kind: 'write', write });
  }

  /** Call the returned function when the step is written. */
  stage(step: StageStep): () => void {
    if (step.kind === 'discard') {
      this.#stage.clear();
      this.values?.delete(this.#stagedExtents.splice(0));
      return () => undefined;
    }
    const offloads: (() => void)[] = [];
    for (const { key, encoded, bytes, stamp, stampBefore, tree } of step.changes) {
      const found = this.#stage.get(key)?.stamp ?? 0;
      claim(found === stampBefore, NAME, () => `${key} has the stamp ${found} instead of ${stampBefore}`);
      if (encoded === undefined) this.#stage.delete(key);
      else this.#stage.set(key, { encoded, bytes, stamp, step: 0 });
      const source = this.values;
      const location = encoded && this.#storeValue(key, encoded, this.#stagedExtents);
      if (source && location) offloads.push(() => tree?.offloadLoaded(key, stamp, { location, source }));
    }
    return () => offloads.forEach((offload) => offload());
  }

  /** Replaces the whole state by the staged one. Call the returned function when the new state is durable. */
  replace({ applied }: StateReplacement): () => void {
    const records = this.#stage;
    this.#stage = new Map();
    const by: Replacing = { records, applied, extents: this.#stagedExtents.splice(0), done: false };
    this.#steps.push({ kind: 'replace', by });
    return () => {
      by.done = true;
      const at = this.#steps.findIndex((step) => step.kind === 'replace' && step.by === by);
      if (at >= 0) this.#fold(at + 1);
    };
  }

  /** Rewrites the state from these records. Call the returned function when the new database is durable. */
  purge(records: HeldChanges, index: Index): () => void {
    this.#steps.push({ kind: 'purge', records });
    const upTo = this.startSync();
    return () => {
      this.synced(upTo);
      this.purged = index;
    };
  }

  /** Starts a sync. Pass the returned number to `synced` when it completes. */
  startSync(): number {
    return this.#foldedSteps + this.#steps.length;
  }

  /** Makes durable everything that was stored when the sync started. Returns the log index of that state. */
  synced(upTo: number): Index {
    this.#fold(Math.max(0, upTo - this.#foldedSteps));
    return this.#synced.index;
  }

  crash(random: Random, keepsAll: boolean, coverage: Coverage): void {
    let surviving = keepsAll ? this.#steps.length : random.integer(0, this.#steps.length);
    const unfinished = this.#steps.findIndex((step) => step.kind === 'replace' && !step.by.done);
    if (unfinished >= 0) {
      // A replacement is atomic: the disk holds either the entire old state or the entire new state. Later writes are
      // lost, because they were waiting for the replacement.
      surviving = random.chance(0.5) ? Math.min(surviving, unfinished) : unfinished + 1;
      coverage.count('crash while a snapshot was stored');
    }
    if (surviving < this.#steps.length) coverage.count('state batch lost in a crash');
    if (this.#stage.size > 0) coverage.count('crash while a snapshot was staged');
    this.#fold(surviving);
    this.#steps = [];
    this.#stage.clear();
    this.#stagedExtents = [];
  }

  /** Removes the stored state, as a node does when it finds the state corrupted. */
  lose(): void {
    assert(this.#steps.length === 0, 'a state is lost between crash and restart');
    this.#records = new Map();
    this.#synced = { index: 0, term: 0 };
  }

  /** Reads the entire stored state. The records go through the codec, as they do from a real disk. */
  read(packing: Packing): RecordTree {
    assert(this.#steps.length === 0, 'a state is read after a crash');
    const tree = RecordTree.untracked(packing);
    tree.expectAges(this.#ages.length);
    this.#extents = this.#ages.map(() => []);
    for (const [key, { encoded, bytes, stamp, step }] of this.#records) {
      const age = this.#ages.findLastIndex((first) => first <= step);
      tree.loads(age, bytes < LARGE_BYTES_MIN ? encoded.length : 0);
      tree.load(key, encoded, bytes, stamp);
      const source = this.values;
      const location = this.#storeValue(key, encoded, this.#extents[age]);
      if (source && location) tree.offloadLoaded(key, stamp, { location, source });
    }
    return tree;
  }

  /** Stores a value that may be cold, and adds its extent to a list: by default, that of the newest age. */
  #storeValue(key: string, encoded: Uint8Array, extents = this.#extents.at(-1)): ColdLocation | undefined {
    const location = this.values?.store(key, encoded);
    if (location !== undefined) extents?.push(location.extent);
    return location;
  }

  #placed(placements: Placements, change: RecordChange, encoded: Uint8Array): void {
    const location = this.#storeValue(change.key, encoded);
    if (location !== undefined) change.placed?.(placements, location);
  }

  #fold(steps: number): void {
    for (const step of this.#steps.splice(0, steps)) {
      this.#foldedSteps++;
      if (step.kind === 'purge') {
        this.#rewrite(step.records);
        continue;
      }
      if (step.kind === 'replace') {
        this.#ages = [this.#foldedSteps];
        this.values?.delete(this.#extents.flat());
        this.#extents = [step.by.extents];
        this.#records = new Map(
          Array.from(step.by.records, ([key, record]) => [key, { ...record, step: this.#foldedSteps }]),
        );
        this.#synced = step.by.applied;
        continue;
      }
      if (step.write.changes.endsAge === true) this.#retireAge();
      if (step.write.changes.beginsAge === true) {
        this.#ages = [...this.#ages, this.#foldedSteps];
        this.#extents.push([]);
      }
      const placements = new Placements();
      for (const change of step.write.changes) {
        const { key, bytes, stamp, stampBefore } = change;
        const before = this.#records.get(key);
        const found = before?.stamp ?? 0;
        claim(found === stampBefore, NAME, () => `${key} has the stamp ${found} instead of ${stampBefore}`);
        if (stamp === 0) {
          this.#records.delete(key);
          continue;
        }
        const range = change.encoded(msgpackCodec);
        const isRewrite = before !== undefined && stamp === stampBefore;
        if (isRewrite) claim(isSame(before.encoded, range), AGE, () => `${key} is not what was stored`);
        const encoded = isRewrite
          ? before.encoded
          : this.#copies.copy(range.bytes.subarray(range.from, range.to));
        this.#records.set(key, { encoded, bytes, stamp, step: this.#foldedSteps });
        this.#placed(placements, change, encoded);
      }
      if (this.values !== undefined) placements.apply(this.values);
      step.write.changes.close();
      this.#synced = step.write.applied;
    }
  }

  /** Checks that the new database of a purge loses and changes nothing. Its records are all in the newest age. */
  #rewrite(records: HeldChanges): void {
    const { size } = this.#records;
    claim(records.length === size, PURGE, () => `it writes ${records.length} records instead of ${size}`);
    const placements = new Placements();
    const earlier = this.#extents.flat();
    this.#extents = this.#ages.map(() => []);
    for (const record of records) {
      const stored = this.#records.get(record.key);
      const isKept = stored?.stamp === record.stamp && isSame(stored.encoded, record.encoded(msgpackCodec));
      claim(isKept, PURGE, () => `${record.key} is not what was stored`);
      if (stored === undefined) continue;
      this.#records.set(record.key, { ...stored, step: this.#foldedSteps });
      this.#placed(placements, record, stored.encoded);
    }
    if (this.values !== undefined) placements.apply(this.values);
    this.values?.delete(earlier);
    records.close();
  }

  /**
   * Drops the oldest storage generation ("age"). Checks that all its live records were rewritten, because a real disk
   * would now delete its blocks.
   */
  #retireAge(): void {
    this.#ages = this.#ages.slice(1);
    const extents = this.#extents.shift() ?? [];
    this.values?.delete(extents);
    const first = this.#ages[0] ?? Infinity;
    for (const [key, { step }] of this.#records) {
      claim(step >= first, AGE, () => `${key} was stored with step ${step}, before step ${first}`);
    }
  }
}

/** Whether the bytes encode the same value. Different encodings can represent the same value. */
function isSame(before: Uint8Array, range: ByteRange): boolean {
  if (holdsBytes(range, before)) return true;
  const now = range.bytes.subarray(range.from, range.to);
  return deepEqual(msgpackCodec.decode(before), msgpackCodec.decode(now));
}
