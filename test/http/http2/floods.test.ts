import { expect, test } from 'vitest';
import { Http2Connection } from '../../../src/http/http2/http2-connection.ts';
import { UnconsumedBytes } from '../../../src/http/http2/unconsumed-bytes.ts';
import type { ServerExchange } from '../../../src/http/message.ts';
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
import { RecordedCalls, requestFor } from './paired-connections.ts';

const PING = frame(FRAME.ping, 0, 0, '12345678');
const BEGUN = headers(1, ORDINARY, { isEnd: false });
const HEAD_PART = frame(FRAME.headers, 0, 3, '');

/** Frames that cost the receiver more than the sender, each with the frames that must precede it. */
const FLOODS: Readonly<Record<string, readonly [before: string, flood: string]>> = {
  PING: ['', PING],
  SETTINGS: ['', frame(FRAME.settings, 0, 0, '')],
  PRIORITY: ['', frame(FRAME.priority, 0, 3, '12345')],
  'frames of unknown kinds': ['', frame(99, 0, 0, '')],
  'empty bodies': [BEGUN, data(1, '')],
  'empty parts of a head': [HEAD_PART, frame(FRAME.continuation, 0, 3, '')],
  'endless heads': [HEAD_PART, frame(FRAME.continuation, 0, 3, 'x'.repeat(16_000))],
};

test.each(Object.entries(FLOODS))(
  'a flood of %s closes the connection, while a few are harmless',
  (_, [before, flood]) => {
    const patient = connect();
    patient.connection.read(bytes(GREETING + before + flood.repeat(10)));
    expect(patient.connection.isFinished).toBe(false);
    patient.connection.read(bytes(flood.repeat(1_000)));
    expect(patient.connection.isFinished).toBe(true);
    expect(patient.lines().at(-1)).toMatch(/^goAway 0 \d+ 11 /);
  },
);

test('hours of PINGs do not close a connection', () => {
  const { connection } = connect();
  connection.read(bytes(GREETING));
  for (let second = 0; second < 200; second++) {
    connection.read(bytes(PING.repeat(20)));
    written(connection.output);
    connection.secondPassed();
  }
  expect(connection.isFinished).toBe(false);
});

test('a client can cancel thousands of requests, and is throttled if it continues', () => {
  const { connection, exchanges } = connect();
  connection.read(bytes(GREETING));
  const cancel = (count: number): void => {
    for (let left = count, id = exchanges.length * 2 + 1; left > 0; left--, id += 2)
      connection.read(bytes(headers(id, ORDINARY) + frame(FRAME.reset, 0, id, uint32(8))));
  };
  cancel(2_000);
  expect(connection.isFull).toBe(false);
  cancel(3_000);
  expect(connection.isFull).toBe(true);
  connection.secondPassed();
  expect(connection.isFull).toBe(false);
  cancel(1);
  expect(connection.isFull).toBe(true);
  for (let second = 0; second < 5; second++) connection.secondPassed();
  cancel(800);
  expect(connection.isFull).toBe(false);
  expect(connection.isFinished).toBe(false);
});

test('a client may send a PING for each message that it receives', () => {
  const { connection, exchanges } = connect();
  connection.read(bytes(GREETING + headers(1, ORDINARY)));
  exchanges[0]?.head(200, [], false);
  for (let count = 0; count < 5_000; count++) {
    exchanges[0]?.body(bytes('tick'), false);
    written(connection.output);
    connection.read(bytes(PING));
  }
  expect(connection.isFinished).toBe(false);
  connection.read(bytes(PING.repeat(1_000)));
  expect(connection.isFinished).toBe(true);
});

test.each([
  ['is complete', true, 0],
  ['has started', false, 8],
])('a client is not throttled for resetting streams whose response %s', (_, isEnd, code) => {
  const { connection, exchanges } = connect();
  connection.read(bytes(GREETING));
  for (let id = 1; id < 10_000; id += 2) {
    connection.read(bytes(headers(id, ORDINARY, { isEnd: false })));
    exchanges.at(-1)?.head(200, [], isEnd);
    connection.read(bytes(frame(FRAME.reset, 0, id, uint32(code))));
  }
  expect([exchanges.length, connection.isFull]).toEqual([5_000, false]);
});

test('a client may cancel every other request, as with hedging', () => {
  const { connection, exchanges } = connect();
  connection.read(bytes(GREETING));
  for (let id = 1; id < 20_000; id += 4) {
    connection.read(bytes(headers(id, ORDINARY) + headers(id + 2, ORDINARY)));
    exchanges.at(-1)?.head(204, [], true);
    connection.read(bytes(frame(FRAME.reset, 0, id, uint32(8))));
  }
  expect([exchanges.length, connection.isFull]).toEqual([10_000, false]);
});

test('a client may cancel all its streams every second, as when a service hangs', () => {
  const { connection, exchanges } = connect();
  connection.read(bytes(GREETING));
  for (let second = 0; second < 5; second++) {
    const ids = Array.from({ length: 1_000 }, (_, at) => (exchanges.length + at) * 2 + 1);
    connection.read(bytes(ids.map((id) => headers(id, ORDINARY)).join('')));
    connection.secondPassed();
    connection.read(bytes(ids.map((id) => frame(FRAME.reset, 0, id, uint32(8))).join('')));
    expect(connection.isFull).toBe(false);
  }
});

