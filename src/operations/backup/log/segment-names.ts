import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Index } from '../../../lib/base/flavor.ts';
import { unlessMissing } from '../../../lib/files/disk-error.ts';
import { AGE_SUFFIX, type Recipients } from '../age-stream.ts';
import type { SegmentTask } from './log-target.ts';

/** A log segment, as its file name describes it. */
export interface SegmentFile {
  readonly path: string;
  /** Prefix of the name, see `BackupNames.prefix`. */
  readonly files: string;
  readonly clusterNumber: number;
  /** The segment contains the entries after this index. */
  readonly afterIndex: Index;
  readonly lastIndex: Index;
}

/** Subdirectory of `--to` that holds the segments. */
export const LOG_DIRECTORY = 'log';

const NAME = /^(kvorum-.+-([0-9a-f]{8})-)(\d{16})-(\d{16})\.log(?:\.age)?$/;

/** Returns a segment's file name, which ends with the indexes of its first and last entry. Names sort in log order. */
export function segmentName({ files, afterIndex, lastIndex }: SegmentTask, recipients: Recipients): string {
  const suffix = recipients.length === 0 ? '' : AGE_SUFFIX;
  return `${files}${indexInName(afterIndex + 1)}-${indexInName(lastIndex)}.log${suffix}`;
}

export function indexInName(index: Index): string {
  return String(index).padStart(16, '0');
}

/** Lists the segments in some directories, ordered by their first entry. A missing directory has none. */
export async function listSegments(...directories: readonly string[]): Promise<readonly SegmentFile[]> {
  const segments: SegmentFile[] = [];
  for (const directory of directories) {
    for (const name of await listNames(directory)) {
      const [, files, number = '', first, last] = NAME.exec(name) ?? [];
      if (files === undefined) continue;
      const indexes = { afterIndex: Number(first) - 1, lastIndex: Number(last) };
      segments.push({
        path: join(directory, name),
        files,
        clusterNumber: Number.parseInt(number, 16),
        ...indexes,
      });
    }
  }
  return segments.sort((one, other) => one.afterIndex - other.afterIndex);
}

/** Lists a directory. A missing directory is empty. */
export async function listNames(directory: string): Promise<readonly string[]> {
  return (await unlessMissing(readdir(directory))) ?? [];
}
