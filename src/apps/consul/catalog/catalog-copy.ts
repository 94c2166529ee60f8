import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Client } from '../../../client/client.ts';
import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';
import { errorMessage } from '../../../lib/base/errors.ts';
import { persistFile } from '../../../lib/files/persist-file.ts';
import { sleep } from '../../../lib/process/retry.ts';
import { watchWithRetry } from '../../../service/watch-with-retry.ts';
import type { ConsulDependencies } from '../http/endpoint.ts';
import { Catalog } from './catalog.ts';

const VERSION = 1;
/** Minimum time in ms between two saves. Each instance adds 1 ms, which bounds the CPU time for a large catalog. */
const SAVE_INTERVAL_MS = 1_000;
/** Interval in ms at which an unchanged catalog is saved, since a refused agent learns of no revocation. */
const REFRESH_MS = 50_000;
/** Time in ms for which a denied service is not asked for again without a change, since the nodes log denials. */
const DENIED_MS = 600_000;
const NODE_CHECK_MS = 100;

type CatalogCopyDependencies = Pick<
  ConsulDependencies,
  'client' | 'catalog' | 'callers' | 'guard' | 'contact' | 'onNote'
>;

interface Saved extends Pick<Client, 'clusterId' | 'clusterNumber' | 'endpoints'> {
  readonly version: number;
  /** When a leader last confirmed the catalog. */
  readonly wallMs: number;
  readonly revision: number;
  readonly instances: readonly ServiceInstance[];
  /** Whether authentication was on. Otherwise the instances are not for callers on other hosts. */
  readonly isEnforced?: boolean;
}

/** The part of the catalog that anonymous callers may see, on disk, from which an agent starts during an outage. */
export class CatalogCopy {
  readonly #dependencies: CatalogCopyDependencies;
  readonly #file: string | undefined;
  /** Services that anonymous callers may not see, with the time of the denial. */
  readonly #denied = new Map<string, number>();
  /** The last change of permissions that those denials reflect. */
  #deniedRevision = 0;
  #isDiscarded = false;
  #hasFailed = false;
  /** Resolves when no write is in progress. */
  written: Promise<void> = Promise.resolve();

  constructor(directory: string | undefined, dependencies: CatalogCopyDependencies) {
    this.#file = directory === undefined ? undefined : join(directory, 'catalog.json');
    this.#dependencies = dependencies;
  }

  /** Fills the catalog from the copy, unless the cluster has filled it. */
  async load(connectAnonymously: () => Client, signal: AbortSignal): Promise<void> {
    const { client, catalog, callers, guard, contact, onNote } = this.#dependencies;
    const saved = this.#file === undefined ? undefined : await readCopy(this.#file);
    if (catalog.isLive) return;
    if (this.#isDiscarded || saved?.endpoints.some((each) => client.endpoints.includes(each)) !== true)
      return onNote(
        'the cluster is unavailable, and there is no copy of its catalog: queries fail until it responds',
      );
    catalog.fill(saved.instances, saved.revision);
    callers.assumePublic(catalog.services);
    if (saved.isEnforced !== undefined) guard.assume({ isEnforced: saved.isEnforced });
    contact.backdate(Date.now() - saved.wallMs);
    onNote(`the cluster is unavailable: serving the catalog in ${this.#file} to callers without a token`);
    void this.#checkNodes(saved, connectAnonymously(), signal);
  }

  /** Stops serving the copy, because a node contradicts it. */
  discard(reason: string): void {
    const { catalog, onNote } = this.#dependencies;
    if (catalog.isLive || this.#isDiscarded) return;
    this.#isDiscarded = true;
    catalog.clear();
    onNote(`the catalog on disk is not used: ${reason}`);
  }

  /** Keeps the copy current. This also caches the anonymous permissions, which DNS needs during an outage. */
  follow(signal: AbortSignal): void {
    const { catalog, callers, guard } = this.#dependencies;
    let last = { state: '', timeMs: 0, count: 0 };
    void watchWithRetry(signal, async () => {
      while (!signal.aborted) {
        const state = `${catalog.fills} ${catalog.revision} ${callers.changes}`;
        const timeMs = performance.now();
        if (state !== last.state || timeMs - last.timeMs > REFRESH_MS) {
          // Read first: if authentication is enabled during the wait, the list may still have every service.
          const isEnforced = guard.isEnforced === true;
          const instances = (await this.#publicServices(timeMs)).flatMap((name) => catalog.instancesOf(name));
          signal.throwIfAborted();
          this.written = this.#save({ instances, isEnforced });
          await this.written;
          last = { state, timeMs, count: instances.length };
        }
        await sleep(SAVE_INTERVAL_MS + last.count, { signal, ref: false });
      }
    });
  }

  /** Discards the copy if a node belongs to another cluster, or refuses the agent or anonymous callers. */
  async #checkNodes(saved: Saved, connected: Client, signal: AbortSignal): Promise<void> {
    const { client, catalog } = this.#dependencies;
    await using anonymous = connected;
    anonymous.ready().catch(() => undefined);
    while (!catalog.isLive && !signal.aborted) {
      const denial = client.channel.provisionalDenial ?? anonymous.channel.provisionalDenial;
      if (denial !== undefined) return this.discard(denial);
      if (differs(client.clusterId, saved.clusterId) || differs(client.clusterNumber, saved.clusterNumber))
        return this.discard('it belongs to another cluster');
      await sleep(NODE_CHECK_MS, { signal, ref: false });
    }
  }

  async #publicServices(nowMs: number): Promise<readonly string[]> {
    const { catalog, callers } = this.#dependencies;
    const { changedRevision } = callers;
    const needsNode = changedRevision !== this.#deniedRevision;
    if (needsNode) this.#denied.clear();
    for (const [name, sinceMs] of this.#denied) if (nowMs - sinceMs > DENIED_MS) this.#denied.delete(name);
    const candidates = catalog.services.filter((name) => !this.#denied.has(name));
    const visible = new Set(
      candidates.length === 0 ? [] : await callers.visible(undefined, candidates, { needsNode }),
    );
    this.#deniedRevision = changedRevision;
    for (const name of candidates) if (!visible.has(name)) this.#denied.set(name, nowMs);
    return [...visible];
  }

  async #save(content: Required<Pick<Saved, 'instances' | 'isEnforced'>>): Promise<void> {
    if (this.#file === undefined) return;
    const { client, catalog, contact, onNote } = this.#dependencies;
    const { clusterId, clusterNumber, endpoints } = client;
    const age = { wallMs: Date.now() - contact.ageMs, revision: catalog.revision };
    const saved: Saved = { version: VERSION, clusterId, clusterNumber, endpoints, ...age, ...content };
    try {
      await persistFile(this.#file, `${JSON.stringify(saved)}\n`);
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed) onNote(`the copy of the catalog was not saved: ${errorMessage(error)}`);
      this.#hasFailed = true;
    }
  }
}

/** Returns undefined if the file is missing or damaged. */
async function readCopy(file: string): Promise<Saved | undefined> {
  try {
    const saved = JSON.parse(await readFile(file, 'utf8')) as Saved;
    // Fill a throwaway catalog first, so that damaged instances throw here and not in the catalog that is served.
    new Catalog().fill(saved.instances, saved.revision);
    return saved.version === VERSION && Array.isArray(saved.endpoints) ? saved : undefined;
  } catch {
    return undefined;
  }
}

function differs<T>(one: T | undefined, other: T | undefined): boolean {
  return one !== undefined && other !== undefined && one !== other;
}
