/**
 * Undoes the changes of a window in a running cluster. One replay of the shipped log finds the items that the window
 * changed and what became of them, and a second one finds their versions before it. An item that was changed after the
 * window stays as it is, so a second run changes nothing.
 */

import type { Revision } from '../../../lib/base/flavor.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import type { ChangeBursts } from '../../../lib/text/change-bursts.ts';
import type { BackupHeader } from '../../../node/backup/backup-file.ts';
import type { ItemVersion } from '../../../node/backup/replayed-items.ts';
import type { BackupReading } from '../backup-input.ts';
import type { ClusterDescription } from '../describe-cluster.ts';
import { describeLatest, isDamage, loadBase, replaySegments, replayToPoint } from '../log/replay-to-point.ts';
import type { Reversal, UndoSubject } from './undo-subject.ts';
import { type UndoWindow, WindowChanges } from './window-changes.ts';

export interface UndoOptions {
  /** The destination of continuous backup. */
  readonly source: string;
  readonly reading: BackupReading;
  /** Paths of the modules with custom state machines. */
  readonly modules: readonly string[];
  /** The running cluster, as it is now. */
  readonly cluster: ClusterDescription;
  readonly subject: UndoSubject;
  readonly window: UndoWindow;
  /** Whether to restore only the items that are missing, each as it was when the window deleted it. */
  readonly onlyDeletions: boolean;
}

/** What an undo does with an item that the window changed. Only the first three write. */
export type UndoAction =
  | 'restore'
  | 'revert'
  | 'remove'
  | 'unchanged'
  | 'changed-since'
  | 'expired'
  | 'leased'
  | 'refused';

export interface UndoItem extends Reversal {
  readonly action: UndoAction;
  /** Why the cluster has refused the earlier version. */
  readonly reason?: string;
}

export interface UndoPlan {
  readonly items: readonly UndoItem[];
  readonly bursts: ChangeBursts;
  /** Revision of the first change that is undone; undefined if the window has none. */
  readonly firstRevision: Revision | undefined;
  /** The end of the shipped log. */
  readonly shipped: BackupHeader;
  /** Returns the cluster's current log time, in ms. */
  readonly timeMs: () => number;
}

/** The actions that write, in their order: a removal may free a unique value that a later write needs. */
export const WRITING_ACTIONS: readonly UndoAction[] = ['remove', 'revert', 'restore'];
/** Maximum number of concurrent writes, and the size of their values in bytes at which no more are added. */
const WRITES_MAX = { count: 256, bytes: 4 * 1024 * 1024 } as const;

/**
 * Decides on each item that the window changed, and writes nothing.
 *
 * @throws OperationError NOT_FOUND if the shipped log does not cover the window; and what a restore throws
 */
export async function planUndo(options: UndoOptions): Promise<UndoPlan> {
  const { source, reading, modules, cluster, subject, onlyDeletions } = options;
  const startedMs = performance.now();
  const { changes, current, shipped, shippedTimeMs } = await replayToEnd(options);
  const timeMs = (): number =>
    shippedTimeMs + Math.max(0, cluster.wallMs + performance.now() - startedMs - shipped.takenMs);
  const { firstRevision, bursts, inside, later, lostAll, written } = changes;
  if (firstRevision === undefined) return { items: [], bursts, firstRevision, shipped, timeMs };
  const target = { revision: firstRevision - 1, wallMs: Infinity };
  const { replay } = await replayToPoint(source, { target, isLatest: false, modules, cluster }, reading);
  const ids = new Set([...inside, ...subject.begin(replay.records, { hasLostAll: lostAll.inside })]);
  const wanted = [...ids].filter((id) => !onlyDeletions || current.get(id) === undefined);
  const items = wanted.map((id) => {
    const earlier = written.get(id) ?? subject.read(replay.records, id);
    const reversal = { id, current: current.get(id), earlier };
    return { ...reversal, action: decide(reversal, lostAll.later || later.has(id), timeMs()) };
  });
  return { items, bursts, firstRevision, shipped, timeMs };
}

