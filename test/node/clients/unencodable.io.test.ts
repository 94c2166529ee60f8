import { expect, onTestFinished, test, vi } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { MsgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { InProcessCluster } from '../in-process-cluster.ts';

test('metadata with the names of hooks is returned beside three-byte text', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  const metas: Record<string, string>[] = [{ constructor: 'v2', toJSON: 'yes' }, { city: '東京' }];
  for (const [at, meta] of metas.entries())
    await client.registry.registerOnce({
      service: 'api',
      id: `api-${at}`,
      address: '127.0.0.1',
      port: 1,
      meta,
      ttlMs: 600_000,
    });
  expect((await client.registry.lookup('api')).map(({ meta }) => meta)).toEqual(metas);
});

test('a response or an event that cannot be encoded fails only its own request or watch', async () => {
  await using cluster = await InProcessCluster.start(1);
  await using client = connect(cluster.address(1));
  const { revision: fromRevision } = await client.kv.put('bad/poison', 'x');
  await client.kv.put('good', 'x');
  // No value is known that a node accepts and cannot encode.
  const { encodeAfterHeader } = MsgpackCodec.prototype;
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(MsgpackCodec.prototype, 'encodeAfterHeader').mockImplementation(function (
    this: MsgpackCodec,
    ...given
  ) {
    const bytes = encodeAfterHeader.apply(this, given);
    if (Buffer.from(bytes).includes('poison')) throw new TypeError('injected');
    return bytes;
  });
  const watches = ['bad/', 'good'].map((prefix) => client.watch({ prefix, fromRevision }));
  const outcomes = await Promise.allSettled([
    client.kv.range({ prefix: 'bad/' }),
    client.kv.get('good'),
    ...watches.map((watch) => watch.next()),
  ]);
  const failed = { reason: { code: 'PROTOCOL_VIOLATION', message: expect.stringContaining('injected') } };
  expect(outcomes).toMatchObject([failed, { status: 'fulfilled' }, failed, { value: { done: false } }]);
  expect(cluster.logged('response not encodable')).toHaveLength(2);
  expect(cluster.logged('client refused')).toEqual([]);
});
