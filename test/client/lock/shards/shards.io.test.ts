import { once } from 'node:events';
import { expect, test } from 'vitest';
import type { Client } from '../../../../src/client/client.ts';
import type { ShardOptions } from '../../../../src/client/lock/shards/shards.ts';
import { run } from '../../../cli/run-cli.ts';
import { GuardedCluster, tokenOf } from '../../../node/guarded-cluster.ts';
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
