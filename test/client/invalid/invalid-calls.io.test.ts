import { expect, test } from 'vitest';
import { type Client, connect } from '../../../src/client/client.ts';
import { forgetWarnings } from '../../../src/lib/process/warn-once.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { until } from '../../support/until.ts';
import { setUp } from '../fixture.ts';

const BAD_REQUEST = { code: 'BAD_REQUEST', outcome: 'not-applied' };
const nestedSets = (depth: number): unknown => new Set(depth === 0 ? [] : [nestedSets(depth - 1)]);

test.each<[string, (client: Client) => Promise<unknown>]>([
  ['a watch from NaN', (client) => client.watch({ key: 'a', fromRevision: NaN }).next()],
  ['a watch from a text', (client) => client.watch({ key: 'a', fromRevision: '17' as never }).next()],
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

test('a value that the encoder converts to a valid one is sent', async () => {
  const { client } = await setUp(1);
  await client.kv.put('a', '');
  const level = new (class {
    toJSON(): string {
      return 'lease';
    }
  })();
  expect((await client.kv.get('a', { consistency: level as never }))?.key).toBe('a');
});

test.each([{ name: 'x'.repeat(300) }, { clusterId: 17 as never }])(
  'options that no handshake can carry are refused (%#)',
  (options) => {
    expect(() => connect('127.0.0.1:1', options)).toThrow(
      expect.objectContaining({ code: 'CONFIG_INVALID' }),
    );
  },
);

test("a client's timeout that is a text fails only the calls that use it", async () => {
  const { kv } = (await setUp(1, { timeoutMs: '60000' as never })).client;
  await expect(kv.get('a')).rejects.toThrow('timeoutMs must be a number');
  expect(await kv.get('a', { timeoutMs: 60_000 })).toBeUndefined();
});

test.each(['a cluster', 'memory'])(
  'an accepted value outside the choices causes a warning in %s',
  async (store) => {
    forgetWarnings();
    const warnings = captureWarnings();
    await using client = store === 'memory' ? memoryStore() : (await setUp(1)).client;
    await client.kv.get('a', { from: 'n2' as never });
    client.watch({ key: 'a', only: 'set' as never });
    const options = { consistency: 'serializable' as never };
    await (store === 'memory' ? client.kv.get('a', options) : client.members.list(options));
    await until('the warnings', () => warnings.length === 3);
    expect(warnings.map(({ message }) => message.split(':')[0])).toEqual([
      "the option from has no value 'n2'",
      "the option only has no value 'set'",
      "the option consistency has no value 'serializable'",
    ]);
  },
);

test('a registration with a symbol as its service leaves no unhandled rejection', async () => {
  const { client } = await setUp(1);
  const instance = { service: Symbol('api') as never, address: 'host', port: 80 };
  await expect(client.registry.register(instance)).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  await client.kv.put('a', '');
});
