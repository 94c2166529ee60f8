/**
 * Finds out why a destination has more of the log than the cluster has recorded. Either a shipper crashed between
 * storing a segment and reporting it, which is harmless, or all nodes were rolled back to an earlier copy. In that
 * case, the extra entries belong to a history that the cluster has lost.
 */

import type { Entry } from '../../../core/raft/entry.ts';
import { AGE_SUFFIX } from '../../../lib/age/age-stream.ts';
import { readAgeHeader } from '../../../lib/base/age-header.ts';
import { equalBytes } from '../../../lib/base/equal-bytes.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { historyStamp } from '../../../node/backup/history-stamp.ts';
import type { BackupsClient } from '../backups-client.ts';
import type { BackupNames } from '../plan/backup-names.ts';
import type { Inventory } from '../plan/inventory.ts';
import { type BackupStorage, childPath, isAccessFailure, isDamage } from '../storage/backup-storage.ts';
import type { LogReader } from './log-reader.ts';
import type { LogSpan, SegmentFile } from './segment-names.ts';
import { SegmentReader } from './segment-reader.ts';

/** A file whose entries the cluster lacks, or that cannot be compared with the cluster's log. */
export interface Discrepancy {
  readonly kind: 'different' | 'unknown';
  readonly path: string;
}

/** One plan's destination, and the cluster to compare its files with. */
export interface Destination {
  readonly inventory: Inventory;
  readonly names: BackupNames;
  readonly backups: BackupsClient;
  readonly reader: Pick<LogReader, 'read'>;
  readonly signal: AbortSignal;
}

/**
 * Compares the segments after the recorded index with the cluster's log. Resolves to undefined if they all hold the
 * cluster's own entries, and no full backup is ahead of the log.
 */
export async function compareUnrecorded(
  recordedIndex: Index,
  destination: Destination,
): Promise<Discrepancy | undefined> {
  const { names, backups, signal } = destination;
  const inventory = destination.inventory.withSignal(signal);
  const call = { timeoutMs: Infinity, signal };
  await inventory.check(() => backups.list(call));
  const segments = (await inventory.segments(names)).filter(
    ({ files, lastIndex }) => files === names.prefix && lastIndex > recordedIndex,
  );
  const { bases } = await inventory.bases(
    (await inventory.backups(names)).filter(({ file }) => file.startsWith(names.prefix)),
  );
  // The barrier is a new entry, so a file that reaches its index must belong to another history. No segment has the
  // barrier, so it also leaves a gap that keeps a restore from joining unknown segments to those of a new range.
  const endIndex = await backups.appendBarrier(call);
  const full = bases.map(({ file, index }) => ({
    path: childPath(inventory.directory, file),
    lastIndex: index,
  }));
  const beyond = [...segments, ...full].find(({ lastIndex }) => lastIndex >= endIndex);
  let unknown: Discrepancy | undefined;
  for (const segment of segments.filter(({ lastIndex }) => lastIndex < endIndex).toReversed()) {
    const { path } = segment;
    const kind = await compareWithLog(segment, recordedIndex, destination);
    if (kind === 'different') return { kind, path };
    if (kind !== 'same') unknown = { kind: 'unknown', path };
    // Stop, because the nodes have compacted the entries of all earlier segments too. If the destination was moved,
    // none of its segments is recorded, and the loop would read the whole retained log.
    if (kind === 'compacted') break;
  }
  return beyond === undefined ? unknown : { kind: 'different', path: beyond.path };
}

/** Compares a segment's entries after an index with the cluster's log, which must have reached the segment's end. */
export async function compareWithLog(
  segment: SegmentFile,
  afterIndex: Index,
  destination: Destination,
): Promise<'different' | 'same' | 'compacted' | 'unknown'> {
  const { storage } = destination.inventory.withSignal(destination.signal);
  try {
    if (segment.path.endsWith(AGE_SUFFIX))
      return (await hasOwnStamp(segment, storage, destination)) ? 'same' : 'unknown';
    const chunks = await new SegmentReader({ storage, identities: [] }).tryRead(segment);
    if (chunks === undefined) return 'unknown';
    const entries = chunks.flatMap((chunk) => [...chunk.entries()]).filter(({ index }) => index > afterIndex);
    const [first] = entries;
    if (first === undefined) return 'same';
    const span = { afterIndex: first.index - 1, lastIndex: first.index - 1 + entries.length };
    let at = 0;
    for await (const { term, data } of readEntries(span, destination)) {
      const entry = entries[at++];
      if (entry?.term !== term || !equalBytes(entry.data, data)) return 'different';
    }
    return 'same';
  } catch (error) {
    if (error instanceof StoreError && error.code === 'REVISION_COMPACTED') return 'compacted';
    throw error;
  }
}

/**
 * Whether an encrypted segment has the stamp of the cluster's entries. Another stamp proves no rollback, since a
 * damaged header cannot be recognized without a key.
 */
async function hasOwnStamp(
  segment: SegmentFile,
  storage: BackupStorage,
  destination: Destination,
): Promise<boolean> {
  const file = await storage.readWhole(segment.path).catch((error: unknown) => {
    if (isDamage(error) || isAccessFailure(error)) return undefined;
    throw error;
  });
  const stamp = file && readAgeHeader(file)?.stamp;
  if (stamp === undefined) return false;
  const entries: Entry[] = [];
  for await (const entry of readEntries(segment, destination)) entries.push(entry);
  return stamp === historyStamp(entries);
}

/** Yields these entries of the cluster's log. */
async function* readEntries(
  { afterIndex, lastIndex }: LogSpan,
  { reader, signal }: Destination,
): AsyncGenerator<Entry> {
  for (let index = afterIndex; index < lastIndex;) {
    const entries = [...(await reader.read(index, signal)).entries()].slice(0, lastIndex - index);
    if (entries.length === 0) throw new StoreError('TOO_BUSY', `no node has applied entry ${index + 1} yet`);
    yield* entries;
    index += entries.length;
  }
}
