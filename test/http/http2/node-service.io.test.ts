import { once } from 'node:events';
import { createServer, type Http2Server, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { Http2Connection } from '../../../src/http/http2/http2-connection.ts';
import type { Exchange, RequestHead } from '../../../src/http/message.ts';
import { attachSocket } from './attach-socket.ts';
import { RecordedCalls, requestFor } from './paired-connections.ts';

let server: Http2Server;
let socket: Socket;
let client: Http2Connection;
let write: () => void;

beforeEach(async () => {
  server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  await once(socket, 'connect');
  client = new Http2Connection({ role: 'client' });
  write = attachSocket(socket, client);
});

afterEach(() => {
  socket.destroy();
  server.close();
});

test('a node:http2 service receives a long body, and its response arrives with trailers', async () => {
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.respond({ ':status': 200, 'x-asked': JSON.stringify(headers) }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ sum: 'y' }));
    stream.pipe(stream);
  });
  const head = {
    method: 'POST',
    path: '/a?b=c',
    length: 5_000_000,
    fields: ['te', 'trailers'],
    isEnd: false,
  };
  const { calls, exchange, ended } = ask(head);
  exchange.body(Buffer.from('hello'.repeat(1_000_000)), true);
  write();
  await ended;
  expect(calls.slice(1)).toEqual([`body ${'hello'.repeat(1_000_000)}`, 'trailers ["sum","y"]']);
  const { fields } = JSON.parse(calls[0]?.slice(5) ?? '') as RequestHead;
  expect(JSON.parse(fields[fields.indexOf('x-asked') + 1] ?? '')).toMatchObject({
    ':method': 'POST',
    ':path': '/a?b=c',
    ':authority': 'a',
    'content-length': '5000000',
    te: 'trailers',
  });
});

test('a hundred concurrent requests share one connection to a service', async () => {
  server.on('stream', (stream: ServerHttp2Stream, { ':path': path }) => {
    stream.additionalHeaders({ ':status': 103 });
    stream.respond({ ':status': 200 });
    stream.end(path);
  });
  const requests = Array.from({ length: 100 }, (_, at) => ask({ path: `/${at}` }));
  write();
  await Promise.all(requests.map(({ ended }) => ended));
  requests.forEach(({ calls }, at) => {
    expect([calls[0], calls[2], calls[3]]).toEqual(['hints 103', `body /${at}`, 'end']);
  });
});

function ask(changes: Partial<RequestHead>): {
  readonly calls: readonly string[];
  readonly exchange: Exchange;
  readonly ended: Promise<void>;
} {
  const calls = new RecordedCalls();
  const ended = new Promise<void>((resolve) => {
    const { note } = calls;
    calls.note = (call) => {
      note.call(calls, call);
      if (/^(?:end|trailers|reset)/.test(call)) resolve();
    };
  });
  calls.exchange = client.sendRequest(requestFor('/', changes), calls);
  return { calls: calls.calls, exchange: calls.exchange, ended };
}
