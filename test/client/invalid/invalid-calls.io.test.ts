import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { setUp } from '../fixture.ts';

const BAD_REQUEST = { code: 'BAD_REQUEST', outcome: 'not-applied' };
const nestedSets = (depth: number): unknown => new Set(depth === 0 ? [] : [nestedSets(depth - 1)]);

test.each<[string, (client: Client) => Promise<unknown>]>([
  ['a watch from NaN', async (client) => client.watch({ key: 'a', fromRevision: NaN }).next()],
  ['a watch from a text', async (client) => client.watch({ key: 'a', fromRevision: '17' as never }).next()],
  ['an unknown consistency', ({ kv }) => kv.get('a', { consistency: 'serializable' as never })],
  ['a body that is too deep only once encoded', (client) => client.machine('kv').command(nestedSets(40))],
  ['a name that is too long only once encoded', (client) => client.machine('\ud800'.repeat(30)).query({})],
  [
    'a name that is a symbol',
    (client) => client.machine(Symbol('kv') as unknown as string).query({ kind: 'get' }),
  ],
])('%s fails alone', async (_, call) => {
  const { cluster, client } = await setUp(1, { inFlightMax: 1, pingIntervalMs: 600_000 });
  await client.kv.put('a', '');
  const { length } = cluster.seen;
  await Promise.all([expect(call(client)).rejects.toMatchObject(BAD_REQUEST), client.kv.put('a', '')]);
  expect(cluster.seen.slice(length).filter(({ frame }) => frame.kind === 'hello')).toEqual([]);
});

test.each([{ name: 'x'.repeat(300) }, { clusterId: 17 as never }, { timeoutMs: '60000' as never }])(
  'invalid options of a client are refused (%#)',
  (options) => {
    expect(() => connect('127.0.0.1:1', options)).toThrow(
      expect.objectContaining({ code: 'CONFIG_INVALID' }),
    );
  },
);

test.each(['a cluster', 'memory'])('a value outside the choices is refused in %s', async (store) => {
  await using client = store === 'memory' ? memoryStore() : (await setUp(1)).client;
  await expect(client.kv.get('a', { from: 'n2' as never })).rejects.toMatchObject(BAD_REQUEST);
  await expect(client.members.list({ consistency: 'serializable' as never })).rejects.toMatchObject(
    BAD_REQUEST,
  );
});

test('a registration with a symbol as its service leaves no unhandled rejection', async () => {
  const { client } = await setUp(1);
  const instance = { service: Symbol('api') as never, address: 'host', port: 80 };
  await expect(client.registry.register(instance)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  await client.kv.put('a', '');
});
