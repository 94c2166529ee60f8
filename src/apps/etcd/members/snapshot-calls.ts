import { createHash } from 'node:crypto';
import { requestBackup } from '../../../client/cluster/request-backup.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { snapshotPadding } from '../../../lib/files/snapshot-padding.ts';
import { type CallContext, type EtcdCall, stream, unary } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import { ETCD_VERSION } from '../etcd-version.ts';
import type { Draft, Message } from '../messages/messages.ts';

/** Time in ms within which a node must start to send the backup. */
const BACKUP_START_MS = 10_000;

/** The maintenance calls that read the whole store. */
export const SNAPSHOT_CALLS: readonly EtcdCall[] = [
  unary({
    name: 'etcdserverpb.Maintenance/HashKV',
    path: '/v3/maintenance/hashkv',
    request: 'HashKVRequest',
    response: 'HashKVResponse',
    handle: hashKeys,
  }),
  stream({
    name: 'etcdserverpb.Maintenance/Snapshot',
    path: '/v3/maintenance/snapshot',
    request: 'EmptyRequest',
    response: 'SnapshotResponse',
    handle: sendBackup,
  }),
];

/** Sends a Kvorum backup, followed by the padding and the SHA-256 hash that etcd's clients expect after a snapshot. */
async function sendBackup(
  _: unknown,
  send: (response: Draft<'SnapshotResponse'>) => Promise<void>,
  { client, signal }: CallContext,
): Promise<void> {
  const call = { timeoutMs: BACKUP_START_MS, signal };
  const hash = createHash('sha256');
  let bytes = 0;
  // Once the nodes have accepted the caller's token, a denial can only mean that a permission is missing.
  await client.machine('sessions').query({ kind: 'count' }, call);
  const backup = await requestBackup({ client, call }).catch((cause: unknown) => {
    const isDenied = cause instanceof StoreError && cause.code === 'DENIED';
    throw isDenied ? new EtcdError('permission-denied', 'permission denied', { cause }) : cause;
  });
  for await (const blob of backup) {
    hash.update(blob);
    bytes += blob.length;
    await send({ blob, version: ETCD_VERSION });
  }
  const padding = snapshotPadding(bytes);
  await send({ blob: Buffer.concat([padding, hash.update(padding).digest()]), version: ETCD_VERSION });
}

/**
 * Hashes the keys that this server's node has at one revision. Leases are left out, because the history does not
 * always retain them.
 */
async function hashKeys(
  request: Message<'HashKVRequest'>,
  { client, node, header, signal, timeoutMs }: CallContext,
): Promise<Draft<'HashKVResponse'>> {
  if (header().member_id === 0n) throw new StoreError('UNREACHABLE', 'the node has not responded yet');
  // A rejected token fails at once on the client's main connection, whereas a read from one node would time out.
  await client.kv.range(
    { prefix: '' },
    { consistency: 'stale', limit: 1, keysOnly: true, signal, timeoutMs },
  );
  const read = { from: Number(header().member_id), signal, timeoutMs };
  // A linearizable read lets a follower catch up first, so that idle members hash the same revision.
  const consistency = node.leader === undefined ? 'stale' : 'linearizable';
  const current = await client.kv.range({ prefix: '' }, { ...read, consistency, limit: 1, keysOnly: true });
  const revision = request.revision > 0 ? request.revision : current.revision;
  const hash = createHash('sha256');
  for await (const entry of client.kv.scan({ prefix: '' }, { ...read, consistency: 'stale', revision })) {
    const { keyBytes, value, createRevision, modRevision, version } = entry;
    hash.update(`${keyBytes.length} ${value.length} ${createRevision} ${modRevision} ${version} `);
    hash.update(keyBytes).update(value);
  }
  const compacted = node.status?.compactedRevision ?? 0;
  return {
    header: header(current.revision),
    hash: hash.digest().readUInt32BE(),
    // etcd reports -1 before the first compaction.
    compact_revision: compacted === 0 ? -1 : compacted,
    hash_revision: revision,
  };
}
