import type { KeyValue } from '../../client/kv/key-value.ts';
import { INTERNAL_KEY_PREFIX } from '../../core/machine/store/keys/kv-limits.ts';
import { GATEWAY_KEY_PREFIX } from '../../lib/base/gateway-store-keys.ts';
import type { BackedUpKey } from '../../node/backup/backup-keys.ts';

/** How one key in the cluster differs from the backup, named after what a restore does to it. */
export type KeyDifference = { readonly key: Uint8Array } & (
  | { readonly kind: 'added'; readonly saved: BackedUpKey }
  | { readonly kind: 'changed'; readonly saved: BackedUpKey; readonly modRevision: number }
  | { readonly kind: 'removed'; readonly modRevision: number }
  /** A `leased` key has a lease, now or in the backup. It belongs to the lease's process, so a restore skips it. */
  | { readonly kind: 'unchanged' | 'leased' }
);

/** Prefixes of keys that Kvorum maintains itself. They are compared only if the restored prefix names them. */
const RESERVED_PREFIXES: readonly string[] = [INTERNAL_KEY_PREFIX, GATEWAY_KEY_PREFIX];

/** Compares the keys of a backup with those of the cluster. Both must be sorted by key; neither is held in memory. */
export async function* comparePrefix(
  prefix: string,
  backup: AsyncIterator<BackedUpKey, void>,
  cluster: AsyncIterator<KeyValue, void>,
): AsyncGenerator<KeyDifference, void, undefined> {
  const skipped = RESERVED_PREFIXES.filter((each) => !prefix.startsWith(each)).map((each) =>
    Buffer.from(each),
  );
  let [saved, current] = [await nextOf(backup), await nextOf(cluster)];
  for (;;) {
    const currentKey = current?.keyBytes;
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
