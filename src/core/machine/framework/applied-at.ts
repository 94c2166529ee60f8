import type { Index, Revision, Term } from '../../../lib/base/flavor.ts';
import type { RecordSpace } from '../../records/record-space.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { ValueLimits } from '../../records/size-of.ts';
import type { LoggedCommand } from './command.ts';
import type { At, VersionedAt } from './machine.ts';
import { readIdOffset, readVersion, type RootState } from './root-records.ts';

/**
 * The log position and time of one command, as a state machine sees them. The cluster version is read lazily, to
 * keep it cheap to create an instance for every command.
 */
export class AppliedAt implements VersionedAt {
  readonly index: Index;
  readonly term: Term;
  readonly timeMs: number;
  readonly wallMs: number;
  readonly revision: Revision;
  readonly #tree: RecordTree;
  readonly #epoch: Revision | undefined;
  readonly #compacted: Revision;
  #growth: Map<string, Growth> | undefined;
  #work = 0;
  #uniqueIndexes: Map<string, readonly string[]> | undefined;

  constructor(
    tree: RecordTree,
    state: RootState,
    { timeMs, wallMs }: Pick<LoggedCommand, 'timeMs' | 'wallMs'>,
    position: { readonly index: Index; readonly term: Term },
  ) {
    this.index = position.index;
    this.term = position.term;
    this.timeMs = timeMs;
    this.wallMs = wallMs;
    this.revision = state.revision + 1;
    this.#tree = tree;
    this.#epoch = state.epoch;
    this.#compacted = state.compactedRevision;
  }

  get clusterVersion(): number {
    return readVersion(this.#tree);
  }

  /** The version of a state machine that declares none. Other machines get their `at` from `activeMachine`. */
  get version(): number {
    return 0;
  }

  /** Returns the ID for what the command creates. Unlike the log index, it is not issued again after a restore. */
  static id(at: At): number {
    return at.index + readIdOffset((at as AppliedAt).#tree);
  }

  /**
   * Returns the records of another state machine. Only built-in machines may call this: custom machines are isolated
   * from each other, and their limits apply to their own records.
   */
  static space(at: At, name: string): RecordSpace {
    return (at as AppliedAt).#tree.space(name);
  }

  /** Runs one step of a transaction under the record limits of that step's state machine. */
  static within<T>(at: At, limits: ValueLimits | undefined, step: () => T): T {
    const tree = (at as AppliedAt).#tree;
    tree.limit(limits);
    const result = step();
    tree.limit(undefined);
    return result;
  }

  /** Returns how the command has changed quota usage, by key prefix; undefined if it has changed none. */
  static growth(at: At): ReadonlyMap<string, Growth> | undefined {
    return (at as AppliedAt).#growth;
  }

  /** Returns the command's quota usage changes by key prefix, for updating. Unlike `growth`, creates the map if needed. */
  static growing(at: At): Map<string, Growth> {
    return ((at as AppliedAt).#growth ??= new Map());
  }

  /** Adds to the work of the command, which all operations of a transaction share. Returns the total. */
  static addWork(at: At, work: number): number {
    (at as AppliedAt).#tree.work += work;
    return ((at as AppliedAt).#work += work);
  }

  /**
   * Returns the names of the unique indexes that the command has declared so far, by collection, for updating. In a
   * transaction, only the first write of a collection carries its definition.
   */
  static uniqueIndexes(at: At): Map<string, readonly string[]> {
    return ((at as AppliedAt).#uniqueIndexes ??= new Map());
  }

  /** Returns the last compacted revision. */
  static compactedRevision(at: At): Revision {
    return (at as AppliedAt).#compacted;
  }

  /** Returns the first revision of the current epoch (see `history/epochs.ts`); undefined before the first epoch. */
  static epoch(at: At): Revision | undefined {
    return #epoch in at ? at.#epoch : undefined;
  }
}

/** Change in the usage of a quota's prefix caused by one command. */
export interface Growth {
  keys: number;
  bytes: number;
}
