import { type CallContext, type EtcdCall, unary } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import type { Draft, Message } from '../messages/messages.ts';
import { enqueueAndWait } from './wait-queue.ts';

export const LOCK_CALLS: readonly EtcdCall[] = [
  unary({
    name: 'v3lockpb.Lock/Lock',
    path: '/v3/lock/lock',
    request: 'LockRequest',
    response: 'LockResponse',
    mayWait: true,
    handle: lock,
  }),
  unary({
    name: 'v3lockpb.Lock/Unlock',
    path: '/v3/lock/unlock',
    request: 'UnlockRequest',
    response: 'EmptyResponse',
    handle: async ({ key }, { client, timeoutMs, header }) => {
      await client.kv.delete(key, { timeoutMs });
      return { header: header() };
    },
  }),
];

async function lock(
  { name, lease }: Message<'LockRequest'>,
  context: CallContext,
): Promise<Draft<'LockResponse'>> {
  const holder = await enqueueAndWait({ name, lease, value: new Uint8Array(0) }, context);
  if (holder === undefined) throw new EtcdError('unknown', 'mutex: session is expired', { prefix: '' });
  return { header: context.header(holder.revision), key: holder.waiter.key };
}
