import { expect, test } from 'vitest';
import { InProcessCluster } from '../../../../node/in-process-cluster.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { run } from '../../../run-cli.ts';

test('without a quorum, `backup save` advises `recover`, and a node that kept running still has its backup', async () => {
  await using cluster = await InProcessCluster.start(2);
  await cluster.leader();
  await cluster.stop(2);
  await until('the lost leader', () => cluster.nodes.get(1)?.status().leader === undefined);
  const save = () =>
    run(['backup', 'save', 'monday.backup', '--timeout', '2s'], {
      endpoints: [cluster.address(1)],
      cwd: temporaryDirectory(),
    });
  const { status, stderr } = await save();
  expect(status).toBe(3);
  expect(stderr).toMatch(/copy its data directory.*kvorum recover/s);
  const response = await fetch(`http://${cluster.address(1)}/backup`, { method: 'POST' });
  expect([response.status, (await response.arrayBuffer()).byteLength > 0]).toEqual([200, true]);
  await cluster.stop(1);
  expect((await save()).stderr).not.toContain('kvorum recover');
});
