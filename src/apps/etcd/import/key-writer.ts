import { toBinary } from '../../../client/bytes.ts';
import type { Client } from '../../../client/client.ts';
import { toLeaseId } from '../../../client/lease/lease-id.ts';
import { op } from '../../../client/txn/operations.ts';
import { IMPORT_KEYS_MAX, MVCC_REQUESTS } from '../../../core/machine/store/history/mvcc-requests.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import type { Message } from '../messages/messages.ts';
import type { EtcdSource } from './etcd-source.ts';

/** Maximum bytes of keys and values per command, unless a single key is larger. */
const BYTES_MAX = 1_024 * 1_024;

/** The new state of one key. */
export interface KeyChange {
  readonly kv: Message<'KeyValue'>;
  readonly isDeleted?: boolean;
}

/** Writes changes from etcd to the store, either with etcd's revisions or as ordinary puts and deletions. */
export class KeyWriter {
  readonly #client: Client;
  /** Why the keys get new revisions; undefined if they keep those of etcd. */
  readonly obstacle: string | undefined;
  /** Number of keys that got a new mod revision, because a client of this cluster had also written them. */
  renumbered = 0;

  private constructor(client: Client, obstacle: string | undefined) {
    this.#client = client;
    this.obstacle = obstacle;
  }

  /** Asks the cluster whether the keys can keep their revisions. */
  static async open(
    client: Client,
    { name: source, revision }: Pick<EtcdSource, 'name' | 'revision'>,
    { isDryRun = false }: { readonly isDryRun?: boolean } = {},
  ): Promise<KeyWriter> {
    try {
      const begin = { kind: 'begin-import', source, revision, isDryRun } as const;
      const { result } = await client.machine(MVCC_REQUESTS).command(begin);
      const isAccepted = result.kind === 'import-begun' && result.isAccepted;
      return new KeyWriter(client, isAccepted ? undefined : 'the cluster has user keys');
    } catch (error) {
      if (!(error instanceof StoreError && error.code === 'DENIED')) throw error;
      return new KeyWriter(client, error.message);
    }
  }

  /** Returns a writer that writes in the same way, through another client. */
  withClient(client: Client): KeyWriter {
    return new KeyWriter(client, this.obstacle);
  }

  /**
   * Writes one batch from `batchesOf` atomically.
   *
   * @param revision - etcd revision that the store must reach, besides those of the changes
   */
  async write(changes: readonly KeyChange[], revision = 0): Promise<void> {
    if (this.obstacle !== undefined) return this.#transact(changes);
    const { result } = await this.#client.machine(MVCC_REQUESTS).command({
      kind: 'import',
      revision: Math.max(revision, ...changes.map(({ kv }) => kv.mod_revision)),
      deleted: changes.filter(({ isDeleted }) => isDeleted === true).map(({ kv }) => toBinary(kv.key)),
      keys: changes
        .filter(({ isDeleted }) => isDeleted !== true)
        .map(({ kv }) => ({
          key: toBinary(kv.key),
          value: kv.value,
          createRevision: kv.create_revision,
          modRevision: kv.mod_revision,
          version: kv.version,
          ...(kv.lease !== 0n && { lease: toLeaseId(kv.lease) }),
        })),
    });
    if (result.kind === 'imported') this.renumbered += result.renumbered;
    else if ('reason' in result && result.reason === 'lease-gone')
      throw new StoreError('LEASE_GONE', 'the lease of a key has expired');
    else throw new StoreError('BAD_REQUEST', 'the lease of a key has too many keys');
  }

  async #transact(changes: readonly KeyChange[]): Promise<void> {
    const operations = changes.map(({ kv: { key, value, lease }, isDeleted }) =>
      isDeleted === true ? op.delete(key) : op.put(key, value, lease === 0n ? {} : { lease }),
    );
    const outcome = await this.#client
      .txn()
      .do(...operations)
      .commit();
    if (outcome.kind === 'refused') throw new StoreError('BAD_REQUEST', outcome.message);
  }
}

/** Splits changes into batches that each fit into one command. */
export async function* batchesOf(
  changes: AsyncIterable<KeyChange> | Iterable<KeyChange>,
): AsyncGenerator<readonly KeyChange[], void, undefined> {
  let batch: KeyChange[] = [];
  let bytes = 0;
  for await (const change of changes) {
    const more = change.kv.key.length + change.kv.value.length;
    if (batch.length === IMPORT_KEYS_MAX || (batch.length > 0 && bytes + more > BYTES_MAX)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(change);
    bytes += more;
  }
  if (batch.length > 0) yield batch;
}
