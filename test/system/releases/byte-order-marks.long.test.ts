import { expect, test } from 'vitest';
import { z } from 'zod';
import { connect } from '../../../src/client/client.ts';
import { defineCollection } from '../../../src/client/collection/define-collection.ts';
import { until } from '../../support/until.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { startRelease, upgradeAllAtOnce } from './upgrade-steps.ts';

const FILES = { schema: z.object({ name: z.string() }), key: 'name' } as const;
const files = defineCollection('files', FILES);
const marked = (letter: string): string => `\ufeff${letter.repeat(64)}`;

test('a follower to which 0.14 cannot send a snapshot catches up after the upgrade', async () => {
  await using cluster = await ProcessCluster.create(3, [
    '--limit',
    'logEntriesMax=40',
    '--limit',
    'logEntriesKept=5',
  ]);
  const { local, endpoints } = cluster;
  const released = await startRelease(cluster, '96b59f8d');
  const leader = await cluster.leader();
  await using oldClient = released.connect(endpoints, { timeoutMs: 60_000 });
  const [lagging, other] = [1, 2, 3].filter((id) => id !== leader) as [number, number];
  const { lastIndex } = await oldClient.status(endpoints[leader - 1]!);
  await local.kill(lagging);
  await oldClient.collection(released.defineCollection('files', FILES)).insert({ name: marked('a') });
  await oldClient.shop.users.register({
    name: 'ann',
    email: 'ann@example.com',
    password: 'correct horse',
    displayName: `\ufeff${marked('b')}`,
  });
  await until('compaction', async () => {
    await oldClient.kv.put('other', 'x');
    const statuses = await Promise.all([leader, other].map((id) => oldClient.status(endpoints[id - 1]!)));
    return statuses.every(({ firstIndex }) => firstIndex > lastIndex + 10);
  });

  await oldClient.close();
  await upgradeAllAtOnce(cluster);
  await using client = connect(endpoints, { timeoutMs: 60_000 });
  await client.collection(files).insert({ name: marked('c') });
  const { revision } = await client.kv.put('other', 'last');
  const statuses = await Promise.all(
    [1, 2, 3].map((id) => cluster.statusWhere(id, 'is up to date', (status) => status.revision >= revision)),
  );
  expect(statuses.flatMap(({ alarms }) => alarms)).toEqual([]);
  for (const endpoint of endpoints) {
    await using reader = connect(endpoint, { timeoutMs: 60_000 });
    const found = await reader.collection(files).getMany([marked('a'), marked('c')], { from: 'any' });
    expect(found).toEqual([{ name: marked('a') }, { name: marked('c') }]);
  }
});
