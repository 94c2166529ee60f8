import { once } from 'node:events';
import { createSecureServer } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { Readable } from 'node:stream';
import { createSecureContext } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { issueCertificate } from '../../src/lib/x509/issue-certificate.ts';
import { RemoteService } from '../../src/service/calls/remote-service.ts';
import { setUp } from '../client/fixture.ts';
import { CA } from '../lib/tls/certificate-files.ts';

const REQUESTS_PER_CONNECTION = 4;
const CALLS = 24;

test.each([
  ['an instance that offers HTTP/2', {}, '1.1', (): Readable => Readable.from([Buffer.from('{}')])],
  ['an instance with the protocol h2', { protocol: 'h2' }, '2.0', (): string => '{}'],
])('each POST runs once although its connection is retired: %s', async (_, meta, version, body) => {
  const { client } = await setUp(1);
  const ran: string[] = [];
  const counts = new WeakMap<object, number>();
  const tls = issueCertificate(CA, { hosts: ['127.0.0.1'] });
  const server = createSecureServer({ ...tls, allowHTTP1: true }, (request, response) => {
    const session = request.httpVersion === '2.0' ? request.stream.session : undefined;
    const connection = session ?? request.socket;
    const count = (counts.get(connection) ?? 0) + 1;
    counts.set(connection, count);
    if (count > REQUESTS_PER_CONNECTION) return;
    if (count === REQUESTS_PER_CONNECTION && session) session.goaway(0, request.stream.id);
    else if (count === REQUESTS_PER_CONNECTION) response.setHeader('connection', 'close');
    if (request.method === 'POST') ran.push(`${request.httpVersion} ${request.url}`);
    request.resume().on('end', () => response.end('done'));
  });
  const sockets: Socket[] = [];
  server.on('secureConnection', (socket) => void sockets.push(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const instance = { service: 'orders', address: '127.0.0.1', port, ttlMs: 600_000 };
  await client.registry.register({ ...instance, meta: { ...meta, scheme: 'https' } });
  const orders = new RemoteService('orders', client.registry, {
    context: createSecureContext({ ca: CA.cert }),
  });
  onTestFinished(() => {
    orders.close();
    server.close();
    for (const socket of sockets) socket.destroy();
  });

  const paths = Array.from({ length: CALLS }, (_, at) => `/${at}`);
  const post = async (path: string) =>
    (await orders.fetch(path, { method: 'POST', body: body(), duplex: 'half', timeoutMs: 60_000 })).text();
  expect(await Promise.all(paths.map(post))).toEqual(paths.map(() => 'done'));
  expect(ran.toSorted()).toEqual(paths.map((path) => `${version} ${path}`).toSorted());
});
