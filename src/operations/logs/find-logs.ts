import type { Dirent } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { unlessMissing } from '../../lib/files/disk-error.ts';

/** A log file, and the name of the process that writes it. */
export interface FoundLog {
  readonly path: string;
  readonly program: string;
}

/** Matches log files, including rotated ones. */
const LOG_FILE_PATTERN = /\.log(?:[.-]\d+)?$/;
/** Name of the cluster's data directories, which hold many files but no logs. */
const DATA_DIRECTORY = 'data';

/**
 * Finds the logs in a directory and its immediate subdirectories, such as `n1/node.log` of a local cluster. The process
 * is named after the subdirectory, or after the file if the file is directly in `directory`.
 */
export async function findLogs(directory: string): Promise<readonly FoundLog[]> {
  const entries = await entriesOf(directory);
  const logFiles = entries.filter((entry) => entry.isFile() && LOG_FILE_PATTERN.test(entry.name));
  const below = await Promise.all(
    entries
      .filter((entry) => entry.isDirectory() && entry.name !== DATA_DIRECTORY)
      .map(async ({ name }) => {
        const files = await entriesOf(join(directory, name));
        return files
          .filter((file) => file.isFile() && LOG_FILE_PATTERN.test(file.name))
          .map((file) => join(directory, name, file.name));
      }),
  );
  return [
    ...logFiles.map(({ name }) => ({
      path: join(directory, name),
      program: name.replace(LOG_FILE_PATTERN, ''),
    })),
    ...below.flat().map((path) => ({ path, program: basename(dirname(path)) })),
  ];
}

async function entriesOf(directory: string): Promise<readonly Dirent[]> {
  return (await unlessMissing(readdir(directory, { withFileTypes: true }))) ?? [];
}
