import { constants } from 'node:http2';
import { expect, test } from 'vitest';
import { type EtcdCall, stream, unary } from '../../../src/apps/etcd/calls/etcd-call.ts';
import { until } from '../../support/until.ts';
import { TEST_CALLS } from './calls.ts';
import { EtcdFixture } from './etcd-fixture.ts';
import { responseIn, waitForOutcome, RawCaller, request } from './raw-caller.ts';

const QUESTION = request('RangeRequest', { key: Buffer.from('a') });
const CHUNK = Buffer.alloc(16 * 1_024, 'x');

test('other calls on a connection continue while 3,000 are cancelled at once', async () => {
  let begun = 0;
  let aborted = 0;
  const waiting = unary({
    name: 'etcdserverpb.KV/Put',
    path: '/v3/kv/put',
    request: 'PutRequest',
    response: 'PutResponse',
    handle: (_, { signal }) =>
      new Promise((resolve) => {
        begun++;
        signal.addEventListener('abort', () => {
          aborted++;
          resolve({});
        });
      }),
  });
  const { server } = await EtcdFixture.start({ calls: [...TEST_CALLS, waiting] });
  const caller = new RawCaller(server.url);
  const open = caller.open('Lease/LeaseKeepAlive');
  const ended = waitForOutcome(open);
  open.write(request('LeaseNamed', { ID: 1n }));
  const streams = Array.from({ length: 3_000 }, () => caller.open('KV/Put'));
  for (const each of streams) {
    each.on('error', () => undefined);
    each.end(request('PutRequest', { key: Buffer.from('a') }));
  }
  await until('all calls', () => begun === streams.length);
  for (const each of streams) each.close(constants.NGHTTP2_CANCEL);
  const during = await caller.send('KV/Range', QUESTION);
  expect(during.code).toBe(0);
  await until('all ends', () => aborted === streams.length);
  open.end(request('LeaseNamed', { ID: 2n }));
  expect(await ended).toMatchObject({ code: 0, messages: [{}, {}] });
});

test('a call is served among thousands of PINGs', async () => {
  const { server } = await EtcdFixture.start({ calls: TEST_CALLS });
  const caller = new RawCaller(server.url);
  await caller.send('KV/Range', QUESTION);
  let acknowledged = 0;
  // Node allows at most ten outstanding PINGs.
  const flood = async (): Promise<void> => {
    for (let sent = 0; sent < 500; sent++)
      await new Promise<void>((resolve) => {
        caller.session.ping(() => {
          acknowledged++;
          resolve();
        });
      });
  };
  const floods = Array.from({ length: 8 }, flood);
  expect((await caller.send('KV/Range', QUESTION)).code).toBe(0);
  await Promise.all(floods);
  expect(acknowledged).toBe(4_000);
  expect((await caller.send('KV/Range', QUESTION)).code).toBe(0);
});

/** Returns a streaming RPC that sends as fast as its caller reads. */
function flowing(sent: { bytes: number }): EtcdCall {
  return stream({
    name: 'etcdserverpb.Watch/Watch',
    path: '/v3/watch',
    request: 'WatchRequest',
    response: 'SnapshotResponse',
    handle: async (_, send, { signal }) => {
      while (!signal.aborted) {
        await send({ blob: CHUNK });
        sent.bytes += CHUNK.length;
      }
    },
  });
}

test('a stream applies backpressure for a slow reader, and blocks no other call', async () => {
  const sent = { bytes: 0 };
  const { server } = await EtcdFixture.start({ calls: [...TEST_CALLS, flowing(sent)] });
  const caller = new RawCaller(server.url);
  const slow = caller.open('Watch/Watch');
  slow.on('error', () => undefined);
  await until('the first bytes', () => sent.bytes > 0);
  // The stream has stopped once it sends nothing during several other calls on its connection.
  let before = 0;
  while (before !== sent.bytes) {
    before = sent.bytes;
    expect(before).toBeLessThan(4 * 1_024 * 1_024);
    for (let call = 0; call < 5; call++) expect((await caller.send('KV/Range', QUESTION)).code).toBe(0);
  }
  slow.resume();
  await until('more bytes', () => sent.bytes > 2 * before);
  slow.close(constants.NGHTTP2_CANCEL);
});

test('unread responses use a bounded amount of memory', async () => {
  const calls = [
    ...TEST_CALLS,
    unary({
      name: 'etcdserverpb.KV/Put',
      path: '/v3/kv/put',
      request: 'PutRequest',
      response: 'SnapshotResponse',
      handle: async () => ({ blob: Buffer.alloc(1_024 * 1_024) }),
    }),
  ];
  const limits = { unreadBytesMax: 5.5 * 1_024 * 1_024 };
  const { server } = await EtcdFixture.start({ calls, limits });
  const caller = new RawCaller(server.url);
  let cut = 0;
  const unread = Array.from({ length: 8 }, () => {
    const each = caller.open('KV/Put');
    each.on('error', () => cut++);
    each.end(request('PutRequest', {}));
    return each;
  });
  await until('the end of some', () => cut >= 3);
  expect((await caller.send('KV/Range', QUESTION)).code).toBe(0);
  expect(cut).toBe(3);
  const read = await Promise.all(unread.filter(({ destroyed }) => !destroyed).map(waitForOutcome));
  expect(read.map(({ code, messages }) => [code, messages.length])).toEqual(
    Array.from({ length: 5 }, () => [0, 1]),
  );
  expect(responseIn('RangeResponse', await caller.send('KV/Range', QUESTION)).kvs).toHaveLength(1);
});
