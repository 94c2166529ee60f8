import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect as openHttp2, type IncomingHttpHeaders } from 'node:http2';
import type { LookupFunction } from 'node:net';
import { createInterface } from 'node:readline';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { expect, test, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { requestSecurely, CA, writeCertificate } from '../../../lib/tls/certificate-files.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { metricsUrlOf, PlainClient, startInstance } from '../proxy/gateway-fixture.ts';
import { startWithSettings } from './https-fixture.ts';

const HOST = 'shop.example';
const DAY_MS = 86_400_000;
/** Resolves every host name to the loopback address. */
const lookup: LookupFunction = (_, options, done) =>
  options.all === true ? done(null, [{ address: '127.0.0.1', family: 4 }]) : done(null, '127.0.0.1', 4);

async function routesToEcho(): Promise<object> {
  const url = await startInstance(
    ({ headers, url: path }, response) => response.end(JSON.stringify({ path, ...headers })),
    (server) => {
      new WebSocketServer({ server }).on('connection', (socket) =>
        socket.on('message', (data) => socket.send(data)),
      );
    },
  );
  return { routes: [{ path: '/*', to: 'echo' }], services: { echo: { urls: [url] } } };
}

test('clients choose between HTTP/2 and HTTP/1.1 over TLS', async () => {
  const certificate = writeCertificate(temporaryDirectory(), 'a', { hosts: [HOST] });
  const { port } = await startWithSettings(await routesToEcho(), { certificate });
  const session = openHttp2(`https://127.0.0.1:${port}`, { ca: CA.cert, servername: HOST });
  const stream = session.request({ ':path': '/a', ':authority': HOST });
  const head = new Promise<IncomingHttpHeaders>((resolve) => stream.once('response', resolve));
  expect((await head)[':status']).toBe(200);
  expect(JSON.parse(await text(stream))).toMatchObject({ host: HOST, 'x-forwarded-proto': 'https' });
  session.close();
  expect(JSON.parse((await requestSecurely(port, HOST, { path: '/a' })).body)).toMatchObject({ host: HOST });
});

test('a browser may reach all hosts of a certificate over one connection', async () => {
  const certificate = writeCertificate(temporaryDirectory(), 'a', { hosts: [`*.${HOST}`] });
  const urls = [await startInstance((_, response) => response.end('a'))];
  const others = [await startInstance((_, response) => response.end('b'))];
  const routes = ['a', 'b'].map((name) => ({ host: `${name}.${HOST}`, path: '/*', to: name }));
  const document = { routes, services: { a: { urls }, b: { urls: others } } };
  const { port } = await startWithSettings(document, { certificate });
  const session = openHttp2(`https://127.0.0.1:${port}`, { ca: CA.cert, servername: `a.${HOST}` });
  const ask = (name: string): Promise<string> =>
    text(session.request({ ':path': '/', ':authority': `${name}.${HOST}` }));
  expect([await ask('a'), await ask('b')]).toEqual(['a', 'b']);
  session.close();
});

test('a gateway with a certificate serves HTTPS, and redirects plain HTTP requests to it', async () => {
  const certificate = writeCertificate(temporaryDirectory(), 'a', { hosts: [HOST] });
  const settings = { ...(await routesToEcho()), https: { hsts: '180d' } };
  const gateway = await startWithSettings(settings, { certificate, httpPort: 0 });
  const { port } = gateway;
  expect(gateway.url).toBe(`https://127.0.0.1:${port}`);

  const response = await requestSecurely(port, HOST, { path: '/a?b=1' });
  expect(response.headers['strict-transport-security']).toBe('max-age=15552000');
  expect(JSON.parse(response.body)).toMatchObject({
    path: '/a?b=1',
    host: HOST,
    'x-forwarded-proto': 'https',
  });

  const ask = (path: string): Promise<Response> =>
    fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST', body: 'x', redirect: 'manual' });
  const sent = await ask('/a//b/%41%C3%A4?c=1&d=%20');
  expect([sent.status, sent.headers.get('location')]).toEqual([
    308,
    `https://127.0.0.1:${port}/a//b/%41%C3%A4?c=1&d=%20`,
  ]);
  expect(sent.headers.has('strict-transport-security')).toBe(false);
  expect(await (await fetch(`${await metricsUrlOf(`http://127.0.0.1:${port}`)}/metrics`)).text()).toMatch(
    /^kvorum_gateway_certificate_end_seconds\{host="shop.example"\} \d{10}$/m,
  );
  // Health checks and internal callers do not need TLS.
  expect((await fetch(`${await metricsUrlOf(`http://127.0.0.1:${port}`)}/readyz?verbose`)).status).toBe(200);
});

test('a trusted proxy can report that its client used HTTPS', async () => {
  const certificate = writeCertificate(temporaryDirectory(), 'a', { hosts: [HOST] });
  const settings = { ...(await routesToEcho()), trustedProxies: ['127.0.0.1'] };
  const { port } = await startWithSettings(settings, { certificate });
  const headers = { 'x-forwarded-proto': 'https' };
  expect((await fetch(`http://127.0.0.1:${port}/`, { headers, redirect: 'manual' })).status).toBe(200);
  expect((await fetch(`http://127.0.0.1:${port}/`, { redirect: 'manual' })).status).toBe(308);
});

test('the configuration can add and remove certificates while the gateway runs', async () => {
  const directory = temporaryDirectory();
  const problems = vi.fn();
  const document = await routesToEcho();
  const gateway = await startWithSettings(document, { onCertificateFault: problems });
  const { port, settings } = gateway;
  expect((await fetch(`${gateway.url}/`)).status).toBe(200);

  const certificate = { cert: `${directory}/late.pem`, key: `${directory}/late-key.pem` };
  await settings.replace(1, { ...document, https: { certificates: [certificate], redirect: false } });
  const verbose = await (await fetch(`${gateway.metricsUrl}/readyz?verbose`)).text();
  expect(verbose).toContain('[-] A TLS file cannot be read: ENOENT');
  expect(problems).toHaveBeenCalledOnce();

  writeCertificate(directory, 'late', { hosts: [HOST] });
  await vi.waitFor(() => requestSecurely(port, HOST), { timeout: 60_000 });
  expect((await fetch(`${gateway.url}/`)).status).toBe(200);
  expect(await (await fetch(`${gateway.metricsUrl}/readyz?verbose`)).text()).not.toContain('TLS');

  await settings.replace(2, document);
  await expect(requestSecurely(port, HOST)).rejects.toThrow('wrong version number');
});

test('a gateway whose only certificate is missing reports that its callers get plain HTTP', async () => {
  const directory = temporaryDirectory();
  const certificate = { cert: `${directory}/late.pem`, key: `${directory}/late-key.pem` };
  const document = { ...(await routesToEcho()), https: { certificates: [certificate], redirect: false } };
  const problems = vi.fn();
  const { port, url } = await startWithSettings(document, { onCertificateFault: problems });
  expect(url).toMatch(/^http:/);
  expect(problems).toHaveBeenCalledWith(expect.stringContaining('callers get plain HTTP'));
  const report = async (): Promise<string> =>
    (await fetch(`${await metricsUrlOf(url)}/readyz?verbose`)).text();
  expect(await report()).toContain('[-] No configured certificate is usable');

  writeCertificate(directory, 'late', { hosts: [HOST] });
  await vi.waitFor(() => requestSecurely(port, HOST), { timeout: 60_000 });
  expect(await report()).not.toContain('certificate');
});

test('a gateway without its certificate files responds with 503 where it would redirect', async () => {
  const directory = temporaryDirectory();
  const certificates = [{ cert: `${directory}/late.pem`, key: `${directory}/late-key.pem` }];
  const { url } = await startWithSettings({ ...(await routesToEcho()), https: { certificates } }, {});
  const status = async (path: string) => (await fetch(url + path, { redirect: 'manual' })).status;
  expect(await Promise.all(['/', '/readyz', '/.well-known/acme-challenge/a'].map(status))).toEqual([
    503, 200, 200,
  ]);
  writeCertificate(directory, 'late', { hosts: [HOST] });
  await expect.poll(() => status('/')).toBe(308);
});

test('a certificate stays in use while its configured replacement is missing', async () => {
  const directory = temporaryDirectory();
  const document = await routesToEcho();
  const { port, settings } = await startWithSettings(document, {});
  const first = writeCertificate(directory, 'first', { hosts: [HOST] });
  await settings.replace(1, { ...document, https: { certificates: [first] } });
  expect((await requestSecurely(port, HOST)).status).toBe(200);

  const next = { cert: `${directory}/next.pem`, key: `${directory}/next-key.pem` };
  await settings.replace(2, { ...document, https: { certificates: [next] } });
  expect((await requestSecurely(port, HOST)).status).toBe(200);
  const report = async (): Promise<string> =>
    (await fetch(`${await metricsUrlOf(`http://127.0.0.1:${port}`)}/readyz?verbose`)).text();
  expect(await report()).toContain('[-] A TLS file cannot be read: ENOENT');

  writeCertificate(directory, 'next', { hosts: ['next.example'] });
  await vi.waitFor(() => requestSecurely(port, 'next.example'), { timeout: 60_000 });
  await expect(requestSecurely(port, HOST)).rejects.toThrow('next.example');
});

test('no request fails when a certificate is replaced, and an invalid one is ignored', async () => {
  const directory = temporaryDirectory();
  const certificate = writeCertificate(directory, 'a', { hosts: [HOST] });
  const problems = vi.fn();
  const { port } = await startWithSettings(await routesToEcho(), {
    certificate,
    onCertificateFault: problems,
  });
  const statuses = new Set<number>();
  const over = new AbortController();
  const load = Array.from({ length: 4 }, async () => {
    while (!over.signal.aborted) statuses.add((await requestSecurely(port, HOST)).status);
  });
  const socket = new WebSocket(`wss://${HOST}:${port}/`, { ca: CA.cert, lookup });
  await once(socket, 'open');
  const endsAt = async (): Promise<string> => {
    const asking = connect({ host: '127.0.0.1', port: Number(port), servername: HOST, ca: CA.cert });
    await once(asking, 'secureConnect');
    const { valid_to: end } = asking.getPeerCertificate();
    asking.destroy();
    return end;
  };
  const first = await endsAt();
  writeFileSync(certificate.key, 'no key');
  await vi.waitFor(() => expect(problems).toHaveBeenCalled(), { timeout: 60_000 });
  expect(await endsAt()).toBe(first);
  const report = async (): Promise<string> =>
    (await fetch(`${await metricsUrlOf(`http://127.0.0.1:${port}`)}/readyz?verbose`)).text();
  expect(await report()).toContain('[-] ');
  writeCertificate(directory, 'a', { hosts: [HOST], days: 100 });
  await vi.waitFor(async () => expect(await endsAt()).not.toBe(first), { timeout: 60_000 });
  expect(await report()).not.toContain('[-] ');
  over.abort();
  await Promise.all(load);
  expect([...statuses]).toEqual([200]);
  const back = once(socket, 'message');
  socket.send('still here');
  expect(String((await back)[0])).toBe('still here');
  socket.terminate();
});

test('the log says why a TLS handshake with a client failed', async () => {
  const log = new PassThrough();
  const nextError = async (): Promise<unknown> => {
    const [line] = (await once(createInterface(log), 'line')) as [string];
    return (JSON.parse(line) as { readonly error: string }).error;
  };
  const plain = await startWithSettings({}, { log });
  const wrongPort = nextError();
  await expect(requestSecurely(plain.port, HOST)).rejects.toThrow('wrong version number');
  expect(await wrongPort).toBe('the client uses TLS, but this server has no certificate');

  const certificate = writeCertificate(temporaryDirectory(), 'a', { hosts: [HOST] });
  const { port } = await startWithSettings({}, { log, certificate });
  const oldClient = nextError();
  const old = connect({
    host: '127.0.0.1',
    port: Number(port),
    maxVersion: 'TLSv1.2',
    ciphers: 'AES128-SHA',
  });
  await once(old, 'close').catch(() => undefined);
  expect(await oldClient).toBe('the client supports only old TLS versions or ciphers');
});

test('a gateway at its connection limit serves health checks over TLS, even while other connections are idle', async () => {
  const certificate = writeCertificate(temporaryDirectory(), 'a', { hosts: [HOST] });
  const limits = { noticeMs: 1, lateRequestMs: 1, drainMs: 1_000, connectionsMax: 20 };
  const document = { ...(await routesToEcho()), https: { redirect: false } };
  const { url, port } = await startWithSettings(document, { certificate, limits });
  const ask = 'GET /echo HTTP/1.1\r\nHost: a\r\n\r\n';
  const early = Array.from({ length: 20 }, () => new PlainClient(url).send(ask));
  for (const client of early) expect(await client.until('"path"')).toContain(' 200 ');
  for (let round = 0; round < 5; round++) {
    const silent = Array.from({ length: 5 }, () => new PlainClient(url));
    expect(await requestSecurely(port, HOST, { path: '/livez' })).toMatchObject({ status: 200 });
    expect(await requestSecurely(port, HOST)).toMatchObject({ status: 503 });
    for (const { socket } of silent) socket.destroy();
  }
});

test.each([
  ['has ended', { from: new Date(Date.now() - 10 * DAY_MS), days: 1 }, 'expired on'],
  ['is for a client', { identity: { kind: 'user', name: 'ann' } }, 'is not valid for a server'],
] as const)('a gateway reports that its certificate %s', async (_, wanted, reason) => {
  const certificate = writeCertificate(temporaryDirectory(), 'a', wanted);
  const faults = vi.fn();
  const { port } = await startWithSettings({}, { certificate, onCertificateFault: faults });
  expect(faults).toHaveBeenCalledExactlyOnceWith(expect.stringContaining(reason));
  const verbose = await (
    await fetch(`${await metricsUrlOf(`http://127.0.0.1:${port}`)}/readyz?verbose`)
  ).text();
  expect(verbose).toContain(reason);
});

test('a gateway does not start without the certificate that its operator names', async () => {
  const cert = `${temporaryDirectory()}/missing.pem`;
  await expect(startWithSettings({}, { certificate: { cert, key: cert } })).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
  });
});
