/** Tests connections of services and clients that break after any byte. */

import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { PlainClient, startGateway, startInstance } from './gateway-fixture.ts';

const RESPONSES = [
  'HTTP/1.1 200 OK\r\nContent-Length: 12\r\n\r\nhello, world',
  'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n7\r\n, world\r\n0\r\n\r\n',
];

test('a client can always detect a truncated response', async () => {
  // The request path selects the response, and how much of it is sent.
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.once('data', (bytes) => {
      const [, index = '0', length = '0'] = /^POST \/a\/(\d+)\/(\d+) /.exec(bytes.toString('latin1')) ?? [];
      socket.end((RESPONSES[Number(index)] ?? '').slice(0, Number(length)));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const gateway = await startGateway({ services: { a: [url] } });
  const ask = async (index: number, length: number): Promise<string> => {
    const request = `POST /a/${index}/${length} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n`;
    return new PlainClient(gateway.url).send(request).untilClosed();
  };
  for (const [at, response] of RESPONSES.entries()) {
    expect(await ask(at, response.length)).toMatch(/200 OK[^]*hello.*[^]*, world/);
    const cut = await Promise.all(Array.from({ length: response.length }, (_, length) => ask(at, length)));
    const wrong = cut.filter((text) => / 200 /.test(text) && /(?:hello, world|\r\n0\r\n\r\n)$/.test(text));
    expect(wrong).toEqual([]);
  }
});

const REQUESTS = [
  'POST /a/1 HTTP/1.1\r\nHost: a\r\nContent-Length: 12\r\n\r\nhello, world',
  'POST /a/2 HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n7\r\n, world\r\n0\r\n\r\n',
];

test.each(['end', 'destroy'] as const)(
  'a service can always detect a truncated request (%s)',
  async (how) => {
    const complete: string[] = [];
    const url = await startInstance((request, response) => {
      let body = '';
      request.on('error', () => undefined);
      request.on('data', (bytes: Buffer) => (body += bytes.toString()));
      request.on('end', () => {
        complete.push(body);
        response.end('done');
      });
    });
    const gateway = await startGateway({ services: { a: [url] } });
    for (const request of REQUESTS) {
      await Promise.all(
        Array.from({ length: request.length }, async (_, length) => {
          const client = new PlainClient(gateway.url);
          client.socket.write(request.slice(0, length), 'latin1', () => client.socket[how]());
          await client.untilClosed();
        }),
      );
      await new PlainClient(gateway.url).send(request).until('done');
    }
    expect(complete).toEqual(['hello, world', 'hello, world']);
  },
);
