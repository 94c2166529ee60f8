import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Http1Error } from '../../../src/http/http1/http1-error.ts';
import { echo, RecordedConnection } from './recorded-connection.ts';

const GET = 'GET /x HTTP/1.1\r\nHost: a\r\n\r\n';
const ASK = 'GET /x HTTP/1.1\r\nHost: a\r\n';
const POST = 'POST /x HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\n';
const KEEP_ALIVE_LINES = 'Connection: keep-alive\r\nKeep-Alive: timeout=75\r\n';

/** Pipelined requests of all kinds. The last is malformed. */
const MANY = [
  'POST /a HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n5;x=y\r\nhello\r\n3\r\nabc\r\n0\r\nT: u\r\n\r\n',
  'GET /b HTTP/1.1\r\nHost: a\r\nCookie: a=b\r\nConnection: x\r\nX: y\r\n\r\n',
  'PUT /c HTTP/1.1\r\nhOST: a\r\nContent-Length: 10\r\n\r\n0123456789\r\n',
  'POST /d HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n',
  'GET /e HTTP/1.0\r\nConnection: keep-alive\r\n\r\n',
  'GET /f HTTP/1.1\r\nHost: a\r\nA : b\r\n\r\n',
].join('');

test('any fragmentation of the bytes gives the same requests and responses', async () => {
  const seen = (cuts: readonly number[], isLate: boolean): unknown => {
    const recorded = new RecordedConnection(isLate ? undefined : echo).read(MANY, cuts);
    // Each response lets the connection read the next request.
    if (isLate) for (const request of recorded.requests) echo(request);
    const requests = recorded.requests.map(({ head, body, end }) => ({ head, body, end }));
    return { requests, written: recorded.written };
  };
  const whole = seen([], false);
  expect(whole).toMatchObject({
    requests: [{ body: 'helloabc' }, {}, { body: '0123456789' }, {}, { head: { version: '1.0' } }],
  });
  for (let at = 0; at < MANY.length; at++) expect(seen([at], false)).toEqual(whole);
  const cuts = fc.array(fc.nat(MANY.length), { maxLength: 12 });
  await fc.assert(
    fc.property(cuts, fc.boolean(), (offsets, isLate) => {
      expect(
        seen(
          offsets.sort((a, b) => a - b),
          isLate,
        ),
      ).toEqual(whole);
    }),
    { numRuns: 200 },
  );
});

test('header names keep their case, and hop-by-hop headers are removed', () => {
  const { requests } = new RecordedConnection().read(
    `${ASK}X-One: \t a b \r\nx-one: \u00E0\r\nTE: gzip, trailers\r\nKeep-Alive: 5\r\nProxy-Connection: x\r\nTrailer: x\r\nX-Two: 2\r\nConnection: TE, x-two\r\n\r\n`,
  );
  expect(requests[0]?.head.fields).toEqual(['X-One', 'a b', 'x-one', '\u00E0', 'TE', 'trailers']);
});

test('pipelined requests wait until the previous response is complete', () => {
  const recorded = new RecordedConnection().read(GET + GET + GET);
  expect(recorded.requests).toHaveLength(1);
  const { exchange } = recorded.requests[0] ?? {};
  exchange?.head(200, ['content-length', '2'], false);
  exchange?.body(Buffer.from('a'), false);
  expect(recorded.requests).toHaveLength(1);
  exchange?.body(Buffer.from('b'), true);
  expect(recorded.requests).toHaveLength(2);
  recorded.requests[1]?.exchange.head(204, [], true);
  expect(recorded.requests).toHaveLength(3);
  expect(recorded.written).toBe(
    `HTTP/1.1 200 \r\ncontent-length: 2\r\n${KEEP_ALIVE_LINES}\r\nabHTTP/1.1 204 \r\n${KEEP_ALIVE_LINES}\r\n`,
  );
});

