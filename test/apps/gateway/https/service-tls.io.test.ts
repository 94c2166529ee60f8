import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createSecureServer as createHttp2Server } from 'node:http2';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { PassThrough } from 'node:stream';
import type { TLSSocket, TlsOptions } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  type CertificateRequest,
  createAuthority,
  issueCertificate,
} from '../../../../src/lib/x509/issue-certificate.ts';
import type { ServiceSettings } from '../../../../src/routing/gateway-settings.ts';
import type { Service } from '../../../../src/service/service.ts';
import { setUp } from '../../../client/fixture.ts';
import { CA, writeCertificate } from '../../../lib/tls/certificate-files.ts';
import { startService } from '../../../service/fixture.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { startInstance } from '../proxy/gateway-fixture.ts';
import { startWithSettings } from './https-fixture.ts';

const DAY_MS = 86_400_000;
const LOCAL = { hosts: ['127.0.0.1'] };

/** Starts a TLS instance that responds with the name in its caller's certificate. */
async function startSecure(
  options: TlsOptions,
  onRequest: () => void = () => undefined,
): Promise<{ readonly url: string; readonly server: Server }> {
  const server = createServer(options, ({ socket }, response) => {
    onRequest();
    response.end(`hello ${String((socket as TLSSocket).getPeerCertificate().subject?.CN)}`);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    server.close();
    server.closeAllConnections();
  });
  return { url: `https://127.0.0.1:${(server.address() as AddressInfo).port}`, server };
}

function writeCa(directory: string): string {
  const ca = `${directory}/ca.pem`;
  writeFileSync(ca, CA.cert);
  return ca;
}

/** Sends a request through a new gateway to a service with this configuration. */
async function responseOf(service: ServiceSettings): Promise<{ status: number; text: string }> {
  const { url } = await startWithSettings(
    { routes: [{ path: '/*', to: 'a' }], services: { a: service } },
    { log: new PassThrough().resume() },
  );
  const response = await fetch(url);
  return { status: response.status, text: await response.text() };
}

test('a gateway and an instance negotiate HTTP/2 over TLS', async () => {
  const ca = writeCa(temporaryDirectory());
  const server = createHttp2Server(issueCertificate(CA, LOCAL), ({ httpVersion }, response) =>
    response.end(`HTTP/${httpVersion}`),
  );
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const urls = [`https://127.0.0.1:${(server.address() as AddressInfo).port}`];
  expect(await responseOf({ urls, protocol: 'h2', tls: { ca } })).toEqual({ status: 200, text: 'HTTP/2.0' });
  const { url } = await startSecure(issueCertificate(CA, LOCAL));
  const refused = await responseOf({ urls: [url], protocol: 'h2', tls: { ca } });
  expect(refused).toMatchObject({ status: 502, text: expect.stringContaining('another version of HTTP') });
});

test("a gateway and an instance verify each other's certificates (mTLS)", async () => {
  const directory = temporaryDirectory();
  const ca = writeCa(directory);
  const own = writeCertificate(directory, 'gateway', { identity: { kind: 'user', name: 'gateway' } });
  const { url } = await startSecure({
    ...issueCertificate(CA, LOCAL),
    ca: CA.cert,
    requestCert: true,
    rejectUnauthorized: true,
  });
  expect(await responseOf({ urls: [url], tls: { ca, ...own } })).toEqual({
    status: 200,
    text: 'hello gateway',
  });
  const refused = await responseOf({ urls: [url], tls: { ca } });
  expect(refused).toMatchObject({ status: 502 });
  expect(refused.text).toContain('a: it requires a client certificate');
});

const OLD: CertificateRequest = { ...LOCAL, from: new Date(Date.now() - 10 * DAY_MS), days: 1 };

test.each([
  ['an old one', OLD, CA, 'its certificate has expired'],
  [
    'one of another host',
    { hosts: ['b.example'] },
    CA,
    'its certificate is not for 127.0.0.1, but for b.example',
  ],
  [
    'one of another CA',
    LOCAL,
    createAuthority({ name: 'Other' }),
    'its certificate was signed by an unknown CA',
  ],
  [
    'one for clients',
    { ...LOCAL, identity: { kind: 'user', name: 'b' } },
    CA,
    'its certificate is not valid for a server',
  ],
] as const)(
  'an instance whose certificate is %s gets no request, and the response says why',
  async (_, wanted, authority, reason) => {
    const onRequest = vi.fn();
    const { url } = await startSecure(issueCertificate(authority, wanted), onRequest);
    const { status, text } = await responseOf({ urls: [url], tls: { ca: writeCa(temporaryDirectory()) } });
    expect([status, JSON.parse(text)]).toEqual([502, expect.objectContaining({ detail: `a: ${reason}` })]);
    expect(onRequest).not.toHaveBeenCalled();
  },
);

test('if an instance with an https address does not use TLS, the response says so', async () => {
  const url = await startInstance((_, response) => response.end());
  const { text } = await responseOf({ urls: [url.replace('http', 'https')] });
  expect(text).toContain('a: it does not speak TLS');
});

