import { expect, test } from 'vitest';
import { Http2Connection } from '../../../src/http/http2/http2-connection.ts';
import type { ServerExchange, BodyHandler } from '../../../src/http/message.ts';
import { collectGarbage } from '../../support/garbage.ts';
import { until } from '../../support/until.ts';
import {
  bytes,
  data,
  FLAG,
  FrameLines,
  frame,
  FRAME,
  GREETING,
  headers,
  ORDINARY,
  uint32,
  written,
} from './http2-bytes.ts';
import { PairedConnections, RecordedCalls, requestFor } from './paired-connections.ts';

const DISCARDING_HANDLER: BodyHandler = {
  onBody: () => {},
  onTrailers: () => {},
  onWritable: () => {},
  onReset: () => {},
};

/** Connects to a service whose responses the test sends manually. */
function connect() {
  const exchanges: ServerExchange[] = [];
  const pair = new PairedConnections((_, exchange) => {
    exchanges.push(exchange);
    return DISCARDING_HANDLER;
  });
  const ask = (changes = {}) => {
    const calls = new RecordedCalls();
    return { calls: calls.calls, exchange: pair.client.sendRequest(requestFor('/', changes), calls) };
  };
  return { pair, exchanges, ask };
}

test('a service that shuts down gracefully completes open requests, including those still in transit', () => {
  const { pair, exchanges, ask } = connect();
  const first = ask();
  pair.settle();
  pair.server.finish();
  // The GOAWAY has not arrived yet.
  const late = ask();
  pair.settle();
  expect(exchanges).toHaveLength(2);
  expect([pair.client.canSendRequest, pair.server.isFinished, pair.client.isFinished]).toEqual([
    false,
    false,
    false,
  ]);
  for (const exchange of exchanges) exchange.head(204, [], true);
  expect(pair.server.isFinished).toBe(true);
  pair.settle();
  expect(pair.client.isFinished).toBe(true);
  for (const { calls } of [first, late]) expect(calls).toEqual([expect.stringContaining('"status":204')]);
});

test('the frames of a request that crosses the final GOAWAY are ignored, and earlier requests complete', () => {
  const { pair, exchanges } = connect();
  const { server } = pair;
  server.read(bytes(GREETING + headers(1, ORDINARY, { isEnd: false })));
  server.finish();
  for (let second = 0; second < 5; second++) server.secondPassed();
  const late = headers(3, ORDINARY, { isEnd: false }) + data(3, 'late') + headers(3, ['x', 'y']);
  const cancelled = frame(FRAME.window, 0, 3, uint32(1)) + frame(FRAME.reset, 0, 3, uint32(8));
  server.read(bytes(late + cancelled + data(1, 'in time', { isEnd: true })));
  expect([exchanges.length, server.isFinished]).toEqual([1, false]);
  exchanges[0]?.head(204, [], true);
  const lines = new FrameLines().read(written(server.output));
  expect(lines.slice(-2)).toEqual(['goAway 0 1 0 ', 'headers 1 :status 204 end']);
});

test('requests that a service has not started can be retried elsewhere', () => {
  const client = new Http2Connection({ role: 'client' });
  const calls = [new RecordedCalls(), new RecordedCalls(), new RecordedCalls()];
  for (const each of calls) client.sendRequest(requestFor('/', { method: 'POST', isEnd: false }), each);
  client.read(bytes(frame(FRAME.settings, 0, 0, '') + frame(FRAME.reset, 0, 3, uint32(7))));
  client.read(bytes(frame(FRAME.goAway, 0, 0, uint32(1) + uint32(0))));
  expect(calls.map((each) => each.calls)).toEqual([[], ['reset not-sent'], ['reset not-sent']]);
  expect(client.isFinished).toBe(false);
  client.read(bytes(headers(1, [':status', '200'])));
  expect(client.isFinished).toBe(true);
});

test('a connection accepts no more requests after the service resets a stream with ENHANCE_YOUR_CALM', () => {
  const client = new Http2Connection({ role: 'client' });
  const [refused, present] = [new RecordedCalls(), new RecordedCalls()];
  for (const each of [refused, present]) client.sendRequest(requestFor('/'), each);
  client.read(bytes(frame(FRAME.settings, 0, 0, '') + frame(FRAME.reset, 0, 1, uint32(11))));
  expect([client.canSendRequest, client.isFinished, refused.calls]).toEqual([
    false,
    false,
    ['reset cancelled'],
  ]);
  client.read(bytes(headers(3, [':status', '204'])));
  expect([client.isFinished, present.calls.length]).toEqual([true, 1]);
});

test('a peer that does not acknowledge the shutdown PING does not delay the shutdown for long', () => {
  const { pair } = connect();
  pair.server.finish();
  for (let second = 0; second < 5; second++) pair.server.secondPassed();
  expect(pair.server.isFinished).toBe(true);
});

test('after an early response, the rest of an upload is read for a few seconds', () => {
  const connection = new Http2Connection({
    role: 'server',
    scheme: 'http',
    onRequest: (_, exchange) => {
      exchange.head(413, [], true);
      return { ...DISCARDING_HANDLER, onBody: () => expect.unreachable('the answer has ended') };
    },
  });
  const lines = new FrameLines();
  const read = () => lines.read(written(connection.output)).filter((line) => / 1 /.test(line));
  connection.read(bytes(GREETING + headers(1, ORDINARY, { isEnd: false })));
  expect(read()).toEqual(['headers 1 :status 413 end']);
  for (let at = 0; at < 10; at++) connection.read(bytes(data(1, 'x'.repeat(16_000))));
  expect(read()).toEqual(expect.arrayContaining([expect.stringMatching(/^window 1 \d+$/)]));
  for (let second = 0; second < 5; second++) connection.secondPassed();
  expect(read()).toEqual(['reset 1 0']);
});

