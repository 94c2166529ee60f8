import type { Client } from '../../../client/client.ts';
import { errorMessage, StoreError } from '../../../lib/base/errors.ts';
import { rewordStored } from '../../../lib/text/reword-stored.ts';
import { watchWithRetry } from '../../../service/watch-with-retry.ts';
import { reuseIfEqual } from '../view/reuse-if-equal.ts';
import { truncateNote } from '../view/truncate-note.ts';
import type { SourceContext, ViewParts, ViewSource } from './view-source.ts';

/** View states by client, epoch and query string. Each viewer has one client. */
const states = new WeakMap<Client, Map<string, ViewState>>();

/** Runs a view's data source and holds the latest result. All pages of one viewer with the same query share it. */
export class ViewState {
  readonly #stop = new AbortController();
  readonly #listeners = new Set<() => void>();
  readonly #evict: () => void;
  /** The view's current data, by part name. An unchanged part remains the same object. */
  parts: Readonly<Record<string, unknown>> = {};

  private constructor(source: ViewSource, context: Omit<SourceContext, 'signal'>, forget: () => void) {
    const { signal } = this.#stop;
    this.#evict = forget;
    const follow = async (): Promise<void> => {
      for await (const parts of source({ ...context, signal }))
        this.#apply({ ...parts, problem: '', isDenied: false });
    };
    void watchWithRetry(signal, follow, (error) => {
      const isDenied = error instanceof StoreError && error.code === 'DENIED';
      // Keep the last data during an outage, but discard it after a denial, so that no page receives it any more.
      if (isDenied && this.parts['isDenied'] !== true) this.parts = {};
      this.#apply({ problem: truncateNote(rewordStored(errorMessage(error))), isDenied });
    });
  }

  /**
   * Returns the state shared by all pages with the same query and epoch. Call `onChange` at once: the state stops polling
   * when its last listener unsubscribes.
   */
  static of(source: ViewSource, context: Omit<SourceContext, 'signal'>, epoch = ''): ViewState {
    const query = `${epoch}?${context.query.toString()}`;
    const stateByQuery = states.getOrInsertComputed(context.client, () => new Map());
    return stateByQuery.getOrInsertComputed(
      query,
      () => new ViewState(source, context, () => stateByQuery.delete(query)),
    );
  }

  /** Calls back after each change. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => {
      if (!this.#listeners.delete(listener) || this.#listeners.size > 0) return;
      this.#evict();
      this.#stop.abort();
    };
  }

  #apply(parts: ViewParts): void {
    const before = this.parts;
    const now = Object.entries(parts).map(
      ([name, part]) => [name, reuseIfEqual(before[name], part)] as const,
    );
    if (now.every(([name, part]) => part === before[name])) return;
    this.parts = { ...before, ...Object.fromEntries(now) };
    for (const listener of this.#listeners) listener();
  }
}
