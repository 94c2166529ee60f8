import { expect, test, vi } from 'vitest';
import { until } from '../../../support/until.ts';
import { createServerToken } from './callers.ts';
import { DisturbedCluster } from './disturbed-cluster.ts';

test('a node stores each new secret without delay, so that a crash does not bring the old operator token back', async () => {
  const cluster = await DisturbedCluster.start(1, { stateWriteTicks: 1e9 });
  const { admin, nodes } = cluster;
  const { state } = nodes.directories.get(1)!;
  const [write, sync] = [vi.spyOn(state, 'write'), vi.spyOn(state, 'sync')];
  const enable = () => admin.auth.setMode('on');
  const changes = [
    () => createServerToken(admin).then(() => admin.auth.setMode('observe')),
    enable,
    () => admin.auth.rotateSecret(),
  ];
  for (const change of changes) {
    const { appliedIndex } = nodes.nodes.get(1)!.status();
    sync.mockClear();
    await change();
    await until('the sync', () => sync.mock.calls.length > 0);
    expect(write.mock.lastCall?.[1].index).toBeGreaterThan(appliedIndex);
  }
});
