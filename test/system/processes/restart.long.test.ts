/** Graceful restarts, and a node that was unavailable for too long. */

import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { ProcessCluster } from './process-cluster.ts';

test('the data is still there after all nodes were stopped and started', async () => {
  await using cluster = await ProcessCluster.start(3);
  const { endpoints, local } = cluster;
  await using before = connect(endpoints);
  const { revision } = await before.kv.put('a', '1');
  await local.stop();
  await local.start();
  await using after = connect(endpoints, { timeoutMs: 90_000 });
  const entry = await after.kv.get('a');
  expect(entry?.text()).toBe('1');
  expect(entry?.modRevision).toBe(revision);
});

test('a follower that misses compacted log entries catches up by a snapshot', async () => {
  const limits = ['--limit=logEntriesMax=100,logEntriesKept=50'];
  await using cluster = await ProcessCluster.start(3, limits);
  const { endpoints, local } = cluster;
  const leader = await cluster.leader();
  const [restarted = 0, other = 0] = local.ids.filter((id) => id !== leader);
  const { lastIndex } = await cluster.statusWhere(restarted, 'is up', () => true);
  await local.kill(restarted);

  await using client = connect(endpoints, { timeoutMs: 90_000 });
  const keys = Array.from({ length: 1_500 }, (_, at) => `key ${at}`);
  // With `previous`, each put takes a log entry of its own.
  await Promise.all(keys.map((key) => client.kv.put(key, `value of ${key}`, { previous: true })));
  await cluster.statusWhere(leader, 'has compacted', (status) => status.firstIndex > lastIndex + 1);

  await local.start([restarted]);
  const { commitIndex } = await cluster.statusWhere(leader, 'leads', () => true);
  const caughtUp = await cluster.statusWhere(
    restarted,
    'caught up',
    (status) => status.appliedIndex >= commitIndex,
  );
  expect(caughtUp.firstIndex).toBeGreaterThan(lastIndex + 1);

  // From here on, the majority needs the node that was unavailable.
  await local.kill(other);
  for await (const entry of client.kv.scan({ prefix: 'key ' })) {
    expect(entry.text()).toBe(`value of ${entry.key}`);
  }
  expect(await client.kv.count({ prefix: 'key ' })).toBe(keys.length);
  await client.kv.put('after', 'all');
  const stale = connect([local.addressOf(restarted)]);
  expect(await stale.kv.count({ prefix: 'key ' }, { consistency: 'stale' })).toBe(keys.length);
  await stale.close();
});
