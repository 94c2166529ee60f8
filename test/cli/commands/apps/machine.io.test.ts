import { expect, test } from 'vitest';
import { connect } from '../../../../src/client/client.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { until } from '../../../support/until.ts';
import { walletV0, walletV2 } from '../../../testing/simulation/faults/wallet-upgrade.ts';
import { run } from '../../run-cli.ts';

test('`machine list`, `status` and `upgrade check` follow an upgrade, and `machine dump` pages the records', async () => {
  await using cluster = await InProcessCluster.create(3);
  await Promise.all([1, 2, 3].map((id) => cluster.startNode(id, { machines: [walletV0] })));
  const endpoints = cluster.members.map(({ address }) => address).join();
  await using client = connect(endpoints, { timeoutMs: 60_000 });
  const kvorum = (...words: string[]): ReturnType<typeof run> =>
    run([...words, '--endpoints', endpoints, '--timeout', '60s']);
  const upgrade = async (id: number): Promise<void> => {
    await cluster.stop(id);
    await cluster.startNode(id, { machines: [walletV2] });
  };
  const wallet = client.machine('wallet');
  await Promise.all(
    Array.from({ length: 1100 }, (_, at) => wallet.command({ kind: 'pay', who: `w${1000 + at}`, euros: 1 })),
  );
  await upgrade(1);
  await until('the records', () => cluster.nodes.get(1)?.status().machines?.[0]?.records === 1100);
  const [list, status, check] = await Promise.all([
    kvorum('machine', 'list'),
    kvorum('status'),
    kvorum('upgrade', 'check'),
  ]);
  expect(list.stdout).toMatch(/wallet +0 +n1=2 n2=0 n3=0 +1100 .* rolling-out/);
  const line = 'wallet: version 0 active, rolling-out (modules: n1=2 n2=0 n3=0)';
  expect(status.stderr).toContain(line);
  expect(check.stdout).toContain(line);
  await upgrade(2);
  await upgrade(3);
  await until('the migration', () =>
    [...cluster.nodes.values()].every((node) => {
      const [machine] = node.status().machines ?? [];
      return machine?.activeVersion === 2 && machine.recordsToMigrate === 0;
    }),
  );
  const [json, dump, part, builtIn] = await Promise.all([
    kvorum('machine', 'list', '--json'),
    kvorum('machine', 'dump', 'wallet', '--json'),
    kvorum('machine', 'dump', 'wallet', '--prefix', 'w15', '--after', 'w1507', '--limit', '2'),
    kvorum('machine', 'dump', 'kvorum-auth'),
  ]);
  expect(JSON.parse(json.stdout)).toMatchObject([{ name: 'wallet', activeVersion: 2, state: 'ready' }]);
  const lines = dump.stdout.trimEnd().split('\n');
  expect([new Set(lines).size, lines.at(-1)]).toEqual([1100, '{"key":"w2099","value":{"cents":100}}']);
  expect(part.stdout).toBe('w1508 {"cents":100}\nw1509 {"cents":100}\n');
  expect(builtIn.stderr).toContain('no custom state machine named "kvorum-auth"');
});
