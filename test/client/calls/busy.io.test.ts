import { expect, test } from 'vitest';
import type { ClientFrame } from '../../../src/wire/frames.ts';
import { until } from '../../support/until.ts';
import { setUp } from '../fixture.ts';
import type { ScriptedCluster } from '../scripted-cluster.ts';

const CALLS = 40;

/** Returns the key-value requests that the nodes have received. */
function requests({ seen }: ScriptedCluster): readonly ClientFrame[] {
  return seen
    .map(({ frame }) => frame)
    .filter((frame) => (frame.kind === 'command' && frame.machine !== 'sessions') || frame.kind === 'query');
}

test('a client has no more requests in flight than its node allows', async () => {
  const { cluster, client } = await setUp(1);
  await client.kv.put('a', '1');
  cluster.node(1).reportLoad(3);
  await client.kv.get('a');
  cluster.seen.length = 0;
  cluster.fault = () => 'ignore';
  const calls = Array.from({ length: CALLS }, () => client.kv.get('a').catch(String));
  // Everything that the client sends at once arrives in one message.
  await until('the first requests', () => requests(cluster).length > 0);
  expect(requests(cluster)).toHaveLength(3);
  await client.close();
  await Promise.all(calls);
});

test('reads and writes are sent alternately when many of both are queued', async () => {
  const { cluster, client } = await setUp(1, { inFlightMax: 1 });
  await client.kv.put('a', '1');
  cluster.seen.length = 0;
  const reads = Array.from({ length: CALLS }, () => client.kv.get('a'));
  const writes = Array.from({ length: CALLS }, () => client.kv.put('a', '2'));
  await Promise.all([...reads, ...writes]);
  const half = requests(cluster).slice(0, CALLS);
  expect(half.filter(({ kind }) => kind === 'command').length).toBeGreaterThan(CALLS / 3);
  expect(half.filter(({ kind }) => kind === 'query').length).toBeGreaterThan(CALLS / 3);
});

test('each request propagates its deadline', async () => {
  const { cluster, client } = await setUp(1);
  const options = { timeoutMs: 20_000 };
  for (let call = 0; call < CALLS; call++) await client.kv.put('a', '1', options);
  await client.kv.get('a', options);
  const left = requests(cluster).map((frame) => ('timeLeftMs' in frame ? frame.timeLeftMs : undefined));
  expect(left.every((ms) => ms! > 0 && ms! <= 20_000)).toBe(true);
});

test('long text is not copied while it is queued', async () => {
  const { cluster, client } = await setUp(1, { inFlightMax: 1 });
  await client.kv.put('a', '1');
  cluster.fault = () => 'ignore';
  const text = 'ä'.repeat(32 * 1024);
  const before = process.memoryUsage().arrayBuffers;
  const calls = Array.from({ length: 1_000 }, () => client.kv.put('a', text).catch(String));
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(100 * text.length);
  await client.close();
  await Promise.all(calls);
});

test('long text is stored as UTF-8, with and without a condition', async () => {
  const { client } = await setUp(1);
  const text = 'ä'.repeat(32 * 1024);
  await client.kv.put('a', text);
  const result = await client.kv.compareAndSet('a', { value: text }, `${text}!`, { previous: true });
  expect(result.kind === 'put' && result.previous?.text()).toBe(text);
  expect((await client.kv.get('a'))?.text()).toBe(`${text}!`);
  await client.close();
});
