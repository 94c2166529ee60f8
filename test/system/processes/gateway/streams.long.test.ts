/** Issues reported against other gateways about long responses, and how this gateway behaves instead. */

import { once } from 'node:events';
import { get } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { PlainClient, startInstance } from '../../../apps/gateway/proxy/gateway-fixture.ts';
import { useGatewayDeployment } from './gateway-fixture.ts';

const shared = useGatewayDeployment();

const MEBIBYTE = 1_024 * 1_024;
const CHUNK = Buffer.alloc(MEBIBYTE / 16, 'x');
/** Number of chunks, totalling 1 GiB. */
const CHUNKS = 16 * 1_024;

function* chunks(): Generator<Buffer> {
  for (let at = 0; at < CHUNKS; at++) yield CHUNK;
}

// "Streams of events stall": traefik#9319, #11323; tyk#3214; moleculer-web#228
test('the first event of a stream arrives before the second one is sent', async () => {
  const { deployment } = shared;
  const url = await startInstance((_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: 1\n\n');
  });
  await deployment.apply({
    routes: [{ path: '/events', to: 'events' }],
    services: { events: { urls: [url] } },
  });
  const client = new PlainClient(deployment.url).send('GET /events HTTP/1.1\r\nHost: a\r\n\r\n');
  expect(await client.until('data: 1\n\n')).toContain('data: 1\n\n');
  expect(client.isClosed).toBe(false);
});

test('a response of 1 GiB needs less than 50 MiB of memory, apart from garbage', async () => {
  const { deployment } = shared;
  const url = await startInstance((_, response) => void Readable.from(chunks()).pipe(response));
  await deployment.apply({ routes: [{ path: '/large', to: 'large' }], services: { large: { urls: [url] } } });
  const before = await deployment.first.holdings();
  const [response] = (await once(get(`${deployment.url}/large`), 'response')) as [IncomingMessage];
  let bytes = 0;
  let collectedAt = 0;
  for await (const part of response) {
    bytes += (part as Buffer).length;
    if (bytes - collectedAt < 16 * MEBIBYTE) continue;
    // This collects garbage. V8 would wait for about 64 MiB of dead buffers, whatever the gateway holds.
    await deployment.first.holdings();
    collectedAt = bytes;
  }
  expect(bytes).toBe(CHUNKS * CHUNK.length);
  const { residentBytesMax } = await deployment.first.holdings();
  expect((residentBytesMax - before.residentBytes) / MEBIBYTE).toBeLessThan(50);
});
