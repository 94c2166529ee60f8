import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { PlainClient, startGateway, startInstance, startFixedResponder } from './gateway-fixture.ts';

const POST = 'POST /a HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\n';

test('a client that waits for 100 Continue does not send a body that will be rejected', async () => {
  const url = await startInstance((request, response) => void request.pipe(response));
  const { url: gateway } = await startGateway({ services: { a: [url] }, route: { bodyBytesMax: 100 } });
  const refused = new PlainClient(gateway).send(`${POST}Content-Length: 101\r\n\r\n`);
  // The client may have started its body anyway, so the connection cannot be reused.
  expect(await refused.untilClosed()).toMatch(/^HTTP\/1\.1 413 /);
  const taken = new PlainClient(gateway).send(`${POST}Content-Length: 4\r\n\r\n`);
  expect(await taken.until('Continue\r\n\r\n')).toBe('HTTP/1.1 100 Continue\r\n\r\n');
  expect(await taken.send('text').until('text')).toContain('HTTP/1.1 200 OK');
  expect(await taken.send('GET /a HTTP/1.1\r\nHost: a\r\n\r\n').until(/ 200 OK[^]* 200 OK/)).toBeTruthy();
});

test('a request that expects 100 Continue but has no body keeps its connection', async () => {
  const url = await startInstance((_, response) => response.end('page'));
  const { url: gateway } = await startGateway({ services: { a: [url] } });
  const ask = 'GET /a HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\n\r\n';
  const client = new PlainClient(gateway).send(ask);
  await client.until('page');
  expect(await client.send(ask).until(/page[^]*page/)).toMatch(/page[^]*page/);
});

test('an HTTP/1.0 client does not get 100 Continue', async () => {
  const url = await startInstance((request, response) => void request.pipe(response));
  const { url: gateway } = await startGateway({ services: { a: [url] } });
  const client = new PlainClient(gateway).send(
    'POST /a HTTP/1.0\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\ntext',
  );
  expect(await client.untilClosed()).toMatch(/^HTTP\/1\.1 200 OK[^]*text$/);
});

test('a request with any other expectation gets 417', async () => {
  const { url } = await startGateway({ services: { a: [] } });
  const client = new PlainClient(url).send('GET /a HTTP/1.1\r\nHost: a\r\nExpect: cake\r\n\r\n');
  expect(await client.until('}\n')).toMatch(/^HTTP\/1\.1 417 [^]*"code":"expectation-failed"/);
});

test('early hints reach the client, and malformed hints are dropped', async () => {
  const url = await startInstance((_, response) => {
    response.writeEarlyHints({ link: '</shop.css>; rel=preload; as=style', 'x-from': 'a' });
    response.end('page');
  });
  const { url: gateway } = await startGateway({ services: { a: [url] } });
  const client = new PlainClient(gateway).send('GET /a HTTP/1.1\r\nHost: a\r\n\r\n');
  const response = await client.until('page');
  expect(response).toMatch(/^HTTP\/1\.1 103 Early Hints\r\nLink: <\/shop\.css>; rel=preload; as=style\r\n/);
  expect(response).toMatch(/\r\n\r\nHTTP\/1\.1 200 OK/);
  const odd = await startFixedResponder('HTTP/1.1 103 Hints\r\nLink: odd\r\n\r\nHTTP/1.1 204 None\r\n\r\n');
  const other = await startGateway({ services: { a: [odd] } });
  expect((await fetch(`${other.url}/a`)).status).toBe(204);
});

test('TRACE does not reach a service, because its response would reveal credentials to scripts', async () => {
  const reached: unknown[] = [];
  const url = await startInstance((request, response) => {
    reached.push(request.method);
    response.end();
  });
  const gateway = await startGateway({ services: { a: [url] } });
  const client = new PlainClient(gateway.url).send('TRACE /a HTTP/1.1\r\nHost: a\r\n\r\n');
  expect(await client.until('}\n')).toMatch(/^HTTP\/1\.1 405 [^]*\r\nallow: GET, /);
  expect(reached).toEqual([]);
});

test('OPTIONS * gets 204, because some load balancers use it as a health check', async () => {
  const { url } = await startGateway({ services: { a: [] } });
  const client = new PlainClient(url).send('OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n');
  expect(await client.until('\r\n\r\n')).toMatch(/^HTTP\/1\.1 204 /);
});

test('a 204 response reaches the client without a Content-Length', async () => {
  const url = await startFixedResponder('HTTP/1.1 204 No Content\r\nContent-Length: 3\r\n\r\nabc');
  const gateway = await startGateway({ services: { a: [url] } });
  const client = new PlainClient(gateway.url).send('GET /a HTTP/1.1\r\nHost: a\r\n\r\n');
  const response = await client.until('\r\n\r\n');
  expect(response).toMatch(/^HTTP\/1\.1 204 /);
  expect(response).not.toMatch(/content-length/i);
});

test('an instance is not ejected for missing a deadline that the client set', async () => {
  const url = await startInstance(() => undefined);
  const gateway = await startGateway({ services: { a: [url] } });
  for (let at = 0; at < 6; at++) {
    const response = await fetch(`${gateway.url}/a`, { headers: { 'x-request-deadline-ms': '1' } });
    expect(response.status).toBe(504);
  }
  const report = (await (await fetch(`${gateway.metricsUrl}/_kvorum/gateway`)).json()) as {
    readonly states: unknown;
  };
  expect(report.states).toMatchObject([{ isUsed: true }]);
});

test.each([
  ['SSH-2.0-server\r\n\r\n', 'the status line is not HTTP/1'],
  [`HTTP/1.1 200 OK\r\nA: ${'b'.repeat(70_000)}\r\n\r\n`, 'its headers are too large'],
])("the log says why a service's response was rejected", async (rawResponse, reason) => {
  const log = new PassThrough();
  const gateway = await startGateway({ services: { a: [await startFixedResponder(rawResponse)] } }, { log });
  expect((await fetch(`${gateway.url}/a`)).status).toBe(502);
  await gateway.close();
  log.end();
  expect(JSON.parse((await text(log)).split('\n', 1)[0] ?? '')).toMatchObject({ error: reason });
});
