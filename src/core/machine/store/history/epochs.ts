/**
 * Epochs: intervals of log time whose events are compacted together.
 *
 * The state machine `kvorum-past` has these records:
 * - `epochs`: start (in log time) and first revision of each retained epoch, oldest first.
 * - `keep`: the retention limits set by an operator. If absent, the defaults apply.
 * - `trim`: the size to which the history is being trimmed in steps, to reclaim space.
 * - `first`: first revision at which values can be read, if the store predates cluster version 11.
 * - `floor`: revision of the last compaction with `keepEvents`. Earlier revisions cannot be read.
 * - `k/<key>`: revision at which a key was deleted, as long as the delete event is retained.
 */

import type { Revision } from '../../../../lib/base/flavor.ts';
import type { RecordTree } from '../../../records/record-tree.ts';
import type { ReadRecords } from '../../../records/records.ts';
import type { ReadSpaces } from '../../../records/spaces.ts';
import { readRootState, type RootState } from '../../framework/root-records.ts';
import { type HistoryLimits, MVCC } from './mvcc-requests.ts';

type Epoch = readonly [sinceMs: number, first: Revision];

/** The retention period is divided into this many epochs. */
const EPOCHS = 16;

/** Returns the retention limits set by an operator, or else the given defaults. */
export function readRetention(records: ReadRecords, limits: HistoryLimits): HistoryLimits {
  return records.get<HistoryLimits>('keep') ?? limits;
}

/** Starts an epoch at the next revision, unless the current epoch is still empty. */
export function beginEpoch(tree: RecordTree, state: RootState): RootState {
  const next = state.revision + 1;
  if (state.epoch === next) return state;
  const records = tree.space(MVCC);
  const epochs: readonly Epoch[] = [...readEpochs(records), [state.timeMs, next]];
  const retained = epochs.filter((_, at) => (epochs[at + 1]?.[1] ?? Infinity) > state.compactedRevision + 1);
  records.put('epochs', retained);
  return { ...state, epoch: next };
}

/**
 * Starts a new epoch if the current one is at least `ageMs / EPOCHS` old. `outdated` is the last revision of the
 * epochs that ended at least `ageMs` ago; 0 if there is none.
 */
export function ageEpochs(
  tree: RecordTree,
  state: RootState,
  { ageMs }: HistoryLimits,
): { readonly state: RootState; readonly outdated: Revision } {
  const epochs = readEpochs(tree.space(MVCC));
  const [sinceMs = 0] = epochs.at(-1) ?? [];
  const isOld = state.timeMs - sinceMs >= ageMs / EPOCHS;
  const first = epochs.findLast(([beganMs]) => beganMs <= state.timeMs - ageMs)?.[1] ?? 1;
  return { state: isOld ? beginEpoch(tree, state) : state, outdated: first - 1 };
}

/**
 * Returns the log time at which `ageEpochs` must next close the current epoch or compact the oldest one. Undefined
 * while the history has at most `revisionsMin` revisions, which are retained regardless of age.
 */
export function nextAgeMs(
  tree: RecordTree,
  { ageMs }: HistoryLimits,
  revisionsMin: number,
): number | undefined {
  const { epoch, revision, compactedRevision } = readRootState(tree);
  if (epoch === undefined || revision - compactedRevision <= revisionsMin) return undefined;
  const epochs = readEpochs(tree.space(MVCC));
  const [sinceMs = 0] = epochs.at(-1) ?? [];
  const endMs = epoch <= revision ? sinceMs + ageMs / EPOCHS : Infinity;
  const [nextEpochMs = Infinity] = epochs.find(([, first]) => first > compactedRevision + 1) ?? [];
  const nextMs = Math.ceil(Math.min(endMs, nextEpochMs + ageMs));
  return nextMs === Infinity ? undefined : nextMs;
}

/** Starts the first epoch. Watches can still get earlier events, but values at earlier revisions cannot be read. */
export function beginFirstEpoch(tree: RecordTree, state: RootState): RootState {
  if (state.revision > 0) tree.space(MVCC).put('first', state.revision);
  return beginEpoch(tree, state);
}

/** Returns the first revision at which the value of every key can be read. Without epochs, that is the current revision. */
export function firstReadableRevision(spaces: ReadSpaces): Revision {
  const { compactedRevision, epoch, revision } = readRootState(spaces);
  if (epoch === undefined) return revision;
  return Math.max(
    compactedRevision,
    spaces.space(MVCC).get<Revision>('first') ?? 0,
    importedRevision(spaces),
  );
}

/** Returns the revision up to which an import has compacted the events of keys (see `import-keys.ts`); 0 if none has. */
export function importedRevision(spaces: ReadSpaces): Revision {
  return spaces.space(MVCC).get<Revision>('imported') ?? 0;
}

/** Returns the revision of the last compaction that kept its own revision's events; 0 if there was none. */
export function readFloor(records: ReadRecords): Revision {
  return records.get<Revision>('floor') ?? 0;
}

/** Returns the log time since which all events are retained; undefined if there is no epoch. */
export function retainedSinceMs(spaces: ReadSpaces): number | undefined {
  const { compactedRevision } = readRootState(spaces);
  const epochs = readEpochs(spaces.space(MVCC));
  return (epochs.findLast(([, first]) => first <= compactedRevision + 1) ?? epochs[0])?.[0];
}

function readEpochs(records: ReadRecords): readonly Epoch[] {
  return records.get<readonly Epoch[]>('epochs') ?? [];
}
