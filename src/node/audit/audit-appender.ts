import { closeSync, fstatSync, ftruncateSync, mkdirSync, openSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { AppliedChange } from '../../core/machine/root/applied-change.ts';
import { unlessMissing } from '../../lib/files/disk-error.ts';
import { syncDirectory, syncFile } from '../../lib/platform/sync-directory.ts';
import type { EventLog } from '../event-log.ts';
import { fileName } from './audit-files.ts';

/**
 * Appends lines to the newest file of the audit log, and tracks what is not durable yet. At most one file is open. Files
 * are synced by their paths, so `sync` also covers those that have been closed since the last call.
 */
export class AuditAppender {
  readonly #directory: string;
  readonly #log: EventLog;
  /** Descriptor of the file at `#path`; undefined if the next lines start a file. */
  #descriptor: number | undefined;
  #path = '';
  /** Files whose last lines may not be on stable storage, oldest first. */
  readonly #unsyncedFiles = new Set<string>();
  /** Directories whose new entries may not be on stable storage. */
  readonly #unsyncedDirectories = new Set<string>();
  #isSyncFailing = false;

  constructor(directory: string, log: EventLog) {
    this.#directory = directory;
    this.#log = log;
  }

  /**
   * Appends all lines or none, without syncing them. Returns the file's size in bytes.
   *
   * @param first - the change of the first line, after which a new file is named
   * @throws the file system's error
   */
  append(lines: Uint8Array, first: AppliedChange): number {
    // Start a new file if an operator has deleted or renamed the open one, where the lines would be lost.
    if (this.#descriptor !== undefined && !isAt(this.#path, this.#descriptor)) this.closeFile();
    this.#descriptor ??= this.#openFile(first);
    const size = appendAllOrNone(this.#descriptor, lines);
    this.#unsyncedFiles.add(this.#path);
    return size;
  }

  /** Includes a file and its directory entries in the next sync. */
  markUnsynced(path: string): void {
    this.#unsyncedFiles.add(path);
    this.#unsyncedDirectories.add(this.#directory).add(dirname(this.#directory));
  }

  /** Makes the appended lines durable. A failure logs a warning, and the next call retries. Calls must not overlap. */
  async sync(): Promise<void> {
    const errors = [
      ...(await syncEach(this.#unsyncedFiles, syncFile)),
      ...(await syncEach(this.#unsyncedDirectories, syncDirectory)),
    ];
    if (errors.length > 0 && !this.#isSyncFailing)
      this.#log.warn('changes not synced', { message: String(errors[0]) });
    this.#isSyncFailing = errors.length > 0;
  }

  /** Closes the open file, if there is one, without syncing it. */
  closeFile(): void {
    try {
      if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    } catch (error) {
      this.#log.warn('changes not synced', { message: String(error) });
    }
    this.#descriptor = undefined;
  }

  #openFile({ index, revision }: AppliedChange): number {
    mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
    this.#path = join(this.#directory, fileName(index, revision));
    const descriptor = openSync(this.#path, 'a', 0o600);
    this.markUnsynced(this.#path);
    return descriptor;
  }
}

/** Syncs the paths in order, and returns the errors. Only paths that fail, or change meanwhile, stay in the set. */
async function syncEach(
  paths: Set<string>,
  sync: (path: string) => Promise<void>,
): Promise<readonly unknown[]> {
  const errors: unknown[] = [];
  for (const path of Array.from(paths)) {
    // The path leaves the set before its sync, so that lines appended during the sync add it again.
    paths.delete(path);
    // A missing file was deleted, or has a durable compressed copy.
    await unlessMissing(sync(path)).catch((error: unknown) => {
      paths.add(path);
      errors.push(error);
    });
  }
  return errors;
}

function isAt(path: string, descriptor: number): boolean {
  return statSync(path, { throwIfNoEntry: false })?.ino === fstatSync(descriptor).ino;
}

/** Appends all lines or none: on failure, removes what a full disk has partly written. Returns the file's size. */
function appendAllOrNone(descriptor: number, lines: Uint8Array): number {
  const { size } = fstatSync(descriptor);
  try {
    writeFileSync(descriptor, lines);
  } catch (error) {
    ftruncateSync(descriptor, size);
    throw error;
  }
  return size + lines.length;
}
