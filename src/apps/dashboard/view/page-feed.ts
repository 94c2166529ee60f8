import type { DashboardLimits } from '../dashboard-limits.ts';
import type { DashboardUpdate, NodeRow, ServiceRow, Summary, UnservedRow } from '../dashboard-update.ts';
import type { GatewayGuide } from '../sources/gateway-guide.ts';
import { ViewFeed } from '../sources/view-feed.ts';
import { VIEW_SOURCES, VIEWS_OF_SERVICES } from '../sources/view-sources.ts';
import { ViewState } from '../sources/view-state.ts';
import type { ClusterView } from './cluster-view.ts';

export interface PageFeedOptions {
  /** Version of the page that this server serves. */
  readonly page: string;
  readonly hasSql?: boolean;
  /** Query parameters of the page's URL. `view` selects the view. */
  readonly query: URLSearchParams;
  readonly guide: GatewayGuide;
  readonly limits: DashboardLimits;
}

/**
 * Tracks the changes that one page has not received yet. It buffers only the names of changed services,
 * so a slow page holds at most one name per service in memory.
 */
export class PageFeed {
  readonly #view: ClusterView;
  readonly #limits: DashboardLimits;
  readonly #waiting: Set<string>;
  readonly #unsubscribe: () => void;
  readonly #listsServices: boolean;
  readonly #hasSql: boolean;
  /** Returns the data of the page's view in the current epoch; undefined for a view without a source. */
  readonly #currentState: () => ViewState | undefined;
  #viewFeed: ViewFeed | undefined;
  #epoch: string | undefined;
  #nodes: readonly NodeRow[] | undefined;
  #summary: Summary | undefined;
  #unserved: readonly UnservedRow[] | undefined;
  /** Version of the page files. It is cleared after the first event, so that it is sent only once. */
  #page: string | undefined;
  #isClosed = false;
  #wake: () => void = () => undefined;

  constructor(view: ClusterView, { page, hasSql = false, query, guide, limits }: PageFeedOptions) {
    this.#view = view;
    this.#limits = limits;
    this.#page = page;
    this.#hasSql = hasSql;
    const named = query.get('view') ?? '';
    // The page shows the overview for an unknown name.
    const viewName = VIEW_SOURCES.has(named) || named === 'sql' ? named : '';
    this.#listsServices = VIEWS_OF_SERVICES.has(viewName);
    this.#waiting = new Set(this.#listsServices ? view.services.names : []);
    this.#unsubscribe = view.onChange((services) => {
      if (this.#listsServices) for (const name of services) this.#waiting.add(name);
      this.#wake();
    });
    const source = VIEW_SOURCES.get(viewName);
    this.#currentState = () =>
      source && ViewState.of(source, { client: view.client, guide, query }, view.epoch);
  }

  /** Returns the next changes, or an empty update as a heartbeat; undefined once the feed or the view is closed. */
  async next(): Promise<DashboardUpdate | undefined> {
    if (!this.#hasChanges && !this.#isFinished) await this.#waitForChanges();
    if (this.#isFinished) return undefined;
    const { summary, nodes, unserved, epoch, services: table } = this.#view;
    // The source starts after the first poll. Otherwise it could read data that is older than its epoch.
    if (summary !== undefined && (this.#summary === undefined || epoch !== this.#epoch))
      this.#restartSource();
    const services: ServiceRow[] = [];
    const gone: string[] = [];
    for (const name of this.#waiting) {
      if (services.length + gone.length === this.#limits.rowsMax) break;
      this.#waiting.delete(name);
      const row = table.row(name);
      if (row === undefined) gone.push(name);
      else services.push(row);
    }
    const update: DashboardUpdate = {
      ...(this.#page !== undefined && { page: this.#page, ...(this.#listsServices && { anew: true }) }),
      ...(this.#page !== undefined && this.#hasSql && { hasSql: true }),
      ...(epoch !== undefined && epoch !== this.#epoch && { epoch }),
      ...(summary !== undefined && summary !== this.#summary && { summary }),
      ...(nodes !== this.#nodes && { nodes }),
      ...(unserved !== this.#unserved && { unserved }),
      ...(services.length > 0 && { services }),
      ...(gone.length > 0 && { gone }),
      ...this.#viewFeed?.take(),
      more: this.#waiting.size > 0 || (this.#listsServices && !this.#view.isComplete),
    };
    this.#page = undefined;
    this.#epoch = epoch;
    this.#summary = summary;
    this.#nodes = nodes;
    this.#unserved = unserved;
    return update;
  }

  close(): void {
    this.#isClosed = true;
    this.#viewFeed?.close();
    this.#unsubscribe();
    this.#wake();
  }

  /** Discards all that the source has read or cached. */
  #restartSource(): void {
    this.#viewFeed?.close();
    const state = this.#currentState();
    this.#viewFeed = state && new ViewFeed(state, () => this.#wake());
  }

  get #isFinished(): boolean {
    return this.#isClosed || this.#view.isClosed;
  }

  get #hasChanges(): boolean {
    const { summary, nodes, unserved, epoch } = this.#view;
    // A newly loaded page waits for the first summary.
    if (summary === undefined) return false;
    if (epoch !== this.#epoch || this.#waiting.size > 0 || this.#viewFeed?.hasChanges === true) return true;
    return summary !== this.#summary || nodes !== this.#nodes || unserved !== this.#unserved;
  }

  #waitForChanges(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, this.#limits.heartbeatMs);
      this.#wake = () => {
        if (!this.#hasChanges && !this.#isFinished) return;
        clearTimeout(timer);
        resolve();
      };
    });
  }
}