/** Writes the earlier versions. Returns all items of the plan, with what has happened to them. */
export async function applyUndo(
  { items, timeMs }: UndoPlan,
  subject: UndoSubject,
  onWritten: (count: number) => void,
): Promise<readonly UndoItem[]> {
  const finished = items.filter(({ action }) => !WRITING_ACTIONS.includes(action));
  const reverse = async (item: UndoItem): Promise<UndoItem> => {
    const expiresMs = item.earlier?.expiresMs;
    const ttlMs = expiresMs === undefined ? undefined : Math.ceil(expiresMs - timeMs());
    if (ttlMs !== undefined && ttlMs <= 0) return { ...item, action: 'expired' };
    const outcome = await subject.reverse(item, ttlMs);
    if (outcome.kind === 'refused') return { ...item, action: 'refused', reason: outcome.reason };
    return outcome.kind === 'done' ? item : { ...item, action: 'changed-since' };
  };
  let pending = WRITING_ACTIONS.flatMap((action) => items.filter((item) => item.action === action));
  let written = 0;
  // A refused item is tried again as long as others succeed, since one of those may have held its unique value.
  for (;;) {
    const results: UndoItem[] = [];
    for (const batch of inBatches(pending)) {
      results.push(...(await Promise.all(batch.map(reverse))));
      onWritten((written += batch.length));
    }
    const refused = pending.filter((_, at) => results[at]?.action === 'refused');
    if (refused.length === 0 || refused.length === pending.length) return finished.concat(results);
    for (const result of results) if (result.action !== 'refused') finished.push(result);
    pending = refused;
  }
}

interface LogEnd {
  readonly changes: WindowChanges;
  /** The latest version of each item that was changed in or after the window. */
  readonly current: ReadonlyMap<string, ItemVersion | undefined>;
  readonly shipped: BackupHeader;
  readonly shippedTimeMs: number;
}

async function replayToEnd({
  source,
  reading,
  modules,
  cluster,
  subject,
  window,
  onlyDeletions,
}: UndoOptions): Promise<LogEnd> {
  const point = { target: { revision: Infinity, wallMs: Infinity }, isLatest: true, modules, cluster };
  const { replay, segments } = await loadBase(source, window.after, point, reading);
  const changes = new WindowChanges(subject, window, onlyDeletions ? replay.records : undefined);
  replay.observer = changes;
  const isCovered = (): boolean =>
    changes.isComplete || replay.header.revision >= Math.min(window.upTo.revision, cluster.revision);
  await replaySegments(replay, segments, reading).catch((error: unknown) => {
    if (!isDamage(error) || !isCovered()) throw error;
  });
  const shipped = replay.header;
  if (!isCovered()) {
    const advice = 'Check that `npx kvorum backup run --continuous` runs, or choose an earlier end.';
    throw new OperationError(
      'NOT_FOUND',
      `the shipped log ends before the window does. ${describeLatest(shipped)}`,
      advice,
    );
  }
  const ids = changes.lostAll.inside ? [...changes.inside, ...changes.later] : [...changes.inside];
  const current = new Map(ids.map((id) => [id, subject.read(replay.records, id)]));
  return { changes, current, shipped, shippedTimeMs: replay.timeMs };
}

function decide({ current, earlier }: Reversal, isChangedSince: boolean, timeMs: number): UndoAction {
  const isSameValue =
    current === undefined || earlier === undefined
      ? current === earlier
      : Buffer.compare(current.value, earlier.value) === 0;
  // An earlier undo has set the expiry time anew, which is not exact.
  if (isSameValue && (isChangedSince || current?.expiresMs === earlier?.expiresMs)) return 'unchanged';
  if (current?.isLeased === true || earlier?.isLeased === true) return 'leased';
  if ((earlier?.expiresMs ?? Infinity) <= timeMs) return 'expired';
  if (isChangedSince) return 'changed-since';
  if (earlier === undefined) return 'remove';
  return current === undefined ? 'restore' : 'revert';
}

function* inBatches(items: readonly UndoItem[]): Generator<readonly UndoItem[]> {
  let [batch, bytes]: [UndoItem[], number] = [[], 0];
  for (const item of items) {
    batch.push(item);
    bytes += item.earlier?.value.length ?? 0;
    if (batch.length < WRITES_MAX.count && bytes < WRITES_MAX.bytes) continue;
    yield batch;
    [batch, bytes] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}