test.each([
  ['a known length', GET, ['content-length', '2'], `content-length: 2\r\n${KEEP_ALIVE_LINES}\r\nok`],
  ['an unknown length', GET, [], `${KEEP_ALIVE_LINES}Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n`],
  ['HTTP/1.0', 'GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n', [], 'Connection: close\r\n\r\nok'],
  [
    'a HEAD',
    GET.replace('GET', 'HEAD'),
    ['content-length', '2'],
    `content-length: 2\r\n${KEEP_ALIVE_LINES}\r\n`,
  ],
  ['a HEAD without a length', GET.replace('GET', 'HEAD'), [], `${KEEP_ALIVE_LINES}\r\n`],
  [
    'a request to close',
    `${ASK}Connection: close\r\n\r\n`,
    ['content-length', '2'],
    'content-length: 2\r\nConnection: close\r\n\r\nok',
  ],
  [
    'an answer that closes',
    GET,
    ['content-length', '2', 'Connection', 'close'],
    'content-length: 2\r\nConnection: close\r\n\r\nok',
  ],
])('the response is correctly delimited with %s', (_, text, fields, expected) => {
  const recorded = new RecordedConnection(({ exchange }) => {
    exchange.head(200, fields, false, 'OK');
    exchange.body(new Uint8Array(), false);
    exchange.body(Buffer.from('ok'), false);
    exchange.body(new Uint8Array(), true);
  }).read(text);
  expect(recorded.written).toBe(`HTTP/1.1 200 OK\r\n${expected}`);
  expect(recorded.connection.isFinished).toBe(expected.includes('close'));
});

test.each([
  [204, ['content-length', '5'], ''],
  [304, ['content-length', '5', 'etag', 'a'], 'content-length: 5\r\netag: a\r\n'],
])('a response with status %s has no body', (status, fields, expected) => {
  const recorded = new RecordedConnection(({ exchange }) => {
    exchange.head(status, fields, false);
    exchange.body(Buffer.from('hello'), true);
  }).read(GET + GET);
  expect(recorded.written).toBe(`HTTP/1.1 ${status} \r\n${expected}${KEEP_ALIVE_LINES}\r\n`.repeat(2));
});

/** Responds with a body whose declared length is three bytes. */
function responseOfThreeBytes(body: string): RecordedConnection {
  return new RecordedConnection(({ exchange }) => {
    exchange.head(200, ['content-length', '3'], false);
    exchange.body(Buffer.from(body), true);
  }).read(GET);
}

test('a response body never differs from its declared length', () => {
  expect(responseOfThreeBytes('abcdef').written).toMatch(/\r\n\r\nabc$/);
  // Closing the connection shows the client that the body is truncated.
  expect(responseOfThreeBytes('ab').connection).toMatchObject({ isFinished: true, isLingering: false });
});

test('a header value that would inject another header is rejected', () => {
  for (const value of ['a\r\nb: c', 'a\u010Ab'])
    expect(() =>
      new RecordedConnection(({ exchange }) => exchange.head(200, ['a', value], true)).read(GET),
    ).toThrow(RangeError);
});

test.each([
  [GET, /^HTTP\/1\.1 103 Early Hints\r\nlink: <\/a>\r\n\r\nHTTP\/1\.1 200 /],
  ['GET / HTTP/1.0\r\n\r\n', /^HTTP\/1\.1 200 /],
])(
  'early hints reach HTTP/1.1 clients before the response, but not HTTP/1.0 clients: %j',
  (text, expected) => {
    const recorded = new RecordedConnection((request) => {
      request.exchange.head(103, ['link', '</a>'], false, 'Early Hints');
      echo(request);
    });
    expect(recorded.read(text).written).toMatch(expected);
  },
);

test('trailers follow the last chunk', () => {
  const { written } = new RecordedConnection(({ exchange }) => {
    exchange.head(200, [], false);
    exchange.body(Buffer.from('ok'), false);
    exchange.trailers(['grpc-status', '0']);
  }).read(GET);
  expect(written).toMatch(/\r\n\r\n2\r\nok\r\n0\r\ngrpc-status: 0\r\n\r\n$/);
});

