import { StoreError } from '../../../lib/base/errors.ts';
import { CollectionLoader } from '../../../sql/load-collections.ts';
import type { DashboardLimits } from '../dashboard-limits.ts';
import type { ClusterView } from '../view/cluster-view.ts';
import { SqlProcess } from './sql-process.ts';

/** The collections that one sign-in has queried, in a process that exits after a sign-out, a refusal or an erasure. */
export class SqlCopy {
  readonly view: ClusterView;
  readonly database: SqlProcess;
  readonly loader: CollectionLoader;
  isBusy = false;
  #isClosed = false;
  /** The cluster's erasures before the first document was read. */
  #erasures: string | undefined;
  readonly #timer: NodeJS.Timeout;

  constructor(view: ClusterView, { sqlMemoryBytesMax, pollMs }: DashboardLimits) {
    this.view = view;
    this.database = new SqlProcess(sqlMemoryBytesMax);
    this.loader = new CollectionLoader(this.database, view.client);
    this.#timer = setTimeout(() => void this.#poll(), pollMs);
  }

  get isClosed(): boolean {
    return this.#isClosed || this.database.hasExited;
  }

  /** Whether an erasure has started or advanced since the first call. Freed memory keeps its bytes, so a refresh is not enough. */
  async isErased(call: { readonly signal?: AbortSignal }): Promise<boolean> {
    const erasures = JSON.stringify(await this.view.client.past.erasures(call));
    return erasures !== (this.#erasures ??= erasures);
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    this.database[Symbol.dispose]();
  }

  /** A running statement may finish. A copy that cannot be checked is closed too. */
  async #poll(): Promise<void> {
    const isValid = await this.#isValid().catch((error: unknown) => {
      if (!(error instanceof StoreError)) throw error;
      return false;
    });
    if (this.isClosed || (!isValid && !this.isBusy)) this.close();
    else this.#timer.refresh();
  }

  async #isValid(): Promise<boolean> {
    if (this.view.isClosed) return false;
    // `describe` throws if the user may no longer read a collection that the copy holds.
    for (const name of this.loader.names) await this.view.client.collections.describe(name);
    return !(await this.isErased({}));
  }
}
