import { clearTimeout, setTimeout } from '../../lib/process/node-globals.ts';
import { Backoff } from '../../lib/process/retry.ts';
import type { ClientSettings } from '../options.ts';
import { Link } from './link.ts';

/** Initial delay before the endpoints are probed again, in ms. It grows exponentially up to the maximum. */
const BACKOFF_MS_MIN = 2_000;
const BACKOFF_MS_MAX = 60_000;

export interface SilentEndpointsHandler {
  /** Returns whether the client's cluster has only one member, as after a restore or recovery. */
  isAlone(): boolean;
  /** A node of a different cluster has responded. */
  onOtherCluster(): void;
}

/**
 * Keeps probing the endpoints that did not respond when the client determined its cluster. This detects a backup
 * that was restored on several hosts, each of which forms a separate cluster. Probing stops once every endpoint
 * has responded or the client's cluster has more than one member.
 */
export class SilentEndpoints {
  readonly #left: Set<string>;
  readonly #clusterId: string;
  readonly #settings: ClientSettings;
  readonly #handler: SilentEndpointsHandler;
  readonly #links = new Set<Link>();
  readonly #backoff = new Backoff(BACKOFF_MS_MIN, BACKOFF_MS_MAX);
  #timer: NodeJS.Timeout | undefined;

  constructor(
    endpoints: readonly string[],
    clusterId: string,
    settings: ClientSettings,
    handler: SilentEndpointsHandler,
  ) {
    this.#left = new Set(endpoints);
    this.#clusterId = clusterId;
    this.#settings = settings;
    this.#handler = handler;
    this.#scheduleProbes();
  }

  async close(): Promise<void> {
    this.#left.clear();
    clearTimeout(this.#timer);
    await Promise.all(Array.from(this.#links, (link) => link.close()));
  }

  #scheduleProbes(): void {
    if (this.#left.size === 0 || !this.#handler.isAlone()) return;
    this.#timer = setTimeout(() => {
      for (const endpoint of this.#left) this.#probe(endpoint);
    }, this.#backoff.nextMs());
    this.#timer.unref();
  }

  #probe(endpoint: string): void {
    const done = (link: Link): void => {
      this.#links.delete(link);
      if (this.#links.size === 0) this.#scheduleProbes();
    };
    const link = new Link(endpoint, this.#settings, {
      onWelcome: (answered, { clusterId }) => {
        void answered.close();
        this.#left.delete(endpoint);
        done(answered);
        if (clusterId !== this.#clusterId && this.#handler.isAlone()) this.#handler.onOtherCluster();
      },
      onFrames: () => undefined,
      onDrain: () => undefined,
      onRefused: () => undefined,
      onDown: done,
    });
    link.unref();
    this.#links.add(link);
  }
}
