import { expect, test } from 'vitest';
import { Http2Connection } from '../../../src/http/http2/http2-connection.ts';
import { UnconsumedBytes } from '../../../src/http/http2/unconsumed-bytes.ts';
import type { ServerExchange, ResponseHandler, BodyHandler } from '../../../src/http/message.ts';
import {
  bytes,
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

const CHUNK = Buffer.alloc(50_000, 'x');
const DISCARDING_HANDLER: BodyHandler = {
  onBody: () => {},
  onTrailers: () => {},
  onWritable: () => {},
  onReset: () => {},
};

/** Sends a long body as fast as flow control allows, and counts the bytes sent. */
class Upload implements BodyHandler {
  sentBytes = 0;
  readonly #exchange: ServerExchange;
  #left: number;

  constructor(exchange: ServerExchange, bytes: number) {
    this.#exchange = exchange;
    this.#left = bytes;
    exchange.head(200, [], false);
    this.onWritable();
  }

  onWritable(): void {
    let isWritable = true;
    while (isWritable && this.#left > 0) {
      const chunk = CHUNK.subarray(0, this.#left);
      this.#left -= chunk.length;
      this.sentBytes += chunk.length;
      isWritable = this.#exchange.body(chunk, this.#left === 0);
    }
  }

  onBody(): void {}
  onTrailers(): void {}
  onReset(): void {}
}

test('five clients that consume nothing block no other client, and little data is buffered for them', () => {
  const uploads: Upload[] = [];
  const pair = new PairedConnections((head, exchange) => {
    const upload = new Upload(exchange, Number(head.path.slice(1)));
    uploads.push(upload);
    return upload;
  });
  const slow = Array.from({ length: 5 }, () => {
    const calls = new RecordedCalls();
    return { calls, exchange: pair.client.sendRequest(requestFor('/5000000'), calls) };
  });
  pair.settle();
  for (const { sentBytes } of uploads) expect(sentBytes).toBeLessThan(200_000);

  const quick = new RecordedCalls();
  quick.exchange = pair.client.sendRequest(requestFor('/3000000'), quick);
  pair.settle();
  expect(quick.calls.at(-1)).toBe('end');
  expect(uploads.reduce((sum, { sentBytes }) => sum + sentBytes, 0)).toBeLessThan(4_000_000);

  for (const { calls, exchange } of slow) {
    calls.exchange = exchange;
    exchange.consume(65_535);
  }
  pair.settle();
  expect(slow.map(({ calls }) => calls.calls.at(-1))).toEqual(['end', 'end', 'end', 'end', 'end']);
});

test("the client sends no more than the server's flow-control window allows", () => {
  let taken = 0;
  let server: ServerExchange | undefined;
  const pair = new PairedConnections((_, exchange) => {
    server = exchange;
    return { ...DISCARDING_HANDLER, onBody: (bytes) => (taken += bytes.length) };
  });
  const handler: ResponseHandler = new RecordedCalls();
  let sent = 0;
  handler.onSent = () => sent++;
  const exchange = pair.client.sendRequest(requestFor('/', { method: 'POST', isEnd: false }), handler);
  for (let at = 0; at < 10; at++) expect(exchange.body(CHUNK, at === 9)).toBe(at === 0);
  pair.settle();
  expect(taken).toBe(65_535);
  server?.consume(40_000);
  pair.settle();
  expect(taken).toBeGreaterThan(100_000);
  expect(taken).toBeLessThan(200_000);
  expect(sent).toBe(0);
  for (let turn = 0; turn < 5; turn++) {
    server?.consume(1_000_000);
    pair.settle();
  }
  expect([taken, sent]).toEqual([500_000, 1]);
});

test('streams take turns, so that a short response overtakes a long one', () => {
  const connection = new Http2Connection({
    role: 'server',
    scheme: 'http',
    onRequest: (_, exchange) => {
      exchange.head(200, [], false);
      const chunkCount = exchanges++ === 0 ? 10 : 1;
      for (let at = 1; at <= chunkCount; at++) exchange.body(CHUNK, at === chunkCount);
      return DISCARDING_HANDLER;
    },
  });
  let exchanges = 0;
  const window = uint32(10_000_000);
  connection.read(bytes(GREETING + frame(FRAME.settings, 0, 0, `\0\u0004${window}`)));
  connection.read(bytes(frame(FRAME.window, 0, 0, window) + headers(1, ORDINARY) + headers(3, ORDINARY)));
  const lines = new FrameLines();
  const ended: string[] = [];
  for (let turn = 0; turn < 20; turn++) {
    for (const line of lines.read(written(connection.output)))
      if (/^data .* end$/.test(line)) ended.push(line);
    connection.drained();
  }
  expect(ended.map((line) => line.slice(0, 6))).toEqual(['data 3', 'data 1']);
});

test('a window grows while its handler keeps up, to fill a high-latency link', () => {
  const limits = { streamWindowBytesMax: 1_024 * 1_024 };
  const pair = new PairedConnections(
    (head, exchange) => new Upload(exchange, Number(head.path.slice(1))),
    limits,
  );
  const calls = new RecordedCalls();
  const exchange = pair.client.sendRequest(requestFor('/9000000'), calls);
  let waiting = 0;
  let most = 0;
  calls.onBody = (bytes) => (waiting += bytes.length);
  // Each iteration is one round trip.
  for (let turn = 0; turn < 12; turn++) {
    pair.settle();
    most = Math.max(most, waiting);
    exchange.consume(waiting);
    waiting = 0;
  }
  expect(most).toBeGreaterThan(500_000);
  expect(most).toBeLessThanOrEqual(1_024 * 1_024);
});

/** Sends 30 MB to a service that consumes them immediately. Returns the number of round trips needed. */
function roundTripsOf(untaken?: UnconsumedBytes, { isClosed = true } = {}): number {
  const upload = { left: 30_000_000 };
  const server = new Http2Connection({
    role: 'server',
    scheme: 'http',
    ...(untaken !== undefined && { untaken }),
    onRequest: (_, exchange) => ({
      ...DISCARDING_HANDLER,
      onBody: (chunk) => {
        upload.left -= chunk.length;
        exchange.consume(chunk.length);
      },
    }),
  });
  const client = new Http2Connection({ role: 'client' });
  const handler = new RecordedCalls();
  const exchange = client.sendRequest(requestFor('/', { method: 'POST', isEnd: false }), handler);
  let unsent = upload.left;
  handler.onWritable = () => {
    for (let isWritable = true; isWritable && unsent > 0; unsent -= CHUNK.length)
      isWritable = exchange.body(CHUNK, unsent === CHUNK.length);
  };
  handler.onWritable();
  let turns = 0;
  for (; upload.left > 0; turns++) {
    const sent: Buffer[] = [];
    for (let next = written(client.output); next.length > 0; next = written(client.output)) {
      sent.push(next);
      client.drained();
    }
    for (const chunk of sent) server.read(chunk);
    client.read(written(server.output));
  }
  if (isClosed) server.closed();
  return turns;
}

test('a long upload over a high-latency link soon uses the full bandwidth', () => {
  expect(roundTripsOf()).toBeLessThanOrEqual(14);
});

test('high-latency clients share one budget for window growth', () => {
  const untaken = new UnconsumedBytes(10_000_000);
  expect(roundTripsOf(untaken)).toBeLessThanOrEqual(14);
  expect(roundTripsOf(untaken, { isClosed: false })).toBeLessThanOrEqual(14);
  // Later clients still get 1 MiB per round trip.
  for (let at = 0; at < 3; at++) roundTripsOf(untaken, { isClosed: false });
  const turns = roundTripsOf(untaken);
  expect(turns).toBeGreaterThan(20);
  expect(turns).toBeLessThan(50);
});

/** Encodes a SETTINGS frame with a client's initial window size. */
function windowOf(window: number): Buffer {
  return bytes(frame(FRAME.settings, 0, 0, `\0\u0004${uint32(window)}`));
}

test('a client can change its initial window size during a response', () => {
  const connection = new Http2Connection({
    role: 'server',
    scheme: 'http',
    onRequest: (_, exchange) => {
      exchange.head(200, [], false);
      exchange.body(bytes('0123456789'), true);
      return DISCARDING_HANDLER;
    },
  });
  const lines = new FrameLines();
  const read = (): readonly string[] =>
    lines.read(written(connection.output)).filter((line) => / 1 /.test(line));
  connection.read(bytes(GREETING));
  connection.read(windowOf(4));
  connection.read(bytes(headers(1, ORDINARY)));
  expect(read()).toEqual(['headers 1 :status 200', 'data 1 0123']);
  connection.read(windowOf(1));
  connection.read(windowOf(6));
  expect(read()).toEqual(['data 1 45']);
  connection.read(bytes(frame(FRAME.window, 0, 1, uint32(100))));
  expect(read()).toEqual(['data 1 6789 end']);
});
