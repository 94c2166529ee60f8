/** The records that the root state machine stores in its own space: its state, the cluster version, and the members. */

import type { Index, NodeId, Revision } from '../../../lib/base/flavor.ts';
import { FIRST_VERSION } from '../../../lib/base/version.ts';
import type { Draft } from '../../records/draft.ts';
import { RecordSpace } from '../../records/record-space.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { ReadSpaces } from '../../records/spaces.ts';
import { SINCE } from './since.ts';

/** The store's position in the log and in its history. It changes with every command. */
export interface RootState {
  /** Log index of the last applied command. */
  readonly index: Index;
  /** Log time of the last command, ms. */
  readonly timeMs: number;
  /** Store revision: the number of commands and expirations that have made a change visible to watchers. */
  readonly revision: Revision;
  /** Events up to this revision have been compacted. */
  readonly compactedRevision: Revision;
  /** Size of the retained events in bytes. */
  readonly historyBytes: number;
  /** First revision of the current epoch (see `history/epochs.ts`). Absent before cluster version 11. */
  readonly epoch?: Revision;
}

const SPACE = 'root';
const STATE = 'state';
const VERSION = 'version';
const MEMBERS = 'members';
const MACHINES = 'machines';
const STATE_LIMIT = 'state-limit';
const NUMBER = 'number';
const ID_OFFSET = 'id-offset';

/** Keys of the records that backup code also needs. */
export const STATE_KEY: string = `${SPACE}/${STATE}`;
export const VERSION_KEY: string = `${SPACE}/${VERSION}`;
export const MEMBERS_KEY: string = `${SPACE}/${MEMBERS}`;

const EMPTY: RootState = { index: 0, timeMs: 0, revision: 0, compactedRevision: 0, historyBytes: 0 };

/** Reads the root state, including a buffered write (draft), which it does not flush. An empty store has all zeros. */
export function readRootState(spaces: ReadSpaces): RootState {
  const records = spaces.space(SPACE);
  if (records instanceof RecordSpace && records.draft instanceof RootDraft) return records.draft.state;
  return records.get<RootState>(STATE) ?? EMPTY;
}

/**
 * Updates the root state. Since it changes with every command, the write is buffered (as a `Draft`) until the
 * record space is next read.
 */
export function writeRootState(tree: RecordTree, state: RootState): void {
  const records = tree.space(SPACE);
  if (records.draft instanceof RootDraft) records.draft.state = state;
  else records.postpone(new RootDraft(records, state));
}

class RootDraft implements Draft {
  state: RootState;
  readonly #records: RecordSpace;

  constructor(records: RecordSpace, state: RootState) {
    this.#records = records;
    this.state = state;
  }

  settle(): void {
    this.#records.put(STATE, this.state);
  }
}

/** The records that are read for every request and entry. They are cached in `RecordSpace.derived`. */
interface ActiveFeatures {
  readonly version: number;
  readonly machines: readonly string[];
}

/** Does not flush the buffered root state, which would clear the cache. */
function readActiveFeatures(tree: RecordTree): ActiveFeatures {
  const records = tree.space(SPACE);
  records.derived ??= {
    version: records.settled.get<number>(VERSION) ?? FIRST_VERSION,
    machines: records.settled.get<readonly string[]>(MACHINES) ?? [],
  } satisfies ActiveFeatures;
  return records.derived as ActiveFeatures;
}

/**
 * Returns the active cluster version. The version is stored as a record, so it is persisted, compared between nodes
 * and included in snapshots.
 */
export function readVersion(tree: RecordTree): number {
  return readActiveFeatures(tree).version;
}

export function writeVersion(tree: RecordTree, version: number): void {
  tree.space(SPACE).put(VERSION, version);
  followVersion(tree);
}

/** Makes the tree read its records as the cluster version requires. */
export function followVersion(tree: RecordTree): void {
  tree.dropsByteOrderMarks = readVersion(tree) < SINCE.exactTexts;
}

export function writeClusterNumber(tree: RecordTree, number: number): void {
  tree.space(SPACE).put(NUMBER, number);
}

/** Returns the number (1 to 2^32 - 1) that distinguishes clusters of the same name. Undefined before cluster version 12. */
export function readClusterNumber(spaces: ReadSpaces): number | undefined {
  return spaces.space(SPACE).get<number>(NUMBER);
}

/** Returns what is added to a log index to form an ID. It is 0 until a restore or recovery skips IDs. */
export function readIdOffset(spaces: ReadSpaces): number {
  const records = spaces.space(SPACE);
  // Reads the settled records, because a normal read would flush the buffered root state in the middle of a command.
  return (records instanceof RecordSpace ? records.settled : records).get<number>(ID_OFFSET) ?? 0;
}

export function writeIdOffset(tree: RecordTree, offset: number): void {
  tree.space(SPACE).put(ID_OFFSET, offset);
}

/** Returns the sorted names of the enabled custom state machines. Once enabled, a machine stays enabled. */
export function readEnabledMachines(tree: RecordTree): readonly string[] {
  return readActiveFeatures(tree).machines;
}

/** Adds these state machines to the enabled set. */
export function enableMachines(tree: RecordTree, names: readonly string[]): void {
  const enabled = readEnabledMachines(tree);
  const added = names.filter((name) => !enabled.includes(name));
  if (added.length > 0) tree.space(SPACE).put(MACHINES, [...enabled, ...added].sort());
}

/** Size limit for the records of all state machines. */
export interface StateLimitRecord {
  /** The limit in bytes. */
  readonly bytes: number;
  /** Number of bytes that fit in the memory of the smallest member. `bytes` is higher if the store already held more. */
  readonly fits: number;
  /** The member with the least memory. */
  readonly member: NodeId;
  /** From cluster version 15: the same for the voters alone. `bytes` is never higher than their `fits`. */
  readonly voters?: Pick<StateLimitRecord, 'fits' | 'member'>;
  /** From cluster version 15, if all voters have values on disk: their lowest limit for those, which `bytes` then excludes. */
  readonly diskBytes?: number;
}

/** Returns the state size limit; undefined if the log has not set one yet. */
export function readStateLimit(tree: RecordTree): StateLimitRecord | undefined {
  return tree.space(SPACE).settled.get(STATE_LIMIT);
}

export function writeStateLimit(tree: RecordTree, limit: StateLimitRecord): void {
  tree.space(SPACE).put(STATE_LIMIT, limit);
}

/**
 * Returns the cluster members as of the last membership entry in the log; undefined before the first such entry. They are a
 * record, so they are persisted, compared between nodes and included in snapshots. State machines do not read them.
 */
export function readMembers(spaces: ReadSpaces): Uint8Array | undefined {
  return spaces.space(SPACE).get<Uint8Array>(MEMBERS);
}

/** Stores the members from a membership entry. */
export function writeMembers(tree: RecordTree, members: Uint8Array): void {
  tree.space(SPACE).put(MEMBERS, members);
}
