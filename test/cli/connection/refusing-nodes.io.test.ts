import { expect, test } from 'vitest';
import { statusTable } from '../../../cli/commands/monitoring/status.ts';
import { evaluateCluster } from '../../../src/client/cluster/evaluate-cluster.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { GuardedCluster } from '../../node/guarded-cluster.ts';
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
