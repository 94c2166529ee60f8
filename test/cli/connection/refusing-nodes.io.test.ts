import { expect, test } from 'vitest';
import { statusTable } from '../../../cli/commands/monitoring/status.ts';
import { evaluateCluster } from '../../../src/client/cluster/evaluate-cluster.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { GuardedCluster } from '../../node/guarded-cluster.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { until } from '../../support/until.ts';
import { run } from '../run-cli.ts';

test('a node that cannot verify a token without a quorum is not called unreachable', async () => {
  await using guarded = await GuardedCluster.start(2, {});
  const { cluster } = guarded;
  await cluster.stop(2);
  await until('the lost leader', () => cluster.nodes.get(1)?.status().leader === undefined);
  const options = { endpoints: [cluster.address(1)], env: { KVORUM_TOKEN: 'kvt_unknown' } };
  for (const words of [['status'], ['get', 'a']]) {
    const { status, stdout, stderr } = await run([...words, '--timeout', '8s'], options);
    expect(stderr).toMatch(/error: .*cannot authenticate you right now.*\(NO_LEADER\)/);
    expect(stdout + stderr).not.toMatch(/unreachable|no node responds/i);
    expect(status).toBe(3);
  }
});

test('the status shows a node that this client refuses as refused, with the advice', () => {
  const error = new StoreError('CONFIG_INVALID', 'the node is too old', { advice: 'Upgrade it.' });
  const state = evaluateCluster({ reports: [{ endpoint: 'a:1', error }] });
  expect(statusTable(state).rows[0]).toContain('refused');
  expect(state.fault).toBe(error);
});

test('nodes that this client refuses are not called missing, since they may be the quorum', async () => {
  await using cluster = await InProcessCluster.start(1);
  const status = { ...cluster.nodes.get(1)!.status(), role: 'follower', leader: undefined } as const;
  const error = new StoreError('CONFIG_INVALID', 'the node is too old', { advice: 'Upgrade it.' });
  const members = [1, 2, 3].map((id) => ({ id, address: `a:${id}`, role: 'voter' }) as const);
  const reports = [
    { endpoint: 'a:1', status },
    { endpoint: 'a:2', error },
    { endpoint: 'a:3', error },
  ];
  expect(evaluateCluster({ reports, members }).fault).toMatchObject({
    code: 'NO_LEADER',
    message: expect.stringContaining('a:2 cannot be asked: the node is too old'),
    advice: 'Upgrade it.',
  });
});
