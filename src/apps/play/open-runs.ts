import { Refusal } from '../shared/refusal.ts';
import { PageRun, type PageRunOptions } from './page-run.ts';

interface OpenRun {
  readonly run: PageRun;
  /** Number of the connection that is viewing the run; undefined if no page is connected. */
  viewer: number | undefined;
  timer: NodeJS.Timeout | undefined;
}

/** A handle through which one browser connection accesses the simulation run that it displays. */
export interface RunAttachment {
  readonly run: PageRun;
  /** Whether the run has just been created. */
  readonly isNew: boolean;
  /** Whether this connection is still the run's viewer. When a page reconnects, the new connection replaces the old one. */
  readonly isCurrent: () => boolean;
  readonly leave: () => void;
}

/** The runs of all pages, each in its own worker thread. */
export class OpenRuns {
  readonly #options: PageRunOptions;
  readonly #runs = new Map<string, OpenRun>();
  #lastViewerId = 0;

  constructor(options: PageRunOptions) {
    this.#options = options;
  }

  get(page: string): PageRun | undefined {
    return this.#runs.get(page)?.run;
  }

  /**
   * Attaches a connection to the page's run, starting a run if there is none.
   *
   * @throws Refusal if too many pages have a run
   */
  attach(page: string): RunAttachment {
    const isNew = !this.#runs.has(page);
    const open = this.#runs.get(page) ?? this.#start(page);
    const viewerId = ++this.#lastViewerId;
    clearTimeout(open.timer);
    open.viewer = viewerId;
    const isCurrent = (): boolean => open.viewer === viewerId;
    const leave = (): void => {
      if (!isCurrent()) return;
      open.viewer = undefined;
      open.timer = setTimeout(() => void this.#closeRun(page, open), this.#options.limits.idleMs);
    };
    return { run: open.run, isNew, isCurrent, leave };
  }

  async close(): Promise<void> {
    const open = [...this.#runs];
    await Promise.all(open.map(([page, run]) => this.#closeRun(page, run)));
  }

  #start(page: string): OpenRun {
    const { pagesMax } = this.#options.limits;
    const unseen = [...this.#runs].find(([, { viewer }]) => viewer === undefined);
    if (this.#runs.size >= pagesMax) {
      if (unseen === undefined)
        throw new Refusal(
          503,
          `${pagesMax} pages already have a cluster. Close one of them, and reload this page.`,
        );
      void this.#closeRun(...unseen);
    }
    const open = { run: new PageRun(this.#options), viewer: undefined, timer: undefined };
    this.#runs.set(page, open);
    return open;
  }

  async #closeRun(page: string, open: OpenRun): Promise<void> {
    clearTimeout(open.timer);
    this.#runs.delete(page);
    open.viewer = undefined;
    await open.run.close();
  }
}
