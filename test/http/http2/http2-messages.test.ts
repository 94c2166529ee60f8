import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Http2Connection } from '../../../src/http/http2/http2-connection.ts';
import type { Exchange, Fields } from '../../../src/http/message.ts';
import { bytes, data, FLAG, FRAME, frame, GREETING, headers, ORDINARY, written } from './http2-bytes.ts';
import { OpenedStreams } from './opened-streams.ts';
import { PairedConnections, RecordedCalls, requestFor } from './paired-connections.ts';

const character = fc.integer({ min: 33, max: 255 }).filter((code) => code !== 127);
const word = fc
  .array(character, { minLength: 1, maxLength: 20 })
  .map((codes) => String.fromCharCode(...codes));
const fields: fc.Arbitrary<Fields> = fc
  .array(fc.tuple(fc.stringMatching(/^x-[a-z0-9-]{0,12}$/), word), { maxLength: 12 })
  .map((all) => all.flat());
const chunk = fc
  .tuple(fc.integer({ min: 1, max: 90_000 }), word)
  .map(([length, text]) => text.repeat(Math.ceil(length / text.length)));

interface Message {
  readonly fields: Fields;
  readonly chunks: readonly string[];
  readonly trailers: Fields | null;
}
const message: fc.Arbitrary<Message> = fc.record({
  fields,
  chunks: fc.array(chunk, { maxLength: 4 }),
  trailers: fc.option(fields),
});

test('a message arrives as it was sent, in both directions', async () => {
  await fc.assert(
    fc.property(message, message, (request, response) => {
      using streams = new OpenedStreams();
      const [serverCalls, clientCalls] = [new RecordedCalls(), new RecordedCalls()];
      const pair = new PairedConnections((head, exchange) => {
        serverCalls.onHead(head);
        serverCalls.exchange = exchange;
        exchange.head(103, ['link', 'x'], false);
        exchange.head(200, response.fields, false);
        return serverCalls;
      });
      const head = requestFor('/a?b', { method: 'POST', fields: request.fields, isEnd: false });
      clientCalls.exchange = pair.client.sendRequest(head, clientCalls);
      send(clientCalls.exchange, request);
      streams.check();
      pair.settle();
      streams.check();
      if (serverCalls.exchange !== undefined) send(serverCalls.exchange, response);
      streams.check();
      pair.settle();
      streams.check();
      expect(serverCalls.calls).toEqual([`head ${JSON.stringify(head)}`, ...callsOf(request)]);
      const { calls } = clientCalls;
      expect(calls.slice(0, 2)).toEqual([
        'hints 103',
        expect.stringContaining(JSON.stringify(response.fields)),
      ]);
      expect(calls.slice(2)).toEqual(callsOf(response));
    }),
    { numRuns: 60 },
  );
});

function send(exchange: Exchange, { chunks, trailers }: Message): void {
  for (const text of chunks) exchange.body(bytes(text), false);
  if (trailers === null) exchange.body(bytes(''), true);
  else exchange.trailers(trailers);
}

function callsOf({ chunks, trailers }: Message): readonly string[] {
  const body = chunks.join('');
  const end = trailers === null ? 'end' : `trailers ${JSON.stringify(trailers)}`;
  return [...(body === '' ? [] : [`body ${body}`]), end];
}

const UPLOAD = headers(1, [...ORDINARY, 'content-length', '8', 'cookie', 'a', 'cookie', 'b'], {
  isEnd: false,
});
const LONG_HEAD = headers(5, ['x', 'y'.repeat(40)]).slice(9);
/** Several exchanges with all kinds of frames, as a client sends them. */
const CONVERSATION =
  GREETING +
  UPLOAD +
  data(1, 'hello') +
  headers(3, ORDINARY) +
  frame(FRAME.ping, 0, 0, '12345678') +
  frame(FRAME.data, FLAG.padded, 1, '\u0003abc\0\0\0') +
  headers(1, ['sum', 'x']) +
  headers(5, ORDINARY, { isEnd: false }) +
  frame(FRAME.headers, FLAG.end, 5, LONG_HEAD.slice(0, 7)) +
  frame(FRAME.continuation, 0, 5, LONG_HEAD.slice(7, 20)) +
  frame(FRAME.continuation, FLAG.headEnd, 5, LONG_HEAD.slice(20)) +
  headers(7, ORDINARY, { isEnd: false }) +
  frame(FRAME.reset, 0, 7, '\0\0\0\u0008') +
  headers(2, ORDINARY);

test('any fragmentation of the bytes gives the same callbacks and the same responses', async () => {
  const whole = play([]);
  const names = whole.split('\n').map((line) => line.replace(/ .*/, ''));
  const requests = ['head', 'body', 'head', 'body', 'trailers', 'head', 'trailers', 'head', 'reset'];
  // The last HEADERS frame is invalid, which resets the two exchanges that have no response yet.
  expect(names).toEqual([...requests, 'reset', 'reset', 'written']);
  for (let at = 1; at < CONVERSATION.length; at++) expect(play([at])).toBe(whole);
  const offsets = fc.array(fc.nat(CONVERSATION.length), { maxLength: 12 });
  await fc.assert(
    fc.property(offsets, (cuts) => play(cuts.toSorted((one, other) => one - other)) === whole),
    {
      numRuns: 200,
    },
  );
});

/** Feeds the conversation to a connection in chunks. Each chunk's buffer is overwritten afterwards, as if it were reused. */
function play(cuts: readonly number[]): string {
  using streams = new OpenedStreams();
  const calls = new RecordedCalls();
  const connection = new Http2Connection({
    role: 'server',
    scheme: 'http',
    onRequest: (head, exchange) => {
      calls.onHead(head);
      if (head.isEnd) exchange.head(204, [], true);
      return calls;
    },
  });
  let from = 0;
  for (const to of [...cuts, CONVERSATION.length]) {
    const part = bytes(CONVERSATION.slice(from, to));
    connection.read(part);
    streams.check();
    part.fill('?');
    from = to;
  }
  calls.note(`written ${written(connection.output).toString('hex')}`);
  return calls.calls.join('\n');
}
