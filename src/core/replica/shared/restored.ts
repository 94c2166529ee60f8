import type { Index } from '../../../lib/base/flavor.ts';
import { readMembers } from '../../machine/framework/root-records.ts';
import { decodeConfiguration } from '../../raft/configuration-codec.ts';
import type { Configuration } from '../../raft/configuration.ts';
import type { Entry, HardState, Position } from '../../raft/entry.ts';
import type { RaftInspection } from '../../raft/inspection.ts';
import type { DamagedLog } from '../../raft/log-gap.ts';
import type { RestoredLog } from '../../raft/raft.ts';
import type { RecordTree } from '../../records/record-tree.ts';

/** Contents of a node's disk at startup. If the disk is empty, the term and all positions are 0, and there is no vote. */
export interface Restored {
  readonly hardState: HardState;
  /** Position before the first entry of the log. */
  readonly base: Position;
  /** Entries of the log from `base.index + 1` on, without a gap. */
  readonly entries: readonly Entry[];
  /** Describes the entries that are lost after `entries`; absent if none are. */
  readonly damage?: DamagedLog;
  /** The state, as of `applied`. */
  readonly tree: RecordTree;
  /** Position of the last entry that `tree` reflects: in the log or at `base`, or before `base` if the state was lost. */
  readonly applied: Position;
  /** Log index up to which the node has purged its files; absent if it never has. */
  readonly purged?: Index | undefined;
  /** The configuration that the node was set up with. It is used until the log or the records contain one. */
  readonly configuration: Configuration;
}

/** Returns the restored data that Raft starts with. Members found in the records replace the initial configuration. */
export function restoredLog({ tree, applied, configuration, ...log }: Restored): RestoredLog {
  const members = readMembers(tree);
  const known = members === undefined ? configuration : decodeConfiguration(members);
  const configurationIndex = members === undefined ? 0 : applied.index;
  return { ...log, appliedIndex: applied.index, configuration: known, configurationIndex };
}

/** Returns the last position that the log had before the restart. The node cannot have applied any later entry. */
export function lastRestored({ base, entries, damage }: Restored): Position {
  const { index, term } = damage?.anchor ?? entries.at(-1) ?? base;
  return { index, term };
}

/** Gives access to the restored entries by their index, up to the first damaged one. */
export function inspectEntries({ base, entries }: Restored): Pick<RaftInspection, 'lastIndex' | 'entryAt'> {
  return { lastIndex: base.index + entries.length, entryAt: (index) => entries[index - base.index - 1] };
}