test.each<[string, (id: number) => string]>([
  ['resets that the server has to send', (id) => frame(FRAME.window, 0, id, uint32(0))],
  [
    'requests that are refused immediately',
    (id) => frame(FRAME.reset, 0, id, uint32(8)) + headers(id + 2, ['x', 'y']),
  ],
])('Rapid Reset is throttled even if it uses %s', (_, cancel) => {
  const { connection } = connect();
  connection.read(bytes(GREETING));
  for (let id = 1; id < 8_100; id += 4) connection.read(bytes(headers(id, ORDINARY) + cancel(id)));
  written(connection.output);
  expect(connection.isFull).toBe(true);
});

test('calls that many clients cancel do not throttle the upstream connection for other clients', () => {
  const client = new Http2Connection({ role: 'client' });
  for (let at = 0; at < 1_000; at++)
    client.sendRequest(requestFor('/'), new RecordedCalls()).reset('cancelled');
  expect(client.isFull).toBe(false);
});

test('unconsumed uploads are paused once the shared limit is reached, while other uploads continue', () => {
  const untaken = new UnconsumedBytes(5_000_000);
  const sent = Array.from({ length: 20 }, () => uploadTo(connect({ untaken })));
  expect(sent[0]).toBe(640_000);
  expect(sent.at(-1)).toBeLessThan(140_000);
  expect(sent.at(-1)).toBeGreaterThan(60_000);
});

/** Sends ten uploads that are never consumed, as far as the windows allow. Returns the number of bytes sent. */
function uploadTo({ connection, lines }: ReturnType<typeof connect>): number {
  const ids = Array.from({ length: 10 }, (_, at) => at * 2 + 1);
  connection.read(bytes(GREETING + ids.map((id) => headers(id, ORDINARY, { isEnd: false })).join('')));
  let window = 65_535;
  let sent = 0;
  for (let turn = 0; turn < 4; turn++)
    for (const id of ids) {
      for (const line of lines()) if (line.startsWith('window 0')) window += Number(line.slice(9));
      if (window < 16_000) return sent;
      connection.read(bytes(data(id, 'x'.repeat(16_000))));
      window -= 16_000;
      sent += 16_000;
    }
  return sent;
}

test('the connection stops reading from a client that reads no responses', () => {
  const { connection } = connect({ responds: true });
  connection.read(bytes(GREETING));
  for (let id = 1; !connection.isFull; id += 2) connection.read(bytes(headers(id, ORDINARY)));
  expect(connection.output.length).toBeLessThan(2_000_000);
  written(connection.output);
  expect(connection.isFull).toBe(false);
});

test('streams above the concurrency limit are refused, so that they can be retried', () => {
  const { connection, lines } = connect({ streamsMax: 2 });
  connection.read(bytes(GREETING + headers(1, ORDINARY) + headers(3, ORDINARY) + headers(5, ORDINARY)));
  expect(lines().at(-1)).toBe('reset 5 7');
});

test("a client that exceeds a stream's window loses only that stream", () => {
  const { connection, lines } = connect();
  connection.read(bytes(GREETING + BEGUN + data(1, 'x'.repeat(16_384)).repeat(4) + headers(3, ORDINARY)));
  expect(lines().at(-1)).toBe('reset 1 3');
  expect(connection.isFinished).toBe(false);
});

test('padding and data on closed streams use up no flow-control window', () => {
  const { connection, exchanges, lines } = connect();
  const padded = frame(FRAME.data, FLAG.padded, 1, `\u00FF${'\0'.repeat(255)}`);
  connection.read(bytes(GREETING + BEGUN + padded.repeat(900)));
  exchanges[0]?.reset('cancelled');
  for (let at = 0; at < 200; at++) connection.read(bytes(data(1, 'x'.repeat(16_384))));
  const written = lines();
  expect(written.filter((line) => line.startsWith('reset'))).toEqual(['reset 1 8']);
  const credits = written.filter((line) => line.startsWith('window 0')).map((line) => Number(line.slice(9)));
  expect(credits.reduce((sum, each) => sum + each, 0)).toBeGreaterThan(3_000_000);
  expect(connection.isFinished).toBe(false);
});

function connect({
  responds = false,
  streamsMax = 1_000,
  untaken,
}: { readonly responds?: boolean; readonly streamsMax?: number; readonly untaken?: UnconsumedBytes } = {}) {
  const exchanges: ServerExchange[] = [];
  const connection = new Http2Connection({
    role: 'server',
    scheme: 'http',
    limits: { streamsMax },
    ...(untaken !== undefined && { untaken }),
    onRequest: (_, exchange) => {
      exchanges.push(exchange);
      if (responds) exchange.head(204, ['x', 'y'.repeat(1_000)], true);
      return { onBody: () => {}, onTrailers: () => {}, onWritable: () => {}, onReset: () => {} };
    },
  });
  const frames = new FrameLines();
  return { connection, exchanges, lines: () => frames.read(written(connection.output)) };
}
