/** All nodes of a cluster are replaced, one by one, while clients write. No client notices. */

import { expect, test } from 'vitest';
import { SteadyLoad } from '../../../bench/measure/steady-load.ts';
import { joinNode } from '../../../cluster/join-node.ts';
import { connect } from '../../../src/client/client.ts';
import { until } from '../../support/until.ts';
import { Counter } from './counter.ts';
import { ProcessCluster } from './process-cluster.ts';
import { Watcher } from './watcher.ts';

const TIMEOUT_MS = 60_000;

test('no call fails while five nodes are replaced one after another under load', async () => {
  await using cluster = await ProcessCluster.start(5);
  const { local } = cluster;
  // The clients know the first five nodes, and must learn of the others.
  const { endpoints } = cluster;
  const load = new SteadyLoad(endpoints, { clients: 4, pauseMs: 5 });
  const counter = new Counter(endpoints);
  const watcher = new Watcher(endpoints);
  await until('load', () => load.written > 200);
  const startedMs = performance.now();
  const founders = [...local.ids];
  for (const former of founders) {
    const id = await joinNode(local, { wantsVote: true, replaces: former, timeoutMs: TIMEOUT_MS });
    expect(await cluster.exitOf(former)).toContain('MEMBER_REMOVED');
    local.forget(former);
    await cluster.statusWhere(id, 'follows', ({ leader }) => leader !== undefined);
  }
  const durationMs = performance.now() - startedMs;
  const before = load.written;
  await until('more load', () => load.written > before + 200);
  const { failures, written, gapsMs } = await load.stop();
  console.info(
    `replaced in ${Math.round(durationMs)} ms; ${written} writes; longest gaps ${gapsMs.join(' ')} ms`,
  );
  expect(failures).toEqual([]);
  await counter.check();
  await watcher.check();

  expect(local.ids.some((id) => founders.includes(id))).toBe(false);
  await using client = connect(local.endpoints);
  const { members, settled } = await client.members.list();
  expect(settled).toBe(true);
  expect(members.map(({ id, role }) => [id, role])).toEqual(local.ids.map((id) => [id, 'voter']));
});
