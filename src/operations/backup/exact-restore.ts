import type { KeyValue } from '../../client/kv/key-value.ts';
import type { KvClient } from '../../client/kv/kv-client.ts';
import type { CallOptions } from '../../client/options.ts';
import { INTERNAL_KEY_PREFIX } from '../../core/machine/store/keys/kv-limits.ts';
import { GATEWAY_KEY_PREFIX } from '../../lib/base/gateway-store-keys.ts';
import type { BackedUpKey } from '../../node/backup/backup-keys.ts';

export type KeyChange = Extract<KeyDifference, { readonly kind: 'added' | 'changed' | 'removed' }>;

/** Numbers of keys, by what a restore does to them. */
export type DifferenceCounts = Record<KeyDifference['kind'], number>;

export interface ExactRestoreOptions {
  readonly kv: KvClient;
  readonly call: CallOptions;
  readonly prefix: string;
  /** Yields the backup's keys with the prefix, sorted. Called once for each pass. */
  readonly readKeys: () => AsyncIterator<BackedUpKey, void>;
  /** Called for each key of each pass. */
  readonly onProgress?: (pass: 'compared' | 'restored' | 'verified', keys: number) => void;
}

/** Maximum number of concurrent writes, and the size of their values in bytes at which no more are added. */
const WRITES_MAX = { count: 500, bytes: 4 * 1024 * 1024 } as const;

/** How one key in the cluster differs from the backup, named after what a restore does to it. */
type KeyDifference = { readonly key: Uint8Array } & (
  | { readonly kind: 'added'; readonly saved: BackedUpKey }
  | { readonly kind: 'changed'; readonly saved: BackedUpKey; readonly modRevision: number }
  | { readonly kind: 'removed'; readonly modRevision: number }
  /** A `leased` key has a lease, in the cluster or in the backup. A restore skips it: the lease's holder owns it. */
  | { readonly kind: 'unchanged' | 'leased' }
);

/** Prefixes of keys that Kvorum maintains itself. They are compared only if the restored prefix names them. */
const RESERVED_PREFIXES: readonly string[] = [INTERNAL_KEY_PREFIX, GATEWAY_KEY_PREFIX];

/**
 * Makes a prefix of a running cluster equal to a backup, in three passes with bounded memory: `preview`, `apply` and
 * `verify`. Every write is a compare-and-swap, so a value written after the preview began is never lost.
 */
export class ExactRestore {
  readonly #options: ExactRestoreOptions;
  /** Revision at which the preview began. */
  #revision = 0;

  constructor(options: ExactRestoreOptions) {
    this.#options = options;
  }

  /** Reports what `apply` would do, and changes nothing. */
  async preview(onChange: (change: KeyChange) => void): Promise<DifferenceCounts> {
    const { kv, call, prefix } = this.#options;
    this.#revision = (await kv.range({ prefix }, { ...call, limit: 1, keysOnly: true })).revision;
    const counts = noCounts();
    for await (const difference of this.#compare('compared')) {
      counts[difference.kind]++;
      if (isChange(difference)) onChange(difference);
    }
    return counts;
  }

  /** Writes the differences. The counts omit keys that others have written since the preview. */
  async apply(): Promise<DifferenceCounts> {
    const counts = noCounts();
    let batch: KeyChange[] = [];
    let bytes = 0;
    const flush = async (): Promise<void> => {
      await Promise.all(
        batch.map(async (change) => {
          if (await this.#write(change)) counts[change.kind]++;
        }),
      );
      batch = [];
      bytes = 0;
    };
    for await (const difference of this.#compare('restored')) {
      if (!isChange(difference)) {
        counts[difference.kind]++;
        continue;
      }
      batch.push(difference);
      bytes += difference.kind === 'removed' ? 0 : difference.saved.value.length;
      if (batch.length >= WRITES_MAX.count || bytes >= WRITES_MAX.bytes) await flush();
    }
    await flush();
    return counts;
  }

  /** Reports the keys that still differ. A missing key with a TTL does not count, because it may have expired. */
  async verify(onChange: (change: KeyChange) => void): Promise<void> {
    for await (const difference of this.#compare('verified')) {
      const hasExpired = difference.kind === 'added' && difference.saved.ttlMs !== undefined;
      if (isChange(difference) && !hasExpired) onChange(difference);
    }
  }

  async *#compare(pass: 'compared' | 'restored' | 'verified'): AsyncGenerator<KeyDifference> {
    const { kv, call, prefix, readKeys, onProgress } = this.#options;
    let keys = 0;
    for await (const difference of comparePrefix(prefix, readKeys(), kv.scan({ prefix }, call))) {
      yield difference;
      onProgress?.(pass, ++keys);
    }
  }

