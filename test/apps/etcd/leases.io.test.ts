import { expect, test } from 'vitest';
import type { StreamCall } from '../../../src/apps/etcd/calls/etcd-call.ts';
import { LEASE_CALLS } from '../../../src/apps/etcd/leases/lease-calls.ts';
import type { Draft, Message } from '../../../src/apps/etcd/messages/messages.ts';
import { setUp } from '../../client/fixture.ts';
import { directCaller, contextOf } from './call-helpers.ts';

test("a lease is granted with the caller's id, holds keys, and deletes them when revoked", async () => {
  const { client } = await setUp(1);
  const ask = directCaller(LEASE_CALLS, client);
  const ID = 0x1234_5678_9abcn;
  expect(await ask('LeaseGrant', 'LeaseGrantResponse', { ID, TTL: 60 })).toMatchObject({ ID, TTL: 60 });
  await expect(ask('LeaseGrant', 'LeaseGrantResponse', { ID, TTL: 60 })).rejects.toThrow(
    'etcdserver: lease already exists',
  );
  const drawn = await ask('LeaseGrant', 'LeaseGrantResponse', { TTL: 1 });
  expect(drawn.TTL).toBe(2);
  expect(drawn.ID).toBeGreaterThan(0n);
  await expect(ask('LeaseGrant', 'LeaseGrantResponse', { TTL: 9e9 + 1 })).rejects.toThrow(
    'etcdserver: too large lease TTL',
  );

  await client.kv.put('k', '', { lease: ID });
  const left = await ask('LeaseTimeToLive', 'LeaseTimeToLiveResponse', { ID, keys: true });
  expect(left).toMatchObject({ ID, grantedTTL: 60, keys: [Buffer.from('k')] });
  expect(left.TTL).toBeGreaterThan(20);
  expect((await ask('LeaseLeases', 'LeaseLeasesResponse')).leases.map((each) => each.ID)).toContain(ID);
  await ask('LeaseRevoke', 'EmptyResponse', { ID });
  expect(await client.kv.get('k')).toBeUndefined();
  await expect(ask('LeaseRevoke', 'EmptyResponse', { ID })).rejects.toThrow(
    'etcdserver: requested lease not found',
  );
  expect(await ask('LeaseTimeToLive', 'LeaseTimeToLiveResponse', { ID })).toMatchObject({
    TTL: -1,
    grantedTTL: 0,
  });
});

test('a stream renews leases in the order of its requests', async () => {
  const { client } = await setUp(1);
  const ask = directCaller(LEASE_CALLS, client);
  const { ID } = await ask('LeaseGrant', 'LeaseGrantResponse', { TTL: 30 });
  const call = LEASE_CALLS.find(({ name }) => name.endsWith('/LeaseKeepAlive')) as unknown as StreamCall<
    'LeaseNamed',
    'LeaseKeepAliveResponse'
  >;
  const responses: Draft<'LeaseKeepAliveResponse'>[] = [];
  const requests = async function* (): AsyncGenerator<Message<'LeaseNamed'>> {
    yield* [{ ID }, { ID: 99n }, { ID }];
  };
  await call.handle(requests(), async (response) => void responses.push(response), contextOf(client));
  expect(responses.map(({ ID: id, TTL }) => [id, TTL])).toEqual([
    [ID, 30],
    [99n, 0],
    [ID, 30],
  ]);
});
