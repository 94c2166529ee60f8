import { binaryText, bytesText } from '../../../src/client/bytes.ts';
import type { Order, Product } from '../../../src/core/machine/features/shop/shop-types.ts';
import { fromKvRow } from '../../../src/core/machine/store/keys/kv-records.ts';
import type { KvRow } from '../../../src/core/machine/store/keys/kv-records.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { readBackup } from '../../../src/node/backup/backup-file.ts';
import { deepEqual } from '../../../src/testing/simulation/deep-equal.ts';
import { storedBackup } from '../../support/stored-backup.ts';
import type { FinalKey, FinalState } from './checks/evidence.ts';

/** Records of a backup that clients can read, decoded from its file. */
export interface BackupContents extends Omit<FinalState, 'instances'> {
  readonly revision: number;
  /** The keys that have a TTL or a lease. */
  readonly expiring: ReadonlySet<string>;
}

const RECORD_PREFIXES = { key: 'kv/', product: 'shop/p/', order: 'shop/o/' } as const;

export async function readContents(file: string): Promise<BackupContents> {
  const keys = new Map<string, FinalKey>();
  const expiring = new Set<string>();
  const products: Product[] = [];
  const orders: Order[] = [];
  const { header, records } = await readBackup(storedBackup(file));
  for await (const part of records()) {
    for (const { key, encoded } of part) {
      if (key.startsWith(RECORD_PREFIXES.key)) {
        const { value, version, modRevision, life } = fromKvRow(msgpackCodec.decode(encoded) as KvRow);
        const name = binaryText(key.slice(RECORD_PREFIXES.key.length));
        keys.set(name, { text: bytesText(value), version, modRevision });
        if (life !== undefined) expiring.add(name);
      }
      if (key.startsWith(RECORD_PREFIXES.product)) products.push(msgpackCodec.decode(encoded) as Product);
      if (key.startsWith(RECORD_PREFIXES.order)) orders.push(msgpackCodec.decode(encoded) as Order);
    }
  }
  return { revision: header.revision, keys, expiring, products, orders };
}

/**
 * Describes each difference between a backup and a new cluster that was restored from it. Reservations, TTLs and leases
 * also expire in the restored cluster, so an order or a product may have changed since, and such a key may be gone.
 * Everything else must be unchanged.
 */
export function differences(backup: BackupContents, found: FinalState): readonly string[] {
  const unexpired = [...backup.keys].filter(([key]) => !backup.expiring.has(key) || found.keys.has(key));
  return [
    ...differing('key', new Map(unexpired), found.keys, backup.revision),
    ...differing(
      'product',
      byId(backup.products, 'productId'),
      byId(found.products, 'productId'),
      backup.revision,
    ),
    ...differing('order', byId(backup.orders, 'orderId'), byId(found.orders, 'orderId'), backup.revision),
    ...found.instances.map((instance) => `instance ${instance} is there, which never registered`),
  ];
}

function differing<Id extends string | number>(
  what: string,
  before: ReadonlyMap<Id, { readonly modRevision?: number }>,
  after: ReadonlyMap<Id, { readonly modRevision?: number }>,
  revision: number,
): readonly string[] {
  const added = [...after.keys()].filter((id) => !before.has(id)).map((id) => `${what} ${id} is new`);
  const changed = [...before].flatMap(([id, record]) => {
    const found = after.get(id);
    if (found === undefined) return [`${what} ${id} is missing`];
    const isLater = what !== 'key' && (found.modRevision ?? 0) > revision;
    return isLater || deepEqual(record, found) ? [] : [`${what} ${id} differs`];
  });
  return [...added, ...changed];
}

function byId<Name extends string, T extends Readonly<Record<Name, number>>>(
  records: readonly T[],
  name: Name,
): ReadonlyMap<number, T> {
  return new Map(records.map((record) => [record[name], record]));
}
