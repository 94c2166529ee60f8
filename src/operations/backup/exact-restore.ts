import type { KvClient } from '../../client/kv/kv-client.ts';
import type { CallOptions } from '../../client/options.ts';
import type { BackedUpKey } from '../../node/backup/backup-keys.ts';
import { comparePrefix, type KeyDifference } from './compare-prefix.ts';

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
    let [batch, bytes]: [KeyChange[], number] = [[], 0];
    const flush = async (): Promise<void> => {
      await Promise.all(
        batch.map(async (change) => {
          if (await this.#write(change)) counts[change.kind]++;
        }),
      );
      [batch, bytes] = [[], 0];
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

function noCounts(): DifferenceCounts {
  return { added: 0, changed: 0, removed: 0, unchanged: 0, leased: 0 };
}

function isChange(difference: KeyDifference): difference is KeyChange {
  return difference.kind !== 'unchanged' && difference.kind !== 'leased';
}
