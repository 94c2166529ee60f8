import { once } from 'node:events';
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { Http2Connection } from '../../../src/http/http2/http2-connection.ts';
import type { ServerExchange, RequestHead, ExchangeHandler } from '../../../src/http/message.ts';
import { attachSocket } from './attach-socket.ts';

let server: Server;
let session: ClientHttp2Session;
let onRequest: ExchangeHandler;
let finish: () => void;

beforeEach(async () => {
  server = createServer({ noDelay: true }, (socket) => {
    const connection = new Http2Connection({
      role: 'server',
      scheme: 'http',
      onRequest: (head, exchange) => onRequest(head, exchange),
    });
    const write = attachSocket(socket, connection);
    finish = () => {
      connection.finish();
      write();
    };
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
});

afterEach(() => {
  session.destroy();
  server.close();
});

/** Responds with the request's head, and echoes its body and trailers. */
function echo(head: RequestHead, exchange: ServerExchange): ReturnType<ExchangeHandler> {
  exchange.head(200, ['x-asked', JSON.stringify(head)], head.isEnd);
  let heldBytes = 0;
  return {
    onBody: (bytes, isEnd) => {
      if (exchange.body(bytes, isEnd)) exchange.consume(bytes.length);
      else heldBytes += bytes.length;
    },
    onTrailers: (fields) => exchange.trailers(fields),
    onWritable: () => {
      exchange.consume(heldBytes);
      heldBytes = 0;
    },
    onReset: () => {},
  };
}

test('a node:http2 client gets its long body and its trailers back', async () => {
  onRequest = echo;
  const request = session.request(
    { ':method': 'POST', ':path': '/a?b=c', cookie: ['a=1', 'b=2'], te: 'trailers' },
    { waitForTrailers: true },
  );
  request.on('wantTrailers', () => request.sendTrailers({ sum: 'x' }));
  const [response, trailers, body] = await Promise.all([
    once(request, 'response') as Promise<[IncomingHttpHeaders]>,
    once(request, 'trailers') as Promise<[IncomingHttpHeaders]>,
    text(request.end('hello'.repeat(1_000_000))),
  ]);
  expect(body).toBe('hello'.repeat(1_000_000));
  expect(trailers[0]).toMatchObject({ sum: 'x' });
  expect(JSON.parse(String(response[0]['x-asked']))).toMatchObject({
    version: '2.0',
    method: 'POST',
    path: '/a?b=c',
    fields: ['te', 'trailers', 'cookie', 'a=1; b=2'],
    isEnd: false,
  });
});

test('a node:http2 client loses no request when the server closes the connection gracefully', async () => {
  const waiting: ServerExchange[] = [];
  onRequest = (_, exchange) => {
    waiting.push(exchange);
    if (waiting.length === 10) finish();
    return { onBody: () => {}, onTrailers: () => {}, onWritable: () => {}, onReset: () => {} };
  };
  const statuses = Array.from({ length: 10 }, async () => {
    const [headers] = (await once(session.request({ ':path': '/' }), 'response')) as [IncomingHttpHeaders];
    return headers[':status'];
  });
  await once(session, 'goaway');
  for (const exchange of waiting) exchange.head(204, [], true);
  // The server writes its output after its next read.
  session.ping(() => {});
  expect(await Promise.all(statuses)).toEqual(Array.from({ length: 10 }, () => 204));
  if (!session.destroyed) await once(session, 'close');
});

test('headers with any byte value arrive unchanged, including Huffman-coded and indexed headers', async () => {
  let received: readonly string[] = [];
  onRequest = ({ fields }, exchange) => {
    received = fields;
    exchange.head(204, [], true);
    return { onBody: () => {}, onTrailers: () => {}, onWritable: () => {}, onReset: () => {} };
  };
  // Many common bytes around a rare one make the client choose Huffman coding.
  const codes = Array.from({ length: 222 }, (_, at) => at + 33).filter((code) => code !== 127);
  const sent = codes.map((code) => [`x-${code}`, `${'a'.repeat(30)}${String.fromCharCode(code)}b`] as const);
  for (let turn = 0; turn < 3; turn++) {
    const request = session.request({ ':path': '/', ...Object.fromEntries(sent) });
    await once(request, 'response');
    expect(received).toEqual(sent.flat());
  }
});

test('a client without a dynamic table can decode all responses', async () => {
  onRequest = (_, exchange) => {
    exchange.head(200, ['x', 'y'], true);
    return { onBody: () => {}, onTrailers: () => {}, onWritable: () => {}, onReset: () => {} };
  };
  const { port } = server.address() as AddressInfo;
  session.destroy();
  session = connect(`http://127.0.0.1:${port}`, { settings: { headerTableSize: 0 } });
  for (let turn = 0; turn < 2; turn++) {
    const [headers] = (await once(session.request({ ':path': '/' }), 'response')) as [IncomingHttpHeaders];
    expect(headers).toMatchObject({ ':status': 200, x: 'y' });
  }
});
