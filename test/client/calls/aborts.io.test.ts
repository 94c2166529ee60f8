import { expect, test } from 'vitest';
import type { StoreError } from '../../../src/lib/base/errors.ts';
import { until } from '../../support/until.ts';
import { setUp } from '../fixture.ts';

const outcomeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'applied',
    ({ outcome }: StoreError) => outcome,
  );

test.each([1, 50])('aborting queued calls sends none of them (%i signals)', async (signals) => {
  const { cluster, client } = await setUp(1, { inFlightMax: 2 });
  await client.kv.put('first', '');
  const controllers = Array.from({ length: signals }, () => new AbortController());
  const calls = Array.from({ length: 50 }, (_, at) =>
    outcomeOf(client.kv.put('key', '', { signal: controllers[at % signals]!.signal })),
  );
  for (const controller of controllers) controller.abort();
  expect((await Promise.all(calls)).filter((outcome) => outcome === 'not-applied')).toHaveLength(48);
  await client.kv.put('last', '');
  expect(cluster.version('key')).toBe(2);
});

test('aborting a watch does not send the calls with the same signal that waited for it', async () => {
  const { cluster, client } = await setUp(1);
  await client.kv.put('first', '');
  const controller = new AbortController();
  const { signal } = controller;
  client.watch({ key: 'key', signal });
  const put = outcomeOf(client.kv.put('key', '', { signal }));
  controller.abort();
  expect(await put).toBe('not-applied');
  await client.kv.put('last', '');
  expect(cluster.version('key')).toBe(0);
});

test('an abort frees its slot without any frame from the node', async () => {
  const { cluster, client } = await setUp(1, { inFlightMax: 1, silenceMaxMs: 600_000 });
  await client.kv.put('first', '');
  cluster.node(1).silent = true;
  const controller = new AbortController();
  void outcomeOf(client.kv.put('aborted', '', { signal: controller.signal }));
  void outcomeOf(client.kv.put('next', ''));
  controller.abort();
  await until('the next put', () => cluster.version('next') === 1);
  cluster.node(1).silent = false;
});

test.each(['put', 'renewal'])('an aborted %s no longer counts against queueMax', async (kind) => {
  const { client } = await setUp(1, { queueMax: 3 });
  const call = (signal = new AbortController().signal) =>
    (kind === 'put' ? client.kv.put('key', '', { signal }) : client.leases.keepAlive(1n, { signal })).then(
      () => 'ok',
      ({ code }: StoreError) => code,
    );
  const controller = new AbortController();
  const calls = [call(), call(controller.signal), call()];
  controller.abort();
  expect(await Promise.all([...calls, call(), call()])).toEqual(['ok', 'ABORTED', 'ok', 'ok', 'TOO_BUSY']);
});

test.each(['during', 'after'])('calls %s close() fail with CLOSED, and open no connection', async (when) => {
  const { cluster, client } = await setUp(1);
  await client.kv.put('key', '');
  const node = cluster.node(1);
  let connections = 0;
  node.onConnection = () => {
    connections++;
  };
  const closing = client.close();
  if (when === 'after') await closing;
  const calls = [
    client.kv.put('key', ''),
    ...(['leader', 'any', 'nearest', 1] as const).map((from) => client.kv.get('key', { from })),
    client.ready(),
    client.status(node.address),
    client.requestNode(node.address, { method: 'GET', path: '/status' }),
  ];
  const closed = { code: 'CLOSED', outcome: 'not-applied' };
  expect(await Promise.allSettled(calls)).toMatchObject(calls.map(() => ({ reason: closed })));
  expect(await client.statusAll()).toMatchObject([{ error: closed }]);
  expect(connections).toBe(0);
});