test('an instance can have a certificate for another host name if the configuration names that host', async () => {
  const { url } = await startSecure(issueCertificate(CA, { hosts: ['a.internal'] }));
  const tls = { ca: writeCa(temporaryDirectory()), name: 'a.internal' };
  expect(await responseOf({ urls: [url], tls })).toMatchObject({ status: 200 });
});

test('a gateway whose CA file is missing trusts no instance, and reports the file until it exists', async () => {
  const directory = temporaryDirectory();
  const { url } = await startSecure(issueCertificate(CA, LOCAL));
  const errorSpy = vi.fn();
  const gateway = await startWithSettings(
    {
      routes: [{ path: '/*', to: 'a' }],
      services: { a: { urls: [url], tls: { ca: `${directory}/ca.pem` } } },
    },
    { onCertificateFault: errorSpy },
  );
  expect((await fetch(gateway.url)).status).toBe(502);
  expect(errorSpy).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('ENOENT'));
  expect(await (await fetch(`${gateway.metricsUrl}/readyz?verbose`)).text()).toContain('ENOENT');
  writeCa(directory);
  await vi.waitFor(async () => expect((await fetch(gateway.url)).status).toBe(200), { timeout: 60_000 });
});

test('health checks use the certificates of the service', async () => {
  const { url, server } = await startSecure(issueCertificate(CA, LOCAL));
  const gateway = await startWithSettings(
    {
      routes: [{ path: '/*', to: 'a' }],
      services: { a: { urls: [url], tls: { ca: writeCa(temporaryDirectory()) }, health: '/healthz' } },
    },
    { limits: { noticeMs: 1, lateRequestMs: 1, drainMs: 1_000, healthCheckMs: 20 } },
  );
  const report = async (): Promise<string> => (await fetch(`${gateway.metricsUrl}/_kvorum/gateway`)).text();
  const isIll = async (text: string): Promise<void> => expect(await report()).toContain(text);
  server.setSecureContext(issueCertificate(createAuthority({ name: 'Other' }), LOCAL));
  await vi.waitFor(() => isIll('its certificate was signed by an unknown CA'), { timeout: 60_000 });
});

test('a service can change from plain HTTP to TLS without a failed request', async () => {
  const { client } = await setUp(1);
  const directory = temporaryDirectory();
  const routes = [{ path: '/*', to: 'a' }];
  const ca = writeCa(directory);
  const document = { routes, services: { a: { tls: { ca, required: false } } } };
  const gateway = await startWithSettings(document, { client });
  const start = (tls: object): Promise<Service> =>
    startService({ service: 'a', store: client, ...tls }, ({ socket }, response) =>
      response.end('encrypted' in socket ? 'TLS' : 'plain'),
    );
  const ask = async (): Promise<string> => (await fetch(gateway.url)).text();
  const plain = await start({});
  await vi.waitFor(async () => expect(await ask()).toBe('plain'), { timeout: 60_000 });

  const responses = new Set<string>();
  const over = new AbortController();
  const load = Array.from({ length: 4 }, async () => {
    while (!over.signal.aborted) responses.add(await ask());
  });
  await start({ tls: writeCertificate(directory, 'a', LOCAL) });
  await plain.close();
  await vi.waitFor(async () => expect(await ask()).toBe('TLS'), { timeout: 60_000 });
  await gateway.settings.replace(1, { ...document, services: { a: { tls: { ca } } } });
  over.abort();
  await Promise.all(load);
  expect([...responses].toSorted()).toEqual(['TLS', 'plain']);

  // Now, an instance without a certificate gets no request.
  await start({});
  for (let count = 0; count < 10; count++) expect(await ask()).toBe('TLS');
});

test.each(['http1', 'h2'] as const)(
  'in %s, new requests present a replaced certificate, and one in flight finishes',
  async (protocol) => {
    const directory = temporaryDirectory();
    const issue = (name: string) =>
      writeCertificate(directory, 'gateway', { identity: { kind: 'user', name } });
    let finish: (() => void) | undefined;
    const options = { ...issueCertificate(CA, LOCAL), ca: CA.cert, requestCert: true, allowHTTP1: true };
    const server = createHttp2Server(options, ({ socket, url }, response) => {
      const name = String((socket as TLSSocket).getPeerCertificate().subject.CN);
      if (url === '/slow') finish = () => response.end(name);
      else response.end(name);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const urls = [`https://127.0.0.1:${(server.address() as AddressInfo).port}`];
    const service = { urls, protocol, tls: { ca: writeCa(directory), ...issue('old') } };
    const { url } = await startWithSettings({ routes: [{ path: '/*', to: 'a' }], services: { a: service } });
    const nameAt = async (path: string) => (await fetch(`${url}${path}`)).text();
    const slow = nameAt('/slow');
    const finishSlow = await until('the slow request', () => finish);
    expect(await nameAt('/')).toBe('old');
    issue('new');
    await until('another connection', async () => (await nameAt('/')) !== 'old');
    finishSlow();
    expect([await slow, await nameAt('/')]).toEqual(['old', 'new']);
  },
);
