import { fromBinary } from '../../../client/bytes.ts';
import { fromLeaseId, toLeaseId } from '../../../client/lease/lease-id.ts';
import { expectKind } from '../../../client/machine-client.ts';
import { LEASE_REQUESTS } from '../../../core/machine/store/keys/lease-requests.ts';
import { type CallContext, type EtcdCall, stream, unary } from '../calls/etcd-call.ts';
import { EtcdError } from '../calls/etcd-error.ts';
import type { Draft, Message } from '../messages/messages.ts';

/** Minimum lease TTL in seconds. As in etcd, a shorter TTL is raised to this, so that leases survive a failover. */
const TTL_MIN = 2;
/** Maximum TTL in seconds, as in etcd. */
const TTL_MAX = 9_000_000_000;

/** Maximum number of renewals in flight per stream. */
const IN_FLIGHT_MAX = 1_000;

export const LEASE_CALLS: readonly EtcdCall[] = [
  unary({
    name: 'etcdserverpb.Lease/LeaseGrant',
    path: '/v3/lease/grant',
    request: 'LeaseGrantRequest',
    response: 'LeaseGrantResponse',
    handle: grant,
  }),
  unary({
    name: 'etcdserverpb.Lease/LeaseRevoke',
    path: '/v3/lease/revoke',
    request: 'LeaseNamed',
    response: 'EmptyResponse',
    handle: revoke,
  }),
  stream({
    name: 'etcdserverpb.Lease/LeaseKeepAlive',
    path: '/v3/lease/keepalive',
    request: 'LeaseNamed',
    response: 'LeaseKeepAliveResponse',
    handle: keepAlive,
  }),
  unary({
    name: 'etcdserverpb.Lease/LeaseTimeToLive',
    path: '/v3/lease/timetolive',
    request: 'LeaseTimeToLiveRequest',
    response: 'LeaseTimeToLiveResponse',
    handle: timeToLive,
  }),
  unary({
    name: 'etcdserverpb.Lease/LeaseLeases',
    path: '/v3/lease/leases',
    request: 'EmptyRequest',
    response: 'LeaseLeasesResponse',
    handle: async (_, { client, timeoutMs, header }) => {
      const leases = await client.leases.list({ timeoutMs });
      return { header: header(), leases: leases.map(({ id }) => ({ ID: id })) };
    },
  }),
];

/** Grants a lease. The etcd client must renew it; this server does not. */
export async function grant(
  { ID: id, TTL }: Message<'LeaseGrantRequest'>,
  { client, timeoutMs, header }: CallContext,
): Promise<Draft<'LeaseGrantResponse'>> {
  if (TTL > TTL_MAX) throw new EtcdError('out-of-range', 'too large lease TTL');
  const ttl = Math.max(TTL_MIN, TTL);
  const { result, revision } = await client
    .machine(LEASE_REQUESTS)
    .command({ kind: 'grant', ttlMs: ttl * 1_000, ...(id !== 0n && { id: toLeaseId(id) }) }, { timeoutMs });
  if (result.kind === 'refused')
    throw result.reason === 'lease-exists'
      ? new EtcdError('failed-precondition', 'lease already exists')
      : new EtcdError('resource-exhausted', 'the cluster has reached its lease limit');
  const granted = expectKind(result, 'granted');
  return { header: header(revision), ID: fromLeaseId(granted.id), TTL: ttl };
}

async function revoke(
  { ID: id }: Message<'LeaseNamed'>,
  { client, timeoutMs, header }: CallContext,
): Promise<Draft<'EmptyResponse'>> {
  const { result, revision } = await client
    .machine(LEASE_REQUESTS)
    .command({ kind: 'revoke', id: toLeaseId(id) }, { timeoutMs });
  if (!expectKind(result, 'revoked').existed) throw new EtcdError('not-found', 'requested lease not found');
  return { header: header(revision) };
}

/**
 * Renews a lease for each request, and responds in request order. The response for an expired lease has a TTL of 0. The
 * Kvorum client batches renewals that arrive together.
 */
function keepAlive(
  requests: AsyncIterable<Message<'LeaseNamed'>>,
  send: (response: Draft<'LeaseKeepAliveResponse'>) => Promise<void>,
  { client, header }: CallContext,
): Promise<void> {
  const respond = async (id: bigint, renewed: Promise<number | undefined>): Promise<void> =>
    send({ header: header(), ID: id, TTL: Math.ceil(((await renewed) ?? 0) / 1_000) });
  return new Promise((resolve, reject) => {
    const renewAll = async (): Promise<void> => {
      let last = Promise.resolve();
      let inFlight = 0;
      for await (const { ID: id } of requests) {
        const renewed = client.leases.keepAlive(id);
        // A failure closes the stream immediately, even if the caller sends nothing more.
        renewed.catch(reject);
        last = last.then(() => respond(id, renewed));
        last.catch(reject);
        if (++inFlight < IN_FLIGHT_MAX) continue;
        await last;
        inFlight = 0;
      }
      await last;
    };
    renewAll().then(resolve, reject);
  });
}

async function timeToLive(
  { ID: id, keys }: Message<'LeaseTimeToLiveRequest'>,
  { client, timeoutMs, header }: CallContext,
): Promise<Draft<'LeaseTimeToLiveResponse'>> {
  const { result, revision } = await client
    .machine(LEASE_REQUESTS)
    .command({ kind: 'time-to-live', id: toLeaseId(id), ...(keys && { keys }) }, { timeoutMs });
  const lease = expectKind(result, 'time-to-live');
  if (!lease.exists) return { header: header(revision), ID: id, TTL: -1 };
  return {
    header: header(revision),
    ID: id,
    TTL: Math.floor(lease.leftMs / 1_000),
    grantedTTL: Math.round(lease.ttlMs / 1_000),
    keys: (lease.keys ?? []).map(fromBinary),
  };
}
