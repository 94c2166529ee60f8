import { expect, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { connect } from '../../../src/client/client.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { until } from '../../support/until.ts';
import { BurstLoad } from '../processes/burst-load.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { ReleasedProgram } from './released-program.ts';
import { RELEASES } from './releases.ts';
import { change, moreBatches, reach, transferTo } from './upgrade-steps.ts';

test('no call fails in a rolling upgrade from the last release, whichever release leads', async () => {
  const { commit, protocol } = RELEASES.at(-1)!;
  const last = await builtCommit(commit);
  await using cluster = await ProcessCluster.create(3);
  cluster.local.program = last.program;
  await cluster.local.start();
  await reach(cluster, protocol);
  await using client = connect(cluster.endpoints);
  using program = new ReleasedProgram(last.library, cluster.endpoints);
  const released = (await import(last.library)) as { readonly connect: typeof connect };
  await using releasedClient = released.connect(cluster.endpoints);
  const bursts = new BurstLoad(client, { puts: 1_024 });
  const releasedBursts = new BurstLoad(releasedClient, { prefix: 'released/', puts: 1_024 });
  try {
    for (const load of [bursts, releasedBursts])
      await until('a large batch', () => load.largest > 128 || load.failures.length > 0);
    for (const id of cluster.local.ids) {
      await transferTo(cluster, client, id);
      await moreBatches(bursts);
      await change(cluster, id, undefined);
      await transferTo(cluster, client, id);
      await moreBatches(bursts);
    }
    await reach(cluster, PROTOCOL_VERSION);
    const leader = await cluster.leader();
    await cluster.local.kill(leader);
    await moreBatches(bursts);
    await change(cluster, leader, undefined);
    await moreBatches(releasedBursts);
  } finally {
    await Promise.all([bursts.stop(), releasedBursts.stop()]);
  }
  expect([bursts.failures, releasedBursts.failures]).toEqual([[], []]);
  expect((await program.stop()).failures).toEqual([]);

  // After the switch, the last release no longer starts, and leaves the directory usable.
  cluster.local.program = last.program;
  await cluster.local.restart(3);
  await cluster.logged(3, new RegExp(`VERSION_UNSUPPORTED.*this release supports only up to ${protocol}`));
  await change(cluster, 3, undefined);
});
