import { once } from 'node:events';
import { expect, test } from 'vitest';
import type { LockScope } from '../../../src/client/lock/run-with-lock.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { until } from '../../support/until.ts';
import { clientOf } from '../fixture.ts';

test("after the caller's abort, `run` and `lead` do not wait for their TTL during an outage", async () => {
  captureWarnings();
  await using cluster = await InProcessCluster.start(1);
  const { locks } = clientOf(cluster.endpoints);
  const stop = new AbortController();
  const options = { ttlMs: 3_600_000, signal: stop.signal };
  let started = 0;
  const work = async ({ signal }: LockScope): Promise<string> => {
    started++;
    await once(signal, 'abort');
    return 'stopped';
  };
  const calls = [locks.election('e').lead('me', work, options), locks.mutex('m').run(work, options)];
  await until('both hold their locks', () => started === 2);
  await cluster.stop(1);
  stop.abort();
  expect(await Promise.all(calls)).toEqual(['stopped', 'stopped']);
});
