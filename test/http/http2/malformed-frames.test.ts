import { expect, test } from 'vitest';
import { encodeFields } from '../../../src/http/http2/hpack-encoder.ts';
import { Http2Connection } from '../../../src/http/http2/http2-connection.ts';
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

const REQUEST = headers(1, ORDINARY);
/** Fields of a request that gets no response. */
const SLOW = [':method', 'POST', ...ORDINARY.slice(2)];
const HALF_CLOSED = headers(1, SLOW);
const OPEN = headers(1, SLOW, { isEnd: false });
const CANCEL = frame(FRAME.reset, 0, 1, uint32(8));
const TRAILERS = headers(1, ['x', 'y']);
const NEXT = headers(3, ORDINARY);
const priority = (stream: number, parent: number): string =>
  frame(FRAME.priority, 0, stream, `${uint32(parent)}a`);
const enablePush = (value: number): string => frame(FRAME.settings, 0, 0, `\0\u0002${uint32(value)}`);
const dependent = (parent: number): string =>
  frame(
    FRAME.headers,
    FLAG.headEnd | FLAG.end | FLAG.priority | FLAG.padded,
    1,
    `\0${uint32(parent)}a${encodeFields(ORDINARY)}`,
  );

/** Each case: what a client sends after its preface, and what it receives. */
const CASES: Readonly<Record<string, readonly [sent: string, got: string]>> = {
  'a good request': [REQUEST, '200'],
  'a frame of an unknown kind': [frame(77, 0, 0, 'abc') + REQUEST, '200'],
  'settings of 5 bytes': [frame(FRAME.settings, 0, 0, 'abcde'), 'gone 6'],
  'settings of a stream': [frame(FRAME.settings, 0, 1, ''), 'gone 1'],
  'a body of no stream': [data(0, 'a'), 'gone 1'],
  'a body without a head': [data(1, 'a'), 'gone 1'],
  'a head of no stream': [headers(0, ORDINARY), 'gone 1'],
  'an even stream': [headers(2, ORDINARY), 'gone 1'],
  'streams that go back': [headers(5, ORDINARY) + headers(3, ORDINARY), '200, gone 1'],
  'the end of a head alone': [frame(FRAME.continuation, FLAG.headEnd, 1, 'a'), 'gone 1'],
  'a PING within a head': [frame(FRAME.headers, 0, 1, 'a') + frame(FRAME.ping, 0, 0, '12345678'), 'gone 1'],
  'a head within a head': [frame(FRAME.headers, 0, 1, 'a') + headers(3, ORDINARY), 'gone 1'],
  'a window that grows by nothing': [frame(FRAME.window, 0, 0, uint32(0)), 'gone 1'],
  'a window that is too large': [frame(FRAME.window, 0, 0, uint32(0x7f_ff_ff_ff)), 'gone 3'],
  'a window of 3 bytes': [frame(FRAME.window, 0, 0, 'abc'), 'gone 6'],
  'first windows that are too large': [frame(FRAME.settings, 0, 0, `\0\u0004${uint32(2 ** 31)}`), 'gone 3'],
  'a PING of 7 bytes': [frame(FRAME.ping, 0, 0, '1234567'), 'gone 6'],
  'a PING of a stream': [frame(FRAME.ping, 0, 1, '12345678'), 'gone 1'],
  'a frame of 16,385 bytes': [data(1, 'x'.repeat(16_385)), 'gone 6'],
  'more padding than content': [frame(FRAME.headers, FLAG.headEnd | FLAG.padded, 1, '\u0009abc'), 'gone 1'],
  'the end of a stream that has not begun': [frame(FRAME.reset, 0, 1, uint32(8)), 'gone 1'],
  'a promise': [frame(FRAME.promise, FLAG.headEnd, 1, uint32(2)), 'gone 1'],
  'an unknown field': [frame(FRAME.headers, FLAG.headEnd, 1, '\u00E3'), 'gone 9'],
  'a field without an end': [frame(FRAME.headers, FLAG.headEnd, 1, '\0\u0007abc'), 'gone 9'],
  'a SETTINGS acknowledgement with a payload': [frame(FRAME.settings, FLAG.ack, 0, 'a'), 'gone 6'],
  'ENABLE_PUSH=1': [enablePush(1) + REQUEST, '200'],
  'ENABLE_PUSH=2': [enablePush(2), 'gone 1'],
  'PRIORITY on idle and closed streams': [priority(5, 0) + REQUEST + priority(1, 5) + NEXT, '200, 200'],
  'PRIORITY on no stream': [priority(0, 1), 'gone 1'],
  'PRIORITY of 4 bytes': [frame(FRAME.priority, 0, 1, 'abcd'), 'gone 6'],
  'PRIORITY that depends on itself': [priority(1, 1), 'gone 1'],
  'HEADERS that depend on another stream': [dependent(3), '200'],
  'HEADERS that depend on themselves': [dependent(1), 'gone 1'],
  'DATA on a half-closed stream': [HALF_CLOSED + data(1, 'a').repeat(2) + NEXT, 'reset 5, 200'],
  'HEADERS on a half-closed stream': [HALF_CLOSED + HALF_CLOSED + NEXT, 'reset 5, 200'],
  'DATA after RST_STREAM': [OPEN + CANCEL + data(1, 'a').repeat(2) + NEXT, 'reset 5, 200'],
  'trailers after RST_STREAM': [OPEN + CANCEL + TRAILERS + NEXT, 'reset 5, 200'],
  'a request after RST_STREAM': [OPEN + CANCEL + REQUEST, 'gone 5'],
  'DATA on a closed stream': [REQUEST + data(1, 'a'), '200, gone 5'],
  'trailers on a closed stream': [REQUEST + TRAILERS, '200, gone 5'],
  'a request on a closed stream': [REQUEST + REQUEST, '200, gone 5'],
  'WINDOW_UPDATE and RST_STREAM on a closed stream': [
    REQUEST + frame(FRAME.window, 0, 1, uint32(1)) + CANCEL + NEXT,
    '200, 200',
  ],
  'trailers that do not end their stream': [OPEN + headers(1, ['x', 'y'], { isEnd: false }), 'reset 1'],
  'HTTP/1 after the greeting': ['GET / HTTP/1.1\r\nHost: a\r\n\r\n', 'gone 6'],
};

