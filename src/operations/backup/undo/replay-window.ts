import type { RecoveryPoint } from '../../../core/machine/features/backup/backup-requests.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import { formatTimestamp } from '../../../lib/text/timestamp.ts';
import type { LogReplay, RecoveryTarget } from '../../../node/backup/log-replay.ts';
import type { BackupReading } from '../backup-input.ts';
import { type ClusterLineage, generationsOf, isPast } from '../lineage/lineage.ts';
import {
  describeLatest,
  loadBase,
  type LoadedBase,
  MomentTooEarlyError,
  replaySegments,
} from '../log/replay-to-point.ts';
import { isDamage } from '../storage/backup-storage.ts';
import type { UndoSubject } from './undo-subject.ts';
import type { UndoWindow, WindowChanges } from './window-changes.ts';

export interface WindowSource {
  /** The destination of continuous backup. */
  readonly source: string;
  readonly reading: BackupReading;
  /** Paths of the modules with custom state machines. */
  readonly modules: readonly string[];
  /** The running cluster, with its current revision. */
  readonly cluster: ClusterLineage & { readonly revision: number };
  readonly subject: UndoSubject;
  readonly window: UndoWindow;
}

const AVOID_GAP =
  'Undo the parts before and after the gap separately; `npx kvorum backup list` shows the ranges.';

/**
 * Replays a window in each generation of the cluster that has a part of it. Resolves to the state at its end.
 *
 * @throws OperationError NOT_FOUND if the shipped log does not cover the window; StoreError BACKUP_CORRUPT for a gap
 */
export async function replayWindow(options: WindowSource, changes: WindowChanges): Promise<LogReplay> {
  const { source, reading, modules, cluster, window } = options;
  let replay: LogReplay | undefined;
  for (const { begin, end } of generationsOf(cluster)) {
    if (end !== undefined && !isPast(end, window.after)) continue;
    if (begin !== undefined && isPast(begin, window.upTo)) break;
    const resumed = begin !== undefined && isPast(begin, window.after) ? begin : undefined;
    const target = { ...window.upTo, revision: Math.min(window.upTo.revision, (end ?? cluster).revision) };
    const load = (start: RecoveryTarget): Promise<LoadedBase> =>
      loadBase(source, start, { target, isLatest: false, modules, cluster }, reading);
    const loaded = await (resumed === undefined
      ? load(window.after).catch(explainTooEarly)
      : loadFirst(load, resumed, options.subject));
    replay = loaded.replay;
    replay.observer = changes.observerOf(replay);
    const reached = (): RecoveryPoint => ({
      revision: loaded.replay.header.revision,
      wallMs: loaded.replay.header.takenMs,
    });
    await replaySegments(loaded, reading).catch((error: unknown) => {
      throw isDamage(error) ? gapError(error.message, reached()) : error;
    });
    if (replay.hasReachedTarget) continue;
    if (end !== undefined) throw gapError("the predecessor's last changes were not shipped", reached());
    const advice = 'Check that `npx kvorum backup run --continuous` runs, or choose an earlier end.';
    throw new OperationError(
      'NOT_FOUND',
      `the shipped log ends before the window does. ${describeLatest(replay.header)}`,
      advice,
    );
  }
  if (replay !== undefined) return replay;
  throw new OperationError(
    'NOT_FOUND',
    "the window is not in this cluster's history: it was restored from a moment of its predecessor before that window",
  );
}

/**
 * Loads a generation's oldest backup. The log between the generation's start and that backup was not shipped, so this
 * throws unless the subject is unchanged in that period.
 */
async function loadFirst(
  load: (start: RecoveryTarget) => Promise<LoadedBase>,
  resumed: RecoveryPoint,
  subject: UndoSubject,
): Promise<LoadedBase> {
  const loaded = await load({ revision: resumed.revision, wallMs: Infinity }).catch((error: unknown) => {
    if (!(error instanceof MomentTooEarlyError)) throw error;
    return load({ revision: error.earliestRevision, wallMs: Infinity });
  });
  if (loaded.replay.eventsAfter(resumed.revision, subject)?.length === 0) return loaded;
  throw gapError('the cluster was restored or recovered, and changed before its next full backup', resumed);
}

function explainTooEarly(error: unknown): never {
  if (!(error instanceof MomentTooEarlyError)) throw error;
  const message = `the window begins before this cluster's oldest backup, which has revision ${error.earliestRevision}`;
  const advice =
    'Backups under an earlier cluster number need --adopt. Those of a predecessor count only if the restore has recorded that predecessor: ' +
    'otherwise, copy the data from `npx kvorum backup drill --from-cluster`.';
  throw new OperationError('NOT_FOUND', message, advice);
}

function gapError(reason: string, { revision, wallMs }: RecoveryPoint): Error {
  const message = `the shipped log has a gap after revision ${revision}, at ${formatTimestamp(wallMs)}, before the window ends: ${reason}`;
  return new StoreError('BACKUP_CORRUPT', message, { advice: AVOID_GAP });
}
