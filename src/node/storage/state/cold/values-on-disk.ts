import type { ColdValueObserver } from '../../state-storage.ts';
import { ColdFiles } from './cold-files.ts';
import { Offloader } from './offloader.ts';
import type { PinnedFile } from './pinned-extents.ts';
import { scrub } from './scrub.ts';

/** Limits of a node with values on disk. */
export interface ColdValueLimits {
  /** With values on disk, smaller documents stay in memory. */
  readonly diskValueBytesMin: number;
  /** Maximum concurrent reads that prefetch values on disk. They share Node's thread pool: see `UV_THREADPOOL_SIZE`. */
  readonly prefetchReadsMax: number;
  /** Rate at which the scrubber verifies the values on disk. */
  readonly scrubBytesPerSecond: number;
  /** Time for which an erasure or a nearly full disk waits for files that a backup or snapshot reads, before it aborts that. */
  readonly pinnedFilesWaitMs: number;
}

export const COLD_VALUE_LIMITS: ColdValueLimits = {
  diskValueBytesMin: 512,
  prefetchReadsMax: 3,
  scrubBytesPerSecond: 1024 * 1024,
  pinnedFilesWaitMs: 30_000,
};

/** The cold values of a state: their reader and scrubber, and an `Offloader` for each of its databases. */
export class ValuesOnDisk {
  readonly #limits: ColdValueLimits;
  readonly #cold: ColdFiles;
  readonly #offloaders = new Map<string, Offloader>();
  readonly #closing = new AbortController();
  #scrubbing: Promise<void> | undefined;

  constructor(limits: ColdValueLimits) {
    this.#limits = limits;
    this.#cold = new ColdFiles(limits.prefetchReadsMax);
  }

  offloaderOf(directory: string): Offloader {
    const offloader =
      this.#offloaders.get(directory) ?? new Offloader(this.#cold, directory, this.#limits.diskValueBytesMin);
    this.#offloaders.set(directory, offloader);
    return offloader;
  }

  /** Forgets a database, before its files are removed. */
  drop(directory: string): void {
    this.#offloaders.delete(directory);
    this.#cold.extents.drop(directory);
    this.#cold.files.clear();
  }

  /** Whether views still read files of a database. */
  isPinned(directory: string): boolean {
    return this.#cold.pinned.filesIn(directory).size > 0;
  }

  /** Aborts the views that have held up the removal of these files for too long. Call it repeatedly while they are awaited. */
  reclaim(
    reason: string,
    isAwaited: (file: PinnedFile) => boolean,
    waitMs: number = this.#limits.pinnedFilesWaitMs,
  ): void {
    for (const holder of this.#cold.pinned.overdue(isAwaited, waitMs)) {
      holder.abort(`the old values that this read needs were removed, because ${reason}`);
      this.#cold.observer?.aborted?.(reason);
    }
  }

  /** Starts the scrubber. */
  observe(observer: ColdValueObserver): void {
    this.#cold.observer = observer;
    this.#scrubbing ??= scrub(this.#cold, this.#limits.scrubBytesPerSecond, this.#closing.signal);
  }

  /** Reports damage to the observer. Returns the error that makes the node reload its state. */
  unreadable(reason: string): Error {
    return this.#cold.unreadable(reason);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#cold.close();
    await this.#scrubbing;
  }
}
