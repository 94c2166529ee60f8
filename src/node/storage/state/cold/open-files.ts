import { closeSync, openSync } from 'node:fs';

/** Maximum number of idle descriptors. A node reserves 128 for all of its files. */
const OPEN_FILES_MAX = 48;

/** A descriptor for reading. */
export interface OpenFile {
  readonly descriptor: number;
  /** Number of reads in progress, and 1 while the file is cached. */
  users: number;
}

/** Caches the descriptors of value files. A descriptor is closed only once no read uses it. */
export class OpenFiles {
  readonly #files = new Map<string, OpenFile>();

  /** Returns an open file, which the caller must `release`. @throws the error of the system */
  acquire(path: string): OpenFile {
    let file = this.#files.get(path);
    if (file === undefined) {
      const [oldest] = this.#files;
      if (oldest !== undefined && this.#files.size >= OPEN_FILES_MAX) this.#evict(...oldest);
      file = { descriptor: openSync(path, 'r'), users: 1 };
      this.#files.set(path, file);
    }
    file.users++;
    return file;
  }

  release(file: OpenFile): void {
    if (--file.users === 0) closeSync(file.descriptor);
  }

  /** Closes all files, because the space of a removed file is freed only then. */
  clear(): void {
    for (const [path, file] of this.#files) this.#evict(path, file);
  }

  #evict(path: string, file: OpenFile): void {
    this.#files.delete(path);
    this.release(file);
  }
}
