/** Reads with `from: 'nearest'`. `round-trips.io.test.ts` shows that they stay in their region. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { run } from '../../cli/run-cli.ts';
import { cases } from '../../support/cases.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';
import { until } from '../../support/until.ts';
import { clientOf, setUp } from '../fixture.ts';
import { IDS, startProxiedCluster } from '../proxied-cluster.ts';
import type { ScriptedCluster } from '../scripted-cluster.ts';

const HOUR_MS = 3_600_000;
const PATIENT = { timeoutMs: HOUR_MS, silenceMaxMs: HOUR_MS, pingIntervalMs: HOUR_MS };
const NEAREST = { consistency: 'stale', from: 'nearest' } as const;

/** Reads, and returns the node that served the read. */
async function servingNode({ seen }: ScriptedCluster, { kv }: Client): Promise<number> {
  await kv.get('a', NEAREST);
  return seen.findLast(({ frame }) => frame.kind === 'query')!.node;
}

test('reads from the nearest node see the last write, whatever the distances and resets', async () => {
  const { network, endpoints } = await startProxiedCluster();
  const step = fc.record({
    value: fc.string(),
    reset: fc.subarray([...IDS]),
    options: fc.constantFrom(...([{}, { consistency: 'lease' }, { ...NEAREST, maxStaleMs: 0 }] as const)),
  });
  const delays = fc.tuple(...IDS.map(() => fc.nat(10)));
  const property = fc.property(delays, fc.array(step, { maxLength: 5 }), async (delaysMs, steps) => {
    const heals = delaysMs.map((delayMs, at) => network.inject([['client', at + 1]], { delayMs }));
    await using client = connect(endpoints, { timeoutMs: 30_000 });
    for (const { value, reset, options } of steps) {
      await client.kv.put('a', value);
      const read = client.kv.get('a', { ...options, from: 'nearest' });
      network.reset(reset.map((id) => ['client', id]));
      expect((await read)?.text()).toBe(value);
    }
    for (const heal of heals) heal();
  });
  await fc.assert(property, { numRuns: cases(30) });
});

test('reads follow the lowest round trip as it changes, also to the leader', async () => {
  const { cluster, client } = await setUp(3, PATIENT);
  using clock = StoppedClock.ofClients();
  for (const nearest of [3, 1, 2]) {
    cluster.fault = ({ kind }, node) => (kind === 'ping' && node !== nearest ? 'ignore' : undefined);
    clock.advance(30_000);
    await until(`a read from node ${nearest}`, async () => (await servingNode(cluster, client)) === nearest);
  }
});

test('only the link to the nearest node stays open, and reads leave that node if it falls silent', async () => {
  const { cluster, client } = await setUp(3, PATIENT);
  await servingNode(cluster, client);
  await until(
    'all measurements',
    () => cluster.seen.filter(({ frame }) => frame.kind === 'ping').length >= 9,
  );
  await until('two links', () => cluster.nodes.reduce((sum, node) => sum + node.connections, 0) === 2);
  const first = await servingNode(cluster, client);
  cluster.node(first).silent = true;
  expect(await servingNode(cluster, client)).not.toBe(first);
});

test('reads leave a nearest node that cannot serve them', async () => {
  const { cluster, client } = await setUp(3, PATIENT);
  const first = await servingNode(cluster, client);
  cluster.fault = ({ kind }, node) => (kind === 'query' && node === first ? 'NO_LEADER' : undefined);
  expect(await servingNode(cluster, client)).not.toBe(first);
});

test('a region that is cut off serves stale reads, also to the command', async () => {
  const { cluster, client } = await setUp(3);
  await client.kv.put('a', '1');
  for (const id of [1, 2]) cluster.node(id).silent = true;
  const { address } = cluster.node(3);
  expect((await clientOf([address]).kv.get('a', NEAREST))?.text()).toBe('1');
  const { stdout } = await run(['get', 'a', '--stale', '--from', 'nearest', '--endpoints', address]);
  expect(stdout.trim()).toBe('1');
});

test.for(['any', 'nearest'] as const)('refused reads from %s back off across handshakes', async (from) => {
  const { cluster, client } = await setUp(3, { ...PATIENT, backoffMinMs: 1, backoffMaxMs: HOUR_MS });
  const eager = clientOf(cluster.endpoints, { ...PATIENT, backoffMinMs: 1, backoffMaxMs: 1 });
  await Promise.all([client.ready(), eager.ready()]);
  cluster.fault = ({ kind }) => (kind === 'query' ? 'NOT_LEADER' : undefined);
  const attempts = (consistency: string): number =>
    cluster.seen.filter(({ frame }) => frame.kind === 'query' && frame.consistency === consistency).length;
  client.kv.get('a', { from }).catch(() => undefined);
  eager.kv.get('a', { from, consistency: 'lease' }).catch(() => undefined);
  await until('many attempts without exponential backoff', () => attempts('lease') >= 200);
  // Twenty backoffs outlast any test, and each allows at most one attempt at each node.
  expect(attempts('linearizable')).toBeLessThan(60);
});

test.for(['any', 'nearest'] as const)(
  'reads from %s leave followers that are cut off from the leader',
  async (from) => {
    const { cluster, client } = await setUp(3, PATIENT);
    await client.ready();
    for (const id of [2, 3]) cluster.node(id).believes = undefined;
    cluster.fault = ({ kind }, node) => (kind === 'hello' && node === 1 ? 'ignore' : undefined);
    await client.kv.get('a', { consistency: 'stale', from });
    cluster.fault = () => undefined;
    expect(await client.kv.get('a', { from })).toBeUndefined();
  },
);
