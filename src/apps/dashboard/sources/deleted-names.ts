import { fromBinary, toBinary } from '../../../client/bytes.ts';
import type { Client } from '../../../client/client.ts';
import { ifAllowed } from '../../../client/if-allowed.ts';
import type { ReadOptions } from '../../../client/options.ts';
import type { KvRevision } from '../../../core/machine/store/keys/kv-types.ts';
import { unlessCode } from '../../../lib/base/unless-code.ts';

/** What is known of the kept revisions of one prefix. */
interface Scan {
  /** The newest revision that was read. */
  readonly newest: number;
  /** For each name, the last revision that may have deleted a key of it. */
  readonly deletions: ReadonlyMap<string, number>;
}

/**
 * Finds the names at one level of keys under which a kept history has a deletion. A name is a binary string, and that of a
 * folder ends with `/`. Each poll reads only the revisions since the last one.
 */
export class DeletedNames {
  readonly #client: Client;
  readonly #call: ReadOptions;
  readonly #level: string;
  readonly #scans = new Map<string, Scan>();

  constructor(client: Client, level: Uint8Array, signal: AbortSignal) {
    this.#client = client;
    this.#call = { signal, consistency: 'stale' };
    this.#level = toBinary(level);
  }

  /** Returns the names in order. Some of them may exist again, or still. */
  async read(): Promise<readonly string[]> {
    const own = await this.#readKept(this.#level);
    if (own !== undefined) return own.toSorted();
    const names = new Set<string>();
    for (const kept of (await ifAllowed(this.#client.past.prefixes(this.#call))) ?? []) {
      const prefix = toBinary(kept.prefix);
      if (!prefix.startsWith(this.#level) || kept.revisions === 0) continue;
      // A folder with kept revisions that is not listed has lost all its keys, so those need not be read.
      const top = this.#nameOf(prefix);
      for (const name of top.endsWith('/') ? [top] : ((await this.#readKept(prefix)) ?? [])) names.add(name);
    }
    return [...names].sort();
  }

  /** Returns undefined unless the prefix lies within a kept one. */
  async #readKept(prefix: string): Promise<readonly string[] | undefined> {
    const { past } = this.#client;
    const bytes = fromBinary(prefix);
    const floor = await unlessCode(past.keptFloor(bytes, this.#call), 'BAD_REQUEST', 'DENIED');
    if (floor === undefined) return undefined;
    const known = this.#scans.get(prefix);
    const deletions = new Map([...(known?.deletions ?? [])].filter(([, revision]) => revision > floor));
    let newest = known?.newest ?? 0;
    // After the first poll, the first revision usually ends the listing.
    for await (const each of past.revisions(bytes, { ...this.#call, ...(known && { pageSize: 1 }) })) {
      if (each.revision <= (known?.newest ?? 0)) break;
      newest = Math.max(newest, each.revision);
      for (const name of await this.#namesIn(each, bytes))
        deletions.set(name, Math.max(each.revision, deletions.get(name) ?? 0));
    }
    this.#scans.set(prefix, { newest, deletions });
    return [...deletions.keys()];
  }

  async #namesIn({ revision, changes, count }: KvRevision, prefix: Uint8Array): Promise<readonly string[]> {
    // A revision lists its keys as text, and only the first ones.
    if (count === changes.length && !changes.some(({ key }) => key.includes('\ufffd')))
      return changes.flatMap(({ kind, key }) => (kind === 'delete' ? this.#nameOf(toBinary(key)) : []));
    if (revision === 1) return [];
    const earlier = this.#client.kv.list(prefix, { ...this.#call, keysOnly: true, revision: revision - 1 });
    const names = Array.fromAsync(earlier, ({ keyBytes }) => toBinary(keyBytes));
    return (await unlessCode(names, 'REVISION_COMPACTED')) ?? [];
  }

  /** Returns the key itself, or the folder at this level that contains it. */
  #nameOf(key: string): string {
    const slash = key.indexOf('/', this.#level.length);
    return slash < 0 ? key : key.slice(0, slash + 1);
  }
}
