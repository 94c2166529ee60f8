import type { RequestListener } from 'node:http';
import { expect, test } from 'vitest';
import { until } from '../../../support/until.ts';
import { metricsUrlOf, PlainClient, startGateway, startInstance } from './gateway-fixture.ts';
import { ask, openPool } from './pool-fixture.ts';

const UPLOAD = 'POST /a HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\nx';

/** Waits until the gateway counts the given number of in-flight requests for the service. */
async function untilInFlight(url: string, count: number): Promise<void> {
  await until(`${count} places that are taken`, async () => {
    const report = (await (await fetch(`${await metricsUrlOf(url)}/_kvorum/gateway`)).json()) as {
      readonly states: readonly { readonly inFlight: number }[];
    };
    return report.states[0]?.inFlight === count;
  });
}

function stall(timeMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, timeMs);
}

test('an upload counts as in flight only while the service is processing it', async () => {
  const responders: (() => void)[] = [];
  let arrived = 0;
  const url = await startInstance((request, response) => {
    arrived++;
    request.resume().on('end', () => responders.push(() => response.end('stored')));
  });
  const gateway = await startGateway({ services: { a: [url] } });
  const clients = [1, 2, 3].map(() => new PlainClient(gateway.url).send(UPLOAD));
  await until('three uploads', () => arrived === 3);
  await untilInFlight(gateway.url, 0);
  clients[0]?.send('y');
  await untilInFlight(gateway.url, 1);
  responders[0]?.();
  expect(await clients[0]?.until('stored')).toContain(' 200 ');
  await untilInFlight(gateway.url, 0);
});

test('a download does not count as in flight while its client is not reading', async () => {
  const bytes = 32 * 1_024 * 1_024;
  const url = await startInstance((_, response) => void response.end(Buffer.alloc(bytes, 'x')));
  const gateway = await startGateway({ services: { a: [url] } });
  const { socket } = new PlainClient(gateway.url).send(
    'GET /a HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n',
  );
  let read = 0;
  socket.removeAllListeners('data').on('data', ({ length }) => (read += length));
  socket.once('data', () => socket.pause());
  await until('the first bytes', () => read > 0);
  await untilInFlight(gateway.url, 0);
  expect(read).toBeLessThan(bytes);
  await new Promise((resolve) => socket.once('close', resolve).resume());
  expect(read).toBeGreaterThan(bytes);
});

test('a slow but steady download is never cut off', async () => {
  const bytes = 16 * 1_024 * 1_024;
  const url = await startInstance((_, response) => void response.end(Buffer.alloc(bytes, 'x')));
  const gateway = await startGateway({ services: { a: [url] } }, { limits: { silenceMs: 250 } });
  const { socket } = new PlainClient(gateway.url).send(
    'GET /a HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n',
  );
  let read = 0;
  socket.removeAllListeners('data').on('data', ({ length }) => {
    read += length;
    socket.pause();
    // The operating system reports a socket as writable only at intervals, so a slow download can look idle.
    setTimeout(() => socket.resume(), read === length ? 1_000 : 15);
  });
  await new Promise((resolve) => socket.once('close', resolve));
  expect(read).toBeGreaterThan(bytes);
});

test('an instance does not count as silent while its data waits to be read', async () => {
  const silenceMs = 100;
  let endAndStall!: () => void;
  const url = await startInstance((_, response) => {
    response.writeHead(200, { 'content-length': 2 }).write('a');
    endAndStall = () => {
      response.end('b');
      stall(2 * silenceMs);
    };
  });
  // After an immediate, timers run before sockets are read again.
  expect(await ask(openPool(url, { silenceMs }), 'GET', () => setImmediate(endAndStall))).toBe('answered');
});

test('a client does not count as silent while its upload waits to be read', async () => {
  const silenceMs = 1_000;
  const url = await startInstance((request, response) => {
    request.resume().on('end', () => response.end('stored'));
    // After an immediate, timers run before sockets are read again.
    setImmediate(() => {
      client.send('y');
      stall(silenceMs + 100);
    });
  });
  const gateway = await startGateway({ services: { a: [url] } }, { limits: { silenceMs } });
  const client = new PlainClient(gateway.url).send(UPLOAD);
  expect(await client.until('stored')).toContain(' 200 ');
});

test('slow transfers are limited per client, and other clients are still served', async () => {
  const url = await startInstance((request, response) => {
    request.resume().on('end', () => response.end('fine'));
  });
  const services = { a: [url] };
  const gateway = await startGateway({ services, trustedProxies: ['127.0.0.1'], transfersMax: 2 });
  const askAs = (client: string): Promise<Response> =>
    fetch(`${gateway.url}/a`, { headers: { 'x-forwarded-for': client } });
  const upload = UPLOAD.replace('Host', 'X-Forwarded-For: 192.0.2.1\r\nHost');
  const uploads = [1, 2].map(() => new PlainClient(gateway.url).send(upload));
  const refused = await until('a refusal', async () => {
    const response = await askAs('192.0.2.1');
    return response.status === 200 ? undefined : response;
  });
  expect(refused.status).toBe(503);
  expect(refused.headers.get('retry-after')).toBe('1');
  expect(await refused.json()).toMatchObject({ code: 'too-busy' });
  expect((await askAs('192.0.2.2')).status).toBe(200);
  expect(await uploads[0]?.send('y').until('fine')).toContain(' 200 ');
  expect((await askAs('192.0.2.1')).status).toBe(200);
});

test('a body is buffered for a retry if it fits the memory budget, and is released afterwards', async () => {
  let tries = 0;
  // The first attempt of each request fails, on either instance.
  const handler: RequestListener = (request, response) => {
    if (++tries % 2 === 1) request.socket.destroy();
    else request.resume().on('end', () => response.end('fine'));
  };
  const services = { a: [await startInstance(handler), await startInstance(handler)] };
  const gateway = await startGateway({ services }, { limits: { replayBytesTotalMax: 10 } });
  const put = async (body: string): Promise<number> =>
    (await fetch(`${gateway.url}/a`, { method: 'PUT', body })).status;
  expect([await put('ten  bytes'), await put('ten  bytes')]).toEqual([200, 200]);
  expect(await put('eleven bytes')).toBe(502);
});
