import { once } from 'node:events';
import { expect, test } from 'vitest';
import { readShardRows } from '../../../../src/apps/dashboard/sources/read-shard-rows.ts';
import { parsePermissionText } from '../../../../src/client/auth/permission-text.ts';
import { kindOfBody } from '../../../../src/client/calls/call.ts';
import type { Client } from '../../../../src/client/client.ts';
import type { ShardOptions } from '../../../../src/client/lock/shards/shards.ts';
import {
  SHARD_ASSIGNMENT_BYTES_MAX,
  SHARD_MEMBER_BYTES_MAX,
} from '../../../../src/core/machine/store/keys/kv-limits.ts';
import { SHARDS_MAX } from '../../../../src/core/machine/store/lock/lock-requests.ts';
import { run } from '../../../cli/run-cli.ts';
import { GuardedCluster, tokenOf } from '../../../node/guarded-cluster.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { startService } from '../../../service/fixture.ts';
import { until } from '../../../support/until.ts';
import { clientOf, setUp } from '../../fixture.ts';

function takePart({ locks }: Client, options: ShardOptions): Promise<void> {
  return locks
    .shards('tenants', 4)
    .run(({ signal }) => once(signal, 'abort'), { signals: false, ...options });
}

function own(machine: string) {
  return { machine, may: 'own', from: 'shards/tenants/', to: 'shards/tenants0' } as const;
}

const read = (...texts: string[]) => texts.map((text) => parsePermissionText('read', text));

function untilOwners({ locks }: Client, expected: string): Promise<unknown> {
  return until(`the owners ${expected}`, async () => {
    const owners = await locks.shards('tenants', 4).owners();
    return owners.map(({ id }) => id).join('') === expected;
  });
}

test('a joined service gives up its shards while it is drained, and when it closes', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  void takePart(clientOf(endpoints), { id: 'a' });
  await untilOwners(client, 'aaaa');
  const service = await startService({ service: 'api', id: 'b', store: endpoints, ttlMs: 30_000 }, () => {});
  expect(await client.registry.lookup('api')).toMatchObject([{ ttlMs: 30_000 }]);
  const member = takePart(service.client, { service });
  await untilOwners(client, 'aabb');
  expect((await run(['lock', 'list'], { endpoints })).stdout).toMatch(/^shards\/tenants\/3 +\S+ +b /m);
  await run(['service', 'drain', 'api', 'b'], { endpoints });
  await untilOwners(client, 'aaaa');
  await run(['service', 'drain', 'api', 'b', '--undo'], { endpoints });
  await untilOwners(client, 'aabb');
  await service.close();
  await member;
  await untilOwners(client, 'aaaa');
});

test('a member whose service has closed already leaves at once', async () => {
  const { cluster, client } = await setUp(1);
  const service = await startService({ service: 'api', store: cluster.endpoints }, () => {});
  await service.close();
  let hasLeft = false;
  void takePart(client, { service }).then(() => (hasLeft = true));
  await until('the member to leave', () => hasLeft);
  await untilOwners(client, '');
});

test('a member needs only its own keys and locks, and fails without the locks', async () => {
  await using guarded = await GuardedCluster.start(1, {
    ann: [own('kv'), own('kvorum-lock')],
    bob: [own('kv')],
  });
  const [member, keysOnly] = ['ann', 'bob'].map((user) =>
    clientOf([guarded.cluster.address(1)], { token: tokenOf(user) }),
  );
  void takePart(member!, { id: 'a' });
  await untilOwners(member!, 'aaaa');
  await expect(takePart(keysOnly!, { id: 'b' })).rejects.toMatchObject({ code: 'DENIED' });
  await untilOwners(member!, 'aaaa');
  await member!.close();
});

test('shards move in a full store, whose reserve takes no other key and no large value', async () => {
  await using cluster = await InProcessCluster.start(1, { stateBytesMax: 4_000_000 });
  await using client = clientOf(cluster.endpoints);
  const put = (key: string, bytes: number) =>
    client.kv.put(key, new Uint8Array(bytes)).then(
      () => 'ok',
      ({ code }: { code: string }) => code,
    );
  for (let at = 0; (await put(`fill/${at}`, 50_000)) === 'ok';) at++;
  const stop = new AbortController();
  void takePart(client, { id: 'a', signal: stop.signal });
  await untilOwners(client, 'aaaa');
  void takePart(client, { id: 'b' });
  await untilOwners(client, 'aabb');
  stop.abort();
  await untilOwners(client, 'bbbb');
  expect(await put('shards/other/waiting/17', SHARD_MEMBER_BYTES_MAX)).toBe('ok');
  const refused = await Promise.all([
    put('shards/other/data', 1),
    put('shards/other/nested/assignment', 1),
    put('shards/other/assignment', SHARD_ASSIGNMENT_BYTES_MAX + 1),
    put('shards/other/members/c', SHARD_MEMBER_BYTES_MAX + 1),
  ]);
  expect(new Set(refused)).toEqual(new Set(['NO_SPACE']));
});

test.each(['this release', 'the previous release'])(
  '`owners` fills no queue at nodes of %s',
  async (release) => {
    const { cluster, client } = await setUp(1);
    const isPrevious = release !== 'this release';
    const count = isPrevious ? 300 : SHARDS_MAX;
    const held = [0, 63, 64, 999, 1_000, count - 1].filter((shard) => shard < count);
    for (const shard of [...held, count]) await client.locks.mutex(`shards/tenants/${shard}`).lock();
    cluster.fault = (frame) =>
      isPrevious && frame.kind === 'query' && kindOfBody(frame.body) === 'shards'
        ? 'VERSION_UNSUPPORTED'
        : undefined;
    const reader = clientOf(cluster.endpoints, { inFlightMax: 8, queueMax: 200 });
    const lists = await Promise.all([1, 2].map(() => reader.locks.shards('tenants', count).owners()));
    expect(lists.map((owners) => owners.map(({ shard }) => shard))).toEqual([held, held]);
  },
);

test('`lock list` and the dashboard show shards without an owner to those who may read them', async () => {
  await using guarded = await GuardedCluster.start(1, {
    member: [own('kv'), own('kvorum-lock')],
    viewer: read('lock', 'kv:shards/'),
    groupViewer: read('lock', 'kv:shards/tenants/'),
    stranger: read('lock'),
  });
  const endpoints = [guarded.cluster.address(1)];
  const clientAs = (user: string) => clientOf(endpoints, { token: tokenOf(user) });
  const shownTo = async (user: string) => [
    (await run(['lock', 'list'], { endpoints, env: { KVORUM_TOKEN: tokenOf(user) } })).stdout,
    await readShardRows(clientAs(user), new AbortController().signal),
  ];
  const member = clientAs('member');
  const stop = new AbortController();
  const left = takePart(member, { id: 'a', signal: stop.signal });
  await untilOwners(member, 'aaaa');
  stop.abort();
  await left;
  await untilOwners(member, '');
  expect(await shownTo('viewer')).toEqual([
    expect.stringMatching(/^shards\/tenants\/\{0-3\} +\(no owner\)/m),
    [{ name: 'tenants', owner: 'no owner', health: 'warning', shards: '4: 0-3' }],
  ]);
  expect(await shownTo('groupViewer')).toEqual(await shownTo('viewer'));
  expect(await shownTo('stranger')).toEqual([expect.not.stringContaining('tenants'), []]);
  await using _held = await member.locks.mutex('shards/tenants/1').lock();
  expect((await shownTo('viewer'))[1]).toMatchObject([
    { shards: '3: 0, 2-3' },
    { health: 'fine', shards: '1: 1' },
  ]);
});
