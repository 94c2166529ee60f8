import { AGE_SUFFIX, type Recipients } from '../../../lib/age/age-stream.ts';
import type { Index } from '../../../lib/base/flavor.ts';
import { type BackupStorage, childPath } from '../storage/backup-storage.ts';

/** A log segment, as its file name describes it. */
export interface SegmentFile {
  readonly path: string;
  /** Prefix of the name, see `BackupNames.prefix`. */
  readonly files: string;
  /** The segment contains the entries after this index. */
  readonly afterIndex: Index;
  readonly lastIndex: Index;
}

/** Subdirectory of `--to` that holds the segments. */
export const LOG_DIRECTORY = 'log';

const NAME = /^(kvorum-.+-[0-9a-f]{8}-)(\d{16})-(\d{16})(?:-[0-9a-f]{12})?\.log(?:\.age)?$/;

/**
 * Returns a segment's file name, which has the indexes of its first and last entry. Names sort in log order.
 *
 * @param digest - hexadecimal digits that distinguish it from another segment with the same indexes
 */
export function segmentName(
  { files, afterIndex, lastIndex }: Omit<SegmentFile, 'path'>,
  recipients: Recipients,
  digest?: string,
): string {
  const tag = digest === undefined ? '' : `-${digest.slice(0, 12)}`;
  const suffix = recipients.length === 0 ? '' : AGE_SUFFIX;
  return `${files}${indexInName(afterIndex + 1)}-${indexInName(lastIndex)}${tag}.log${suffix}`;
}

export function indexInName(index: Index): string {
  return String(index).padStart(16, '0');
}

/** Lists the segments in some directories, ordered by their first entry. A missing directory has none. */
export async function listSegments(
  storage: BackupStorage,
  ...directories: readonly string[]
): Promise<readonly SegmentFile[]> {
  const listings = await Promise.all(
    directories.map(async (each) => segmentsAmong(each, await storage.list(each))),
  );
  return listings.flat().sort((one, other) => one.afterIndex - other.afterIndex);
}

/** Returns the segments among the names in a directory, ordered by their first entry. */
export function segmentsAmong(directory: string, names: readonly string[]): readonly SegmentFile[] {
  const segments = names.flatMap((name) => {
    const [, files, first, last] = NAME.exec(name) ?? [];
    if (files === undefined) return [];
    return [
      { path: childPath(directory, name), files, afterIndex: Number(first) - 1, lastIndex: Number(last) },
    ];
  });
  return segments.sort((one, other) => one.afterIndex - other.afterIndex);
}

/** Consecutive log entries. */
export type LogSpan = Pick<SegmentFile, 'afterIndex' | 'lastIndex'>;

/** Merges segments, which are ordered by their first entry, into spans without a gap. */
export function unbrokenSpans(segments: readonly LogSpan[]): readonly LogSpan[] {
  const spans: { readonly afterIndex: Index; lastIndex: Index }[] = [];
  for (const { afterIndex, lastIndex } of segments) {
    const last = spans.at(-1);
    if (last === undefined || afterIndex > last.lastIndex) spans.push({ afterIndex, lastIndex });
    else last.lastIndex = Math.max(last.lastIndex, lastIndex);
  }
  return spans;
}
