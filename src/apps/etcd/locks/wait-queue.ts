/**
 * Wait queue for a distributed lock or an election. Each waiter is a key `name/lease`, and the oldest one is the holder.
 * etcd's client libraries implement locks with the same keys, so they interoperate with callers of these RPCs.
 */

import type { Client } from '../../../client/client.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import { op } from '../../../client/txn/operations.ts';
import type { Revision } from '../../../lib/base/flavor.ts';
import { unlessCode } from '../../../lib/base/unless-code.ts';
import type { CallContext } from '../calls/etcd-call.ts';
import { refusalOf } from '../keys/txn-refusal.ts';
import { grant } from '../leases/lease-calls.ts';

/** TTL in seconds of the lease that the server grants if the caller names none, as in etcd. */
const LEASE_TTL = 60;
/** Timeout in ms for removing the key of a caller that has disconnected. */
const DEQUEUE_TIMEOUT_MS = 5_000;

export interface AcquireRequest {
  readonly name: Uint8Array;
  /** Lease of the waiter; 0 requests a new lease that expires after a minute. */
  readonly lease: bigint;
  readonly value: Uint8Array;
}

export interface Waiter {
  readonly key: Uint8Array;
  readonly lease: bigint;
  /** Revision at which the key was created. */
  readonly rev: Revision;
}

/** A waiter that has reached the front of the queue. */
export interface Holder {
  readonly waiter: Waiter;
  /** A revision at which the waiter is the holder. It is later than every write of the previous holder. */
  readonly revision: Revision;
}

/** Returns the key prefix of all waiters for a name. */
export function waiterPrefix(name: Uint8Array): Uint8Array {
  return Buffer.concat([name, Buffer.from('/')]);
}

/**
 * Joins the wait queue and waits to reach its front. Calls with the same lease share one position in the queue.
 * Leaves the queue if the caller disconnects. Resolves to undefined if the lease expires in the meantime.
 */
export async function enqueueAndWait(
  request: AcquireRequest,
  context: CallContext,
): Promise<Holder | undefined> {
  const { client, timeoutMs } = context;
  const waiter = await enqueue(request, context);
  const prefix = waiterPrefix(request.name);
  try {
    let revision = await frontRevision(prefix, waiter, context);
    if (revision !== undefined) return { waiter, revision };
    while (revision === undefined) revision = await frontRevision(prefix, waiter, context);
    const entry = await client.kv.get(waiter.key, { timeoutMs });
    return entry?.createRevision === waiter.rev ? { waiter, revision } : undefined;
  } catch (error) {
    await dequeue(client, waiter, DEQUEUE_TIMEOUT_MS).catch(() => undefined);
    throw error;
  }
}

/** Sets the value of a waiter. Resolves to the revision; undefined if the waiter is no longer in the queue. */
export async function setValue(
  { client, timeoutMs }: CallContext,
  { key, rev, lease }: Waiter,
  value: Uint8Array,
): Promise<Revision | undefined> {
  const outcome = await client
    .txn()
    .if(key, 'createRevision', '=', rev)
    .do(op.put(key, value, { lease }))
    .commit({ timeoutMs });
  if (outcome.kind === 'refused') throw refusalOf(outcome);
  return outcome.kind === 'success' ? outcome.revision : undefined;
}

/** Leaves the wait queue. Does nothing if the waiter is already gone. */
export async function dequeue(
  client: Client,
  { key, rev }: Pick<Waiter, 'key' | 'rev'>,
  timeoutMs: number,
): Promise<Revision> {
  const { revision } = await client
    .txn()
    .if(key, 'createRevision', '=', rev)
    .do(op.delete(key))
    .commit({ timeoutMs });
  return revision;
}

/** Finds the oldest waiter or, with `before`, the newest waiter created before that revision. */
export async function findWaiter(
  { client, timeoutMs }: CallContext,
  prefix: Uint8Array,
  before?: Revision,
): Promise<{ readonly entry: KeyValue | undefined; readonly revision: Revision }> {
  const older = before === undefined ? {} : { createRevisionMax: before - 1, reverse: true };
  const query = { timeoutMs, limit: 1, sortBy: 'createRevision', ...older } as const;
  const { entries, revision } = await client.kv.range({ prefix }, query);
  return { entry: entries[0], revision };
}

async function enqueue(
  { name, lease: requestedLease, value }: AcquireRequest,
  context: CallContext,
): Promise<Waiter> {
  const { client, timeoutMs } = context;
  const lease =
    requestedLease === 0n ? ((await grant({ ID: 0n, TTL: LEASE_TTL }, context)).ID ?? 0n) : requestedLease;
  const key = Buffer.concat([waiterPrefix(name), Buffer.from(lease.toString(16))]);
  const outcome = await client
    .txn()
    .if(key, 'missing')
    .do(op.put(key, value, { lease }))
    .else(op.get(key))
    .commit({ timeoutMs });
  if (outcome.kind === 'refused') throw refusalOf(outcome);
  if (outcome.kind === 'success') return { key, lease, rev: outcome.revision };
  const [present] = outcome.results;
  const waiter = { key, lease, rev: present?.createRevision ?? outcome.revision };
  const isSame = present !== undefined && Buffer.compare(present.value, value) === 0;
  if (!isSame) await setValue(context, waiter, value);
  return waiter;
}

/** Returns the current revision if no older waiter is left. Otherwise waits until the predecessor leaves. */
async function frontRevision(
  prefix: Uint8Array,
  { rev }: Waiter,
  context: CallContext,
): Promise<Revision | undefined> {
  const { entry, revision } = await findWaiter(context, prefix, rev);
  if (entry === undefined) return revision;
  const { client, signal } = context;
  await using changes = client.watch({
    key: entry.keyBytes,
    only: 'delete',
    fromRevision: revision + 1,
    signal,
  });
  // If the watched revisions were compacted, `enqueueAndWait` checks the queue again.
  await unlessCode(changes.next(), 'REVISION_COMPACTED');
  return undefined;
}