test.each(Object.entries(CASES))('%s is handled as RFC 9113 specifies', (_, [sent, got]) => {
  expect(responsesTo(GREETING + sent)).toBe(got);
});

test('a connection that does not start with the HTTP/2 preface is closed with a reason', () => {
  expect(responsesTo('GET / HTTP/1.1\r\n')).toBe('gone 1');
  expect(responsesTo(GREETING.slice(0, 24) + REQUEST)).toBe('gone 1');
});

/** Sends bytes, and returns the status of each response, and the error code of each closed connection or stream. */
function responsesTo(sent: string): string {
  const connection = new Http2Connection({
    role: 'server',
    scheme: 'http',
    onRequest: ({ method }, exchange) => {
      if (method === 'GET') exchange.head(200, [], true);
      return { onBody: () => {}, onTrailers: () => {}, onWritable: () => {}, onReset: () => {} };
    },
  });
  connection.read(bytes(sent));
  const lines = new FrameLines().read(written(connection.output));
  const responses = lines
    .map((line) => line.split(' '))
    .map(([kind, , first, second]) => ({ kind, first, second }));
  expect(connection.isFinished).toBe(responses.some(({ kind }) => kind === 'goAway'));
  return responses
    .map(({ kind, first, second }) => {
      if (kind === 'headers') return second;
      if (kind === 'reset') return `reset ${first}`;
      return kind === 'goAway' ? `gone ${second}` : undefined;
    })
    .filter((response) => response !== undefined)
    .join(', ');
}
