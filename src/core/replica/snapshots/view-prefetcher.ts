import type { RecordView } from '../../records/record-view.ts';

/** Consecutive records that are prefetched together. */
interface PrefetchWindow {
  /** The key after the last record; undefined at the end of the view. */
  readonly to: string | undefined;
  isDone: boolean;
}

/** The window with the read position, a whole one after it, and one that is read from the disk meanwhile. */
const WINDOWS = 3;

/** Prefetches the cold values of a view, ahead of a caller that reads it in key order. */
export class ViewPrefetcher {
  readonly #view: RecordView;
  readonly #windowBytes: number;
  readonly #onDone: (() => void) | undefined;
  #windows: PrefetchWindow[] = [];

  /** @param onDone - called whenever `isReady` may have become true */
  constructor(view: RecordView, windowBytes: number, onDone: (() => void) | undefined) {
    this.#view = view;
    this.#windowBytes = windowBytes;
    this.#onDone = onDone;
  }

  /** Continues to prefetch. Returns whether `windowBytes` can be read from this key on, without waiting for the disk. */
  isReady(key: string): boolean {
    const windows = this.#windows.filter(({ to }) => to === undefined || to > key);
    this.#windows = windows;
    while (windows.length < WINDOWS) {
      const from = windows.length === 0 ? key : windows.at(-1)?.to;
      const plan = this.#view.planReads();
      if (from === undefined || plan === undefined) break;
      const window = { to: this.#view.plan(plan, from, this.#windowBytes), isDone: false };
      window.isDone = !plan.prefetch(() => {
        window.isDone = true;
        this.#onDone?.();
      });
      windows.push(window);
    }
    return windows.slice(0, WINDOWS - 1).every(({ isDone }) => isDone);
  }
}