test('a client that got no 100 Continue is not assumed to send its body', () => {
  const ask = POST.replace('\r\n\r\n', '\r\nExpect: 100-continue\r\n\r\n');
  const refused = new RecordedConnection().read(ask);
  expect(refused.requests[0]?.head.isAwaitingContinue).toBe(true);
  refused.requests[0]?.exchange.head(413, [], true);
  expect(refused.written).toContain('Connection: close');
  expect(refused.connection).toMatchObject({ isFinished: true, isLingering: true });
  const expecting = new RecordedConnection(echo).read(ask);
  expecting.requests[0]?.exchange.head(100, [], false, 'Continue');
  expect(expecting.read(`hello${GET}`).written).toMatch(/^HTTP\/1\.1 100 Continue\r\n\r\nHTTP\/1\.1 200 /);
  expect(expecting.statuses).toEqual([100, 200, 200]);
});

test('after 101, all bytes belong to the upgraded protocol until both sides have closed', () => {
  const recorded = new RecordedConnection().read(
    `${ASK}Connection: keep-alive, Upgrade\r\nUpgrade: WebSocket\r\n\r\n${GET}`,
  );
  const [request] = recorded.requests;
  expect(request?.head.upgrade).toBe('websocket');
  request?.exchange.head(101, ['Upgrade', 'websocket'], false, 'Switching Protocols');
  recorded.read('more');
  request?.exchange.body(Buffer.from('frame'), false);
  expect(request).toMatchObject({ body: `${GET}more`, end: 'end' });
  expect(recorded.written).toBe(
    'HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\nframe',
  );
  recorded.connection.halfClosed();
  expect(recorded.connection.isFinished).toBe(false);
  request?.exchange.body(Buffer.from('last'), true);
  expect(recorded.written).toMatch(/framelast$/);
  expect(recorded.connection).toMatchObject({ isFinished: true, isLingering: false });
});

test('a rejected WebSocket upgrade closes the connection, since the client may send anything next', () => {
  const recorded = new RecordedConnection(echo).read(
    `${ASK}Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n${GET}`,
  );
  expect(recorded.statuses).toEqual([200]);
  expect(recorded.connection.isFinished).toBe(true);
});

test('the response to a request with Connection: close is the last one', () => {
  const recorded = new RecordedConnection(echo).read(`${ASK}Connection: close\r\n\r\n${GET}`);
  expect(recorded.statuses).toEqual([200]);
  expect(recorded.connection.isFinished).toBe(true);
});

test('a graceful close still responds to the requests that have already arrived', () => {
  const recorded = new RecordedConnection().read(GET + GET);
  recorded.connection.finish();
  for (const request of recorded.requests) echo(request);
  expect(recorded.written.match(/Connection: \S+/g)).toEqual(['Connection: keep-alive', 'Connection: close']);
  expect(recorded.connection.isFinished).toBe(true);
  const idle = new RecordedConnection(echo).read(GET).connection;
  idle.finish();
  expect(idle.isFinished).toBe(true);
});

test('the rest of a request is read after its response, and the next request is parsed', () => {
  const recorded = new RecordedConnection().read(`${POST}he`);
  recorded.requests[0]?.exchange.head(413, [], true);
  recorded.read(`llo${GET}`);
  expect(recorded.requests).toMatchObject([{ body: 'hello', end: 'end' }, { end: 'end' }]);
});

test('a handler that consumes nothing applies backpressure to the client', () => {
  const recorded = new RecordedConnection(undefined, { limits: { unconsumedBytesMax: 3 } });
  const { connection, requests } = recorded;
  recorded.read(`${POST}hell`);
  expect(connection.isFull).toBe(true);
  requests[0]?.exchange.consume(4);
  expect(connection.isFull).toBe(false);
  recorded.read(`o${GET}`);
  expect(connection.isFull).toBe(true);
  if (requests[0] !== undefined) echo(requests[0]);
  expect(connection.isFull).toBe(false);
});

