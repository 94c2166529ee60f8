import { type FileHandle, open, rename, stat } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { makeDataDirectoryFor } from '../../src/lib/files/git-ignore.ts';
import { LineSplitter } from '../../src/operations/logs/line-splitter.ts';
import { jsonLineOf } from '../../src/operations/logs/log-line.ts';

/** Size at which the log is rotated. One rotated file is retained. */
const FILE_BYTES_MAX = 16 * 1_024 * 1_024;
/** Maximum number of characters buffered for a slow disk. Further lines are dropped. */
const BUFFERED_LENGTH_MAX = 1_024 * 1_024;
/** Time for which lines are batched before a write, in ms. */
const FLUSH_DELAY_MS = 100;
/**
 * Matches access log lines of successful requests. They are printed but not saved, because they would flood the log file.
 */
const SUCCESSFUL_REQUEST = '"level":"info","event":"request"';

/**
 * Persists a process's output as JSON lines for `kvorum logs`. If the disk is full or hangs, lines are dropped, so the
 * process is never blocked.
 */
export class ProcessLog {
  readonly #path: string;
  readonly #program: string;
  #waiting = '';
  #writing: Promise<void> | undefined;
  #file: FileHandle | undefined;
  #inode = 0;

  /** @param path - the log file. The rotated file has the suffix `.1`. */
  constructor(path: string, program: string) {
    this.#path = path;
    this.#program = program;
  }

  /** Returns a function that consumes one output stream of the process in chunks. Call it without text at end of stream. */
  input(): (text?: string) => void {
    const splitter = new LineSplitter();
    return (text) => {
      for (const line of text === undefined ? splitter.end() : splitter.add(text)) this.#add(line);
    };
  }

  /** Flushes the remaining lines and closes the file. */
  async close(): Promise<void> {
    await this.#writing;
    await this.#file?.close();
    this.#file = undefined;
  }

  #add(line: string): void {
    if (line.trim() === '' || line.includes(SUCCESSFUL_REQUEST) || this.#waiting.length > BUFFERED_LENGTH_MAX)
      return;
    const own = { program: this.#program };
    const isComplete = line.startsWith('{"time":');
    const full = isComplete ? `${JSON.stringify(own).slice(0, -1)},${line.slice(1)}` : jsonLineOf(line, own);
    this.#waiting += `${full}\n`;
    this.#writing ??= this.#write().finally(() => {
      this.#writing = undefined;
    });
  }

  async #write(): Promise<void> {
    try {
      while (this.#waiting !== '') {
        await sleep(FLUSH_DELAY_MS);
        const file = await this.#open();
        const bytes = Buffer.from(this.#waiting);
        this.#waiting = '';
        await file.writeFile(bytes);
      }
    } catch {
      // Drop the buffered lines; the disk may have space again later.
      this.#waiting = '';
    }
  }

  /** Opens the log. Starts a new file if the current one is full, or if an operator has deleted or renamed it. */
  async #open(): Promise<FileHandle> {
    const found = await stat(this.#path).catch(() => undefined);
    if (this.#file !== undefined) {
      if (found?.ino === this.#inode && found.size < FILE_BYTES_MAX) return this.#file;
      await this.#file.close();
      this.#file = undefined;
    }
    makeDataDirectoryFor(this.#path, 0o700);
    if (found !== undefined && found.size >= FILE_BYTES_MAX) await rename(this.#path, `${this.#path}.1`);
    const file = await open(this.#path, 'a', 0o600);
    this.#inode = (await file.stat()).ino;
    this.#file = file;
    return file;
  }
}
