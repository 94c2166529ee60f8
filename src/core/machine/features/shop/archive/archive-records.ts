/**
 * Records of archive files. None of them is per order:
 * - `a` stores the summary of all files.
 * - `a/<sequence>` stores one of the last `ARCHIVE_FILES_MAX` files.
 * - `ai/<file id>` stores the sequence number of such a file.
 */

import { present } from '../../../../../lib/base/assert.ts';
import { orderedKey } from '../../../../../lib/base/binary-string.ts';
import type { ReadRecords, Records } from '../../../../records/records.ts';
import { ARCHIVE_FILES_MAX } from '../shop-limits.ts';
import { isInRange } from './archive-requests.ts';
import type { ArchivedRange, ArchiveFile, ArchiveFilter, ArchiveTotals } from './archive-types.ts';

interface ArchiveSummary {
  readonly totals: ArchiveTotals;
  /** Range of all archived orders. Absent if there are none. */
  readonly orderIds?: ArchivedRange;
  /** Highest order id in the files that are no longer listed; 0 if all are listed. */
  readonly unlistedOrderId: number;
}

const SUMMARY_KEY = 'a';
const NOTHING_ARCHIVED: ArchiveSummary = { totals: { files: 0, orders: 0, unlisted: 0 }, unlistedOrderId: 0 };

export function readArchiveSummary(records: ReadRecords): ArchiveSummary {
  return records.get<ArchiveSummary>(SUMMARY_KEY) ?? NOTHING_ARCHIVED;
}

/** Finds a listed file by the id that its writer chose. */
export function findArchiveFile(records: ReadRecords, fileId: string): ArchiveFile | undefined {
  const sequence = records.get<number>(idKey(fileId));
  return sequence === undefined ? undefined : records.get(fileKey(sequence));
}

/** Yields the matching files with sequence numbers above `after`, and undefined for each skipped file. */
export function* archiveFilesAfter(
  records: ReadRecords,
  after: number,
  { orderId, userId }: ArchiveFilter,
): Generator<ArchiveFile | undefined> {
  for (const [, file] of records.range<ArchiveFile>(fileKey(after + 1), 'a0')) {
    const hasOrder = orderId === undefined || isInRange(file.orderIds, orderId);
    const hasUser = userId === undefined || isInRange(file.userIds, userId);
    yield hasOrder && hasUser ? file : undefined;
  }
}

/** Records a file under the next sequence number. A full list drops its oldest file. */
export function addArchiveFile(records: Records, added: Omit<ArchiveFile, 'sequence'>): ArchiveFile {
  const { totals, orderIds = added.orderIds, unlistedOrderId } = readArchiveSummary(records);
  const file: ArchiveFile = { sequence: totals.files + 1, ...added };
  records.put(fileKey(file.sequence), file);
  records.put(idKey(file.fileId), file.sequence);
  const unlisted = Math.max(0, file.sequence - ARCHIVE_FILES_MAX);
  const dropped = unlisted === 0 ? undefined : removeFile(records, unlisted);
  records.put(SUMMARY_KEY, {
    totals: { files: file.sequence, orders: totals.orders + file.count, unlisted },
    orderIds: rangeOf([orderIds.first, orderIds.last, file.orderIds.first, file.orderIds.last]),
    unlistedOrderId: Math.max(unlistedOrderId, dropped?.orderIds.last ?? 0),
  } satisfies ArchiveSummary);
  return file;
}

/** Returns the smallest range that includes all numbers, of which there must be at least one. */
export function rangeOf(numbers: readonly number[]): ArchivedRange {
  return { first: Math.min(...numbers), last: Math.max(...numbers) };
}

function removeFile(records: Records, sequence: number): ArchiveFile {
  const file = present(records.get<ArchiveFile>(fileKey(sequence)), 'the list of archive files has no gaps');
  records.delete(fileKey(sequence));
  records.delete(idKey(file.fileId));
  return file;
}

function fileKey(sequence: number): string {
  return `a/${orderedKey(sequence)}`;
}

function idKey(fileId: string): string {
  return `ai/${fileId}`;
}
