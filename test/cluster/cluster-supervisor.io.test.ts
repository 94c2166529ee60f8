import { expect, test } from 'vitest';
import { ClusterRun } from '../../cluster/cluster-run.ts';
import { ClusterSupervisor } from '../../cluster/cluster-supervisor.ts';
import { writeJson } from '../../cluster/json-file.ts';
import { LocalCluster } from '../../cluster/local-cluster.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

function environment(): never {
  throw new Error('the disk is full');
}

test('the restart backoff grows while the nodes of a cluster cannot start', async () => {
  const path = temporaryDirectory();
  const cluster = await LocalCluster.create({ path, size: 3, firstPort: 21_000, environment });
  writeJson(cluster.directory.processPath(1), { pid: process.pid, startedAt: 'long ago' });
  const over = new AbortController();
  const pauses: (number | undefined)[] = [];
  const reasons: string[] = [];
  const supervisor = new ClusterSupervisor(cluster, ClusterRun.begin(path), ({ pauseMs, reason }) => {
    reasons.push(reason);
    pauses.push(pauseMs);
    if (pauses.length === 2) over.abort();
  });
  await supervisor.supervise(over.signal);
  expect(pauses).toEqual([500, 1_000]);
  expect(reasons[1]).toBe('the disk is full');
});