test('a slow reader of the response pauses the sender until the socket drains', () => {
  const { connection, requests } = new RecordedConnection().read(GET);
  const [request] = requests;
  request?.exchange.head(200, [], false);
  expect(request?.exchange.body(Buffer.alloc(10), false)).toBe(true);
  expect(request?.exchange.body(Buffer.alloc(100_000), false)).toBe(false);
  connection.output.take();
  // The handler may send more before it pauses.
  expect(request?.exchange.body(Buffer.alloc(10), false)).toBe(false);
  connection.drained();
  connection.drained();
  expect(request?.rooms).toBe(1);
});

test('a client disconnect is reported once, unless the response is complete', () => {
  const early = new RecordedConnection().read(GET);
  early.connection.closed();
  expect(early.requests).toMatchObject([{ end: 'closed' }]);
  early.requests[0]?.exchange.head(200, [], true);
  expect(early.written).toBe('');
  const late = new RecordedConnection(echo).read(GET);
  late.connection.closed();
  expect(late.requests).toMatchObject([{ end: 'end' }]);
});

test('a handler that resets the exchange closes the connection in the middle of its response', () => {
  const recorded = new RecordedConnection().read(GET + GET);
  recorded.requests[0]?.exchange.head(200, [], false);
  recorded.requests[0]?.exchange.reset('cancelled');
  expect(recorded.requests).toHaveLength(1);
  expect(recorded.connection).toMatchObject({ isFinished: true, isLingering: false });
  expect(recorded.written).not.toContain('0\r\n\r\n');
});

test('the header size limit is exact, however the bytes are fragmented', () => {
  const head = GET.slice(0, -4);
  const statuses = (headBytesMax: number, cuts: readonly number[]): readonly number[] =>
    new RecordedConnection(echo, { limits: { headBytesMax } }).read(GET, cuts).statuses;
  for (let cut = 0; cut < GET.length; cut++) {
    expect(statuses(head.length, [cut])).toEqual([200]);
    expect(statuses(head.length - 1, [cut])).toEqual([431]);
  }
});

test('the owner can send its own response to a protocol error', () => {
  const errors: Http1Error[] = [];
  const recorded = new RecordedConnection(echo, {
    onFault: (error, exchange) => {
      errors.push(error);
      exchange.head(error.status, ['content-length', '3'], false, 'Odd');
      exchange.body(Buffer.from('odd'), true);
    },
  }).read('odd');
  expect(errors).toMatchObject([{ status: 400, message: 'a request must start with an uppercase method' }]);
  expect(recorded.written).toBe('HTTP/1.1 400 Odd\r\ncontent-length: 3\r\nConnection: close\r\n\r\nodd');
});

test.each([
  ['a head', ASK, 2, [408]],
  ['a body', `${POST}he`, 4, [408]],
  ['the first request', '', 2, []],
  ['the next request', GET, 6, [200]],
  ['the rest of a refused request', `${ASK}A : b\r\n\r\n`, 3, [400]],
])('a connection waits for %s only until its timeout', (_, text, seconds, statuses) => {
  const limits = { headSecondsMax: 2, requestSecondsMax: 4, keepAliveSeconds: 6, lingerSeconds: 3 };
  const recorded = new RecordedConnection(({ exchange }) => exchange.head(200, [], true), { limits });
  recorded.read(text);
  const { connection } = recorded;
  const isWaiting = (): boolean => !connection.isFinished || connection.isLingering;
  for (let second = 0; second < seconds; second++) connection.secondPassed();
  expect(isWaiting()).toBe(true);
  connection.secondPassed();
  expect(connection.isFinished).toBe(true);
  expect(recorded.statuses).toEqual(statuses);
});

test('bytes that are not HTTP are rejected immediately', () => {
  for (const text of ['\u0016\u0003\u0001', 'SSH-2.0-x\r\n', 'GET / HTTP/1.1\n\n', `${ASK}A: b\n\r\n`])
    expect(new RecordedConnection(echo).read(text).statuses).toEqual([400]);
});
