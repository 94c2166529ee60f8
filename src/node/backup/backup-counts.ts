import {
  COLLECTION_PREFIX,
  type Usage,
  USAGE_PREFIX,
} from '../../core/machine/features/collection/collection-records.ts';
import { COLLECTIONS } from '../../core/machine/features/collection/collection-requests.ts';
import { fromKvRow, type KvRow } from '../../core/machine/store/keys/kv-records.ts';
import { TRUST_STORE_KEYS } from '../../lib/base/gateway-store-keys.ts';
import { msgpackCodec } from '../../lib/codec/msgpack-codec.ts';
import type { BackupRecord } from './backup-file.ts';

const TRUSTS: ReadonlySet<string> = new Set(TRUST_STORE_KEYS.map((key) => `kv/${key}`));
const COLLECTION_RECORDS = `${COLLECTIONS}/${COLLECTION_PREFIX}`;
const USAGE_RECORDS = `${COLLECTIONS}/${USAGE_PREFIX}`;

/** Counts the items in a backup that operators recognize, such as keys and services. */
export class BackupCounts {
  keys = 0;
  /** Number of permanent keys, which a restored cluster must have. The other keys expire, or are not restored. */
  lastingKeys = 0;
  collections = 0;
  documents = 0;
  users = 0;
  products = 0;
  orders = 0;
  /** Whether the cluster has users and permissions. */
  hasAuth = false;
  readonly #services = new Set<string>();

  /** Number of services that had an instance. */
  get services(): number {
    return this.#services.size;
  }

  add(part: readonly BackupRecord[]): void {
    for (const { key, encoded } of part) {
      if (key.startsWith('kv/')) {
        this.keys++;
        const isLasting = fromKvRow(msgpackCodec.decode(encoded) as KvRow).life === undefined;
        if (isLasting && !TRUSTS.has(key)) this.lastingKeys++;
      } else if (key.startsWith('registry/i/')) this.#services.add(key.split('/', 3)[2] ?? '');
      else if (key.startsWith(COLLECTION_RECORDS)) this.collections++;
      else if (key.startsWith(USAGE_RECORDS))
        this.documents += (msgpackCodec.decode(encoded) as Usage).documents;
      else if (key.startsWith('shop/u/')) this.users++;
      else if (key.startsWith('shop/p/')) this.products++;
      else if (key.startsWith('shop/o/')) this.orders++;
      else if (key === 'kvorum-auth/secret') this.hasAuth = true;
    }
  }
}