test('a stream that finishes during its dispatch does not retain its handler', async () => {
  let seen: { readonly exchange: ServerExchange; readonly handler: WeakRef<BodyHandler> } | undefined;
  const connection = new Http2Connection({
    role: 'server',
    scheme: 'http',
    onRequest: (_, exchange) => {
      const handler = { ...DISCARDING_HANDLER };
      seen = { exchange, handler: new WeakRef(handler) };
      exchange.head(204, [], true);
      return handler;
    },
  });
  connection.read(bytes(GREETING + headers(1, ORDINARY, { isEnd: true })));
  await until('its collection', () => collectGarbage().then(() => seen!.handler.deref() === undefined));
});

test('a response that completes before its request closes the request too', () => {
  const { pair, exchanges, ask } = connect();
  const { calls, exchange } = ask({ method: 'POST', isEnd: false });
  pair.settle();
  exchanges[0]?.head(200, [], false);
  exchanges[0]?.trailers(['grpc-status', '0']);
  pair.settle();
  expect(calls.at(-1)).toBe('trailers ["grpc-status","0"]');
  expect(exchange.body(bytes('more'), true)).toBe(true);
  expect(pair.settle()).toBe(0);
});

test('an idle stream stays open for hours while both sides acknowledge PINGs', () => {
  const { pair, ask } = connect();
  const { calls } = ask();
  for (let second = 0; second < 7_200; second++) {
    pair.client.secondPassed();
    pair.server.secondPassed();
    pair.settle();
  }
  expect(calls).toEqual([]);
  for (let second = 0; second < 370; second++) pair.client.secondPassed();
  expect(calls).toEqual(['reset closed']);
  expect(pair.client.isFinished).toBe(true);
});

test('a silent service gets a PING at most every five minutes', () => {
  const { pair, ask } = connect();
  ask();
  pair.settle();
  const moments: number[] = [];
  for (let second = 0; second < 3_600; second++) {
    pair.client.secondPassed();
    if (pair.settle() > 0) moments.push(second);
  }
  expect(moments.length).toBeGreaterThan(5);
  for (const [at, moment] of moments.entries()) expect(moment - (moments[at - 1] ?? 0)).toBeGreaterThan(300);
});

test('an idle connection closes after a few minutes', () => {
  const { pair } = connect();
  pair.settle();
  for (let second = 0; second < 300; second++) pair.server.secondPassed();
  pair.settle();
  expect(pair.client.isFinished).toBe(true);
});

test('each side learns why its peer has reset a stream', () => {
  const { pair, exchanges, ask } = connect();
  const requests = [ask(), ask(), ask()];
  pair.settle();
  exchanges[0]?.reset('not-sent');
  exchanges[1]?.reset('cancelled');
  pair.settle();
  pair.client.closed();
  expect(requests.map(({ calls }) => calls)).toEqual([
    ['reset not-sent'],
    ['reset cancelled'],
    ['reset closed'],
  ]);
});

test('responses to HEAD and other bodiless responses still declare their length', () => {
  const { pair, exchanges, ask } = connect();
  const requests = [ask({ method: 'HEAD' }), ask()];
  pair.settle();
  exchanges[0]?.head(200, ['content-length', '5'], false);
  exchanges[0]?.body(bytes('hello'), true);
  exchanges[1]?.head(304, ['Content-Length', '5', 'Connection', 'x-a', 'X-A', 'b', 'Keep-Alive', '5'], false);
  pair.settle();
  expect(requests.map(({ calls }) => calls)).toEqual(
    [200, 304].map((status) => [
      `head ${JSON.stringify({ status, reason: '', fields: [], length: 5, isEnd: true })}`,
    ]),
  );
});

test.each([
  ['no status', ['x', 'y']],
  ['another protocol', [':status', '101']],
  ['a line end in a field', [':status', '200', 'x', 'a\nb']],
])('a response with %s is malformed, and other streams continue', (_, fields) => {
  const client = new Http2Connection({ role: 'client' });
  const calls = [new RecordedCalls(), new RecordedCalls()];
  for (const each of calls) client.sendRequest(requestFor('/'), each);
  client.read(bytes(frame(FRAME.settings, 0, 0, '') + headers(1, fields)));
  client.read(bytes(frame(FRAME.headers, FLAG.headEnd | FLAG.end, 3, '\u0088')));
  expect(calls[0]?.calls).toEqual(['reset malformed']);
  expect(calls[1]?.calls).toEqual([expect.stringContaining('"status":200')]);
});

test('the end of a request may arrive after the service has reset the stream', () => {
  const { pair, exchanges, ask } = connect();
  const { exchange } = ask({ method: 'POST', isEnd: false });
  pair.settle();
  exchanges[0]?.reset('cancelled');
  exchange.body(bytes('late'), false);
  exchange.trailers(['x', 'y']);
  const other = ask();
  pair.settle();
  exchanges[1]?.head(204, [], true);
  pair.settle();
  expect(other.calls).toEqual([expect.stringContaining('"status":204')]);
});
