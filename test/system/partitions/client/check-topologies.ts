/** A child process on the virtual platform: with one address and a healthy cluster, no call waits for a dropped dial. */

import assert from 'node:assert/strict';
import { json } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { type Client, connect } from '../../../../src/client/client.ts';
import { evaluateCluster } from '../../../../src/client/cluster/evaluate-cluster.ts';
import { HEDGE_MS } from '../../../../src/client/connections/link.ts';
import { checkProperty, describeFailure } from '../../../support/check-property.ts';
import { VirtualCluster } from '../../../support/virtual/virtual-cluster.ts';
import { idle } from '../../../support/virtual/virtual-process.ts';
import { World } from '../../../support/virtual/world.ts';
import { checkConnections } from './check-connections.ts';
import { buildTopology, hostOfApp, TOPOLOGIES } from './topology.ts';

const CALLS = ['put', 'any', 'nearest', 'named', 'status', 'request'] as const;
const ELECTION_MS = 4_000;
/** One hedging delay for the leader and one for a named node, with the round trips and backoffs around them. */
const CALL_MS_MAX = 2 * HEDGE_MS + 200;

const plans = fc.record({
  seed: fc.noShrink(fc.nat()),
  nodes: fc.constantFrom(3, 5),
  topology: fc.constantFrom(...TOPOLOGIES),
  steps: fc.array(
    fc.record({
      event: fc.constantFrom('none', 'reload', 'reload', 'transfer'),
      afterMs: fc.constantFrom(0, 20, 400),
      call: fc.constantFrom(...CALLS),
      node: fc.integer({ min: 1, max: 3 }),
    }),
    { minLength: 1, maxLength: 8 },
  ),
});

const { seed, cases } = JSON.parse(process.argv[2]!) as { readonly seed: number; readonly cases: number };
const details = await checkProperty(
  fc.property(plans, async ({ topology, nodes, steps, ...plan }) => {
    const world = new World({ seed: plan.seed, latencyMs: 1 });
    const cluster = new VirtualCluster(world, nodes);
    checkConnections(world);
    const proxy = buildTopology(topology, 0, cluster);
    const main = async (): Promise<void> => {
      await idle(ELECTION_MS);
      const client = connect(`http://${proxy.process.host}`, {
        onConnection: (event) => world.log(JSON.stringify(event)),
      });
      for (const { event, afterMs, call, node } of steps) {
        if (event === 'reload') proxy.reload();
        if (event === 'transfer') await client.leader.transfer();
        await idle(afterMs);
        const startMs = performance.now();
        await makeCall(client, call, node, cluster);
        const timeMs = performance.now() - startMs;
        assert(timeMs < CALL_MS_MAX, `${call} took ${timeMs} ms`);
      }
      assert.deepEqual([...proxy.hosts], [proxy.process.host]);
      await client.close();
    };
    await world.run(() => world.spawn(hostOfApp(0)).call(main));
  }),
  { seed, numRuns: cases },
);
console.info(JSON.stringify({ cases: details.numRuns, failure: await describeFailure(details) }));

async function makeCall(
  client: Client,
  call: (typeof CALLS)[number],
  node: number,
  cluster: VirtualCluster,
): Promise<void> {
  if (call === 'put') {
    await client.kv.put('key', '');
  } else if (call === 'status') {
    const { nodes } = evaluateCluster({ reports: await client.statusAll() });
    assert.deepEqual(
      nodes.map(({ status }) => status?.nodeId ?? 0).toSorted((one, other) => one - other),
      cluster.nodes.map(({ id }) => id),
    );
  } else if (call === 'request') {
    await client.ready();
    const response = await client.requestNode(cluster.endpoints[node - 1]!, {
      method: 'GET',
      path: '/status',
    });
    assert.equal(((await json(response)) as { readonly nodeId: number }).nodeId, node);
  } else {
    await client.kv.get('key', { from: call === 'named' ? node : call });
  }
}
