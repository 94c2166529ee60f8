import { expect, test } from 'vitest';
import { run } from '../../cli/run-cli.ts';
import { clientOf } from '../../client/fixture.ts';
import { until } from '../../support/until.ts';
import { InProcessCluster } from '../in-process-cluster.ts';

test('a leader whose state writes hang hands over, and the commands name it', async () => {
  const limits = { stateWriteTicks: 1, stateStallMs: 300, slowProbeMs: 20, slowNodeFactor: 0 };
  await using cluster = await InProcessCluster.create(3, limits);
  await Promise.all(cluster.members.map(({ id }) => cluster.startNode(id, { tickMs: 20 })));
  const endpoints = cluster.members.map(({ address }) => address);
  const { kv } = clientOf(endpoints);
  await kv.put('a', '1');
  const id = await cluster.leader();
  const { state } = cluster.directories.get(id)!;
  const write = state.write.bind(state);
  let release!: () => void;
  const hang = new Promise<void>((resolve) => (release = resolve));
  state.write = (...given) => hang.then(() => write(...given));
  try {
    await until('a handover', () => kv.put('a', '2').then(async () => (await cluster.leader()) !== id));
    const reason = 'a write of its state to the disk has been hanging';
    expect(cluster.logged('slow leader hands over')[0]?.['reason']).toContain(reason);
    for (const command of [['status'], ['why', 'slow']]) {
      const { status, stdout, stderr } = await run([...command, `--endpoints=${endpoints.join()}`]);
      expect(stdout + stderr).toContain(`n${id} is slow: ${reason}`);
      expect(status).toBe(0);
    }
  } finally {
    release();
  }
  await until('the end of the alarm', () => cluster.nodes.get(id)!.status().alarms.length === 0);
});