  /** Resolves to false if the key has been written since the preview. */
  async #write(change: KeyChange): Promise<boolean> {
    const { kv, call } = this.#options;
    const modRevision = change.kind === 'added' ? 0 : change.modRevision;
    if (modRevision > this.#revision) return false;
    if (change.kind === 'removed')
      return (await kv.compareAndDelete(change.key, { modRevision }, call)).kind === 'deleted';
    const { value, ttlMs } = change.saved;
    const options = ttlMs === undefined ? call : { ...call, ttlMs };
    return (await kv.compareAndSet(change.key, { modRevision }, value, options)).kind === 'put';
  }
}

/** Returns the prefixes of Kvorum's own keys that a restore of this prefix skips. */
export function reservedWithin(prefix: string): readonly string[] {
  return RESERVED_PREFIXES.filter((each) => !prefix.startsWith(each));
}

function noCounts(): DifferenceCounts {
  return { added: 0, changed: 0, removed: 0, unchanged: 0, leased: 0 };
}

function isChange(difference: KeyDifference): difference is KeyChange {
  return difference.kind !== 'unchanged' && difference.kind !== 'leased';
}

/** Compares the keys of a backup with those of the cluster. Both must be sorted by key; neither is held in memory. */
async function* comparePrefix(
  prefix: string,
  backup: AsyncIterator<BackedUpKey, void>,
  cluster: AsyncIterator<KeyValue, void>,
): AsyncGenerator<KeyDifference, void, undefined> {
  const skipped = reservedWithin(prefix).map((each) => Buffer.from(each));
  let saved = await nextOf(backup);
  let current = await nextOf(cluster);
  for (;;) {
    const currentKey = current?.keyBytes;
    // Merge the two sorted streams. `order` is negative if only the backup has the next key, positive if only the
    // cluster has it, and 0 if both do.
    const order =
      saved === undefined ? 1 : currentKey === undefined ? -1 : Buffer.compare(saved.key, currentKey);
    const key = order <= 0 ? saved?.key : currentKey;
    if (key === undefined) return;
    if (!skipped.some((each) => each.equals(key.subarray(0, each.length))))
      yield compareKey(key, order <= 0 ? saved : undefined, order >= 0 ? current : undefined);
    if (order <= 0) saved = await nextOf(backup);
    if (order >= 0) current = await nextOf(cluster);
  }
}

function compareKey(
  key: Uint8Array,
  saved: BackedUpKey | undefined,
  current: KeyValue | undefined,
): KeyDifference {
  if (saved?.isLeased === true || current?.lease !== undefined) return { kind: 'leased', key };
  if (current === undefined)
    return saved === undefined ? { kind: 'unchanged', key } : { kind: 'added', key, saved };
  const { modRevision, value, expires } = current;
  if (saved === undefined) return { kind: 'removed', key, modRevision };
  const isSame = Buffer.compare(saved.value, value) === 0 && expires === (saved.ttlMs !== undefined);
  return isSame ? { kind: 'unchanged', key } : { kind: 'changed', key, saved, modRevision };
}

async function nextOf<Item>(items: AsyncIterator<Item, void>): Promise<Item | undefined> {
  const next = await items.next();
  return next.done === true ? undefined : next.value;
}
