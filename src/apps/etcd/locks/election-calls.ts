import { StoreError } from '../../../lib/base/errors.ts';
import { type CallContext, type EtcdCall, stream, unary } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import { whenAvailable } from '../calls/when-available.ts';
import { keyValueMessage } from '../keys/key-value-message.ts';
import type { Draft, Message } from '../messages/messages.ts';
import { findWaiter, dequeue, waiterPrefix, setValue, enqueueAndWait } from './wait-queue.ts';

export const ELECTION_CALLS: readonly EtcdCall[] = [
  unary({
    name: 'v3electionpb.Election/Campaign',
    path: '/v3/election/campaign',
    request: 'CampaignRequest',
    response: 'CampaignResponse',
    mayWait: true,
    handle: campaign,
  }),
  unary({
    name: 'v3electionpb.Election/Proclaim',
    path: '/v3/election/proclaim',
    request: 'ProclaimRequest',
    response: 'EmptyResponse',
    handle: async ({ leader, value }, context) => {
      const revision = await setValue(context, present(leader), value);
      if (revision === undefined) throw refusal('election: not leader');
      return { header: context.header(revision) };
    },
  }),
  unary({
    name: 'v3electionpb.Election/Leader',
    path: '/v3/election/leader',
    request: 'LeaderRequest',
    response: 'LeaderResponse',
    handle: async ({ name }, context) => {
      const { entry, revision } = await findWaiter(context, waiterPrefix(name));
      if (entry === undefined) throw refusal('election: no leader');
      return { header: context.header(revision), kv: keyValueMessage(entry) };
    },
  }),
  stream({
    name: 'v3electionpb.Election/Observe',
    path: '/v3/election/observe',
    request: 'LeaderRequest',
    response: 'LeaderResponse',
    handle: observe,
  }),
  unary({
    name: 'v3electionpb.Election/Resign',
    path: '/v3/election/resign',
    request: 'ResignRequest',
    response: 'EmptyResponse',
    handle: async ({ leader }, { client, timeoutMs, header }) => ({
      header: header(await dequeue(client, present(leader), timeoutMs)),
    }),
  }),
];

async function campaign(
  { name, lease, value }: Message<'CampaignRequest'>,
  context: CallContext,
): Promise<Draft<'CampaignResponse'>> {
  const waiter = (await enqueueAndWait({ name, lease, value }, context))?.waiter;
  if (waiter === undefined) throw refusal('election: session is expired');
  return { header: context.header(waiter.rev), leader: { ...waiter, name } };
}

/** Streams each new leader of an election, and each new value that the leader proclaims. */
async function observe(
  requests: AsyncIterable<Message<'LeaderRequest'>>,
  send: (response: Draft<'LeaderResponse'>) => Promise<void>,
  context: CallContext,
): Promise<void> {
  for await (const { name } of requests)
    while (!context.signal.aborted) {
      const { entry, revision } = await whenAvailable(context, () => findWaiter(context, waiterPrefix(name)));
      if (entry !== undefined) await send({ header: context.header(revision), kv: keyValueMessage(entry) });
      const keys = entry === undefined ? { prefix: waiterPrefix(name) } : { key: entry.keyBytes };
      await using changes = context.client.watch({
        ...keys,
        fromRevision: revision + 1,
        signal: context.signal,
      });
      try {
        for await (const { entry: changed, revision: at } of changes) {
          // The wait queue is read again to find the next leader.
          if (entry === undefined || changed === undefined) break;
          await send({ header: context.header(at), kv: keyValueMessage(changed) });
        }
      } catch (error) {
        if (!(error instanceof StoreError && ['ABORTED', 'REVISION_COMPACTED'].includes(error.code)))
          throw error;
      }
    }
}

function present(leader: Message<'LeaderKey'> | undefined): Message<'LeaderKey'> {
  if (leader === undefined) throw refusal('"leader" field must be provided');
  return leader;
}

/** Creates an election error with etcd's text. The code is `unknown`, because etcd has no specific code for these. */
function refusal(text: string): EtcdError {
  return new EtcdError('unknown', text, { prefix: '' });
}
