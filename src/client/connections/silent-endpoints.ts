import { clearTimeout, setTimeout } from '../../lib/process/node-globals.ts';
import { Backoff } from '../../lib/process/retry.ts';
import type { ClientSettings } from '../options.ts';
import { areDistinct } from '../target/compare-clusters.ts';
import { Link, type LinkHandler } from './link.ts';

/** Initial delay before the endpoints are probed again, in ms. It grows exponentially up to the maximum. */
const BACKOFF_MS_MIN = 2_000;
const BACKOFF_MS_MAX = 60_000;

/**
 * Keeps probing the endpoints that did not respond when the client determined its cluster. This detects a backup
 * that was restored on several hosts, each of which forms a separate cluster. Probing stops once every endpoint
 * has responded or the client's cluster has more than one member.
 */
export class SilentEndpoints {
  readonly #remaining: Set<string>;
  readonly #settings: ClientSettings;
  readonly #onOtherCluster: () => void;
  readonly #links = new Set<Link>();
  readonly #backoff = new Backoff(BACKOFF_MS_MIN, BACKOFF_MS_MAX);
  #timer: NodeJS.Timeout | undefined;

  constructor(endpoints: readonly string[], settings: ClientSettings, onOtherCluster: () => void) {
    this.#remaining = new Set(endpoints);
    this.#settings = settings;
    this.#onOtherCluster = onOtherCluster;
    this.#scheduleProbes();
  }

  async close(): Promise<void> {
    this.#remaining.clear();
    clearTimeout(this.#timer);
    await Promise.all(Array.from(this.#links, (link) => link.close()));
  }

  get #isAlone(): boolean {
    return this.#settings.table.members.size === 1;
  }

  #scheduleProbes(): void {
    if (this.#remaining.size === 0 || !this.#isAlone) return;
    this.#timer = setTimeout(() => {
      for (const endpoint of this.#remaining) this.#probe(endpoint);
    }, this.#backoff.nextMs());
    this.#timer.unref();
  }

  #probe(endpoint: string): void {
    const done = (link: Link): void => {
      this.#links.delete(link);
      if (this.#links.size === 0) this.#scheduleProbes();
    };
    const handler: LinkHandler = {
      onWelcome: (welcomed) => {
        void welcomed.close();
        if (welcomed.clusterNumber !== 0) this.#remaining.delete(endpoint);
        done(welcomed);
        if (this.#isAlone && areDistinct(this.#settings.table.ownCluster ?? {}, welcomed))
          this.#onOtherCluster();
      },
      onFrames: () => undefined,
      onDrain: () => undefined,
      onRefused: () => undefined,
      onDown: done,
    };
    const link = new Link(endpoint, this.#settings, handler, { purpose: 'survey' });
    link.unref();
    this.#links.add(link);
  }
}
