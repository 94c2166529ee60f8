import { toBinary } from '../../../client/bytes.ts';
import type { Client } from '../../../client/client.ts';
import { isReservedKey } from '../../../core/machine/store/keys/kv-limits.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { type Message, MESSAGES } from '../messages/messages.ts';
import type { EtcdSource } from './etcd-source.ts';
import type { ImportedLeases } from './imported-leases.ts';
import { batchesOf, type KeyChange, type KeyWriter } from './key-writer.ts';

const CONCURRENCY = 256;
/**
 * Keys of etcd's last revisions are written last, in order. Each batch takes a revision, so the store would otherwise
 * pass etcd's revision, and a watch could not resume there.
 */
const LAST_REVISIONS = 2_000;

type Entry = Message<'KeyValue'>;

export interface EtcdImportResult {
  /** Number of keys that now have etcd's value. */
  readonly keys: number;
  /** Number of existing keys that were left unchanged. */
  readonly kept: number;
  readonly leases: number;
  /** Keys that the store rejected, each with the reason. */
  readonly refused: readonly string[];
}

export interface EtcdImportOptions {
  readonly leases: ImportedLeases;
  readonly writer: KeyWriter;
  /** Whether to leave existing keys unchanged. */
  readonly keeps: boolean;
  /** Called after each key. */
  readonly onKey: () => void;
  readonly signal?: AbortSignal;
}

/** Copies all leases and keys from etcd. */
export async function importEtcd(
  client: Client,
  source: EtcdSource,
  options: EtcdImportOptions,
): Promise<EtcdImportResult> {
  const leases = source.leases.entries();
  const grant = async (): Promise<void> => {
    for (const [id, seconds] of leases) await options.leases.add(id, seconds);
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, grant));
  const counts: Counts = { keys: 0, kept: 0, refused: [] };
  const copy = options.writer.obstacle === undefined ? copyWithRevisions : copyValues;
  await copy(client, source, options, counts);
  return { ...counts, leases: source.leases.size };
}

interface Counts {
  keys: number;
  kept: number;
  readonly refused: string[];
}

async function copyWithRevisions(
  client: Client,
  source: EtcdSource,
  { writer, keeps, onKey, signal }: EtcdImportOptions,
  counts: Counts,
): Promise<void> {
  const existing = new Set<string>();
  for await (const { keyBytes } of client.kv.scan({ prefix: '' }, { keysOnly: true }))
    existing.add(toBinary(keyBytes));
  async function* changes(): AsyncGenerator<KeyChange> {
    const last: KeyChange[] = [];
    for await (const kv of source.entries()) {
      onKey();
      if (existing.delete(toBinary(kv.key)) && keeps) counts.kept++;
      else if (kv.mod_revision > source.revision - LAST_REVISIONS) last.push({ kv });
      else yield { kv };
    }
    // The remaining user keys come from an earlier import, and etcd has deleted them since.
    const empty = MESSAGES.KeyValue.decode(Buffer.alloc(0));
    for (const key of keeps ? [] : existing)
      if (!isReservedKey(key)) yield { kv: { ...empty, key: Buffer.from(key, 'latin1') }, isDeleted: true };
    yield* last.sort((a, b) => a.kv.mod_revision - b.kv.mod_revision);
  }
  let reached = -1;
  const write = async (batch: readonly KeyChange[]): Promise<void> => {
    signal?.throwIfAborted();
    try {
      await writer.write(batch);
      counts.keys += batch.filter(({ isDeleted }) => isDeleted !== true).length;
      reached = Math.max(reached, ...batch.map(({ kv }) => kv.mod_revision));
    } catch (error) {
      const [first] = batch;
      const refusal = first && refusalOf(first.kv, error);
      if (batch.length === 1 && refusal !== undefined) return void counts.refused.push(refusal);
      // Bisects the batch to find the keys that the store rejects.
      await write(batch.slice(0, batch.length >> 1));
      await write(batch.slice(batch.length >> 1));
    }
  };
  for await (const batch of batchesOf(changes())) await write(batch);
  if (reached < source.revision) await writer.write([], source.revision);
}

async function copyValues(
  client: Client,
  source: EtcdSource,
  { keeps, onKey, signal }: EtcdImportOptions,
  counts: Counts,
): Promise<void> {
  const entries = source.entries()[Symbol.asyncIterator]();
  const worker = async (): Promise<void> => {
    for (let next = await entries.next(); next.done !== true; next = await entries.next()) {
      signal?.throwIfAborted();
      const entry = next.value;
      const result = await put(client, entry, keeps).catch((error: unknown) => refusalOf(entry, error));
      if (result === 'put') counts.keys++;
      else if (result === 'kept') counts.kept++;
      else counts.refused.push(result);
      onKey();
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, worker));
}

async function put(client: Client, entry: Entry, keeps: boolean): Promise<'put' | 'kept'> {
  const { key, value, lease } = entry;
  const options = lease === 0n ? {} : { lease };
  if (!keeps) {
    await client.kv.put(key, value, options);
    return 'put';
  }
  const result = await client.kv.compareAndSet(key, { modRevision: 0 }, value, options);
  return result.kind === 'put' ? 'put' : 'kept';
}

/**
 * Describes why the store rejected a key.
 *
 * @throws `error`, unless it concerns only this key
 */
function refusalOf({ key }: Entry, error: unknown): string {
  const isOwn =
    error instanceof StoreError && ['KEY_INVALID', 'VALUE_TOO_LARGE', 'LEASE_GONE'].includes(error.code);
  if (!isOwn) throw error;
  return `${Buffer.from(key).toString().slice(0, 100)}: ${error.message}`;
}
