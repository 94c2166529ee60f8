import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { createSecureContext, type TLSSocket } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createAuthority, issueCertificate } from '../../src/lib/x509/issue-certificate.ts';
import { join } from '../../src/service/join.ts';
import { findRequest } from '../../src/service/requests/find-requests.ts';
import { setUp } from '../client/fixture.ts';
import { requestSecurely, CA, writeCertificate } from '../lib/tls/certificate-files.ts';
import { setUpNodes } from '../node/set-up-nodes.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { until } from '../support/until.ts';
import { listen, startService, urlOf } from './fixture.ts';

const LOCAL = { hosts: ['127.0.0.1'] };

test('services call each other over HTTPS', async () => {
  const { client: store } = await setUpNodes(1);
  const directory = temporaryDirectory();
  const ca = `${directory}/ca.pem`;
  writeFileSync(ca, CA.cert);
  const tls = { ...writeCertificate(directory, 'a', LOCAL), ca };
  const users = await startService({ service: 'users', store, tls }, ({ socket }, response) =>
    response.end(String('encrypted' in socket)),
  );
  expect(await (await users.call('users').fetch('/')).text()).toBe('true');
  // Callers can also connect without TLS.
  expect(await (await fetch(urlOf(users))).text()).toBe('false');
  await (await users.call('users').fetch('/', { headers: { 'x-request-id': 'known' } })).text();
  const trust = createSecureContext({ ca: CA.cert });
  expect((await findRequest(store, 'known', trust)).requests).toMatchObject([{ id: 'known' }]);

  writeFileSync(ca, createAuthority({ name: 'Other' }).cert);
  await vi.waitFor(
    () =>
      expect(users.call('users').fetch('/')).rejects.toMatchObject({
        code: 'UNREACHABLE',
        message: expect.stringContaining('its certificate was signed by an unknown CA') as string,
      }),
    { timeout: 60_000 },
  );
});

test('a service can require client certificates that are not revoked, except for health checks', async () => {
  const { cluster, client: store } = await setUp(1);
  cluster.wallMs = Date.now;
  const directory = temporaryDirectory();
  const clientCa = `${directory}/ca.pem`;
  writeFileSync(clientCa, CA.cert);
  const tls = { ...writeCertificate(directory, 'a', LOCAL), clientCa };
  const service = await startService({ service: 'a', store, tls }, (_, response) => response.end('hello'));
  const { port } = service.place;
  const ann = issueCertificate(CA, { identity: { kind: 'user', name: 'ann' } });
  expect(await requestSecurely(port, '127.0.0.1', ann)).toMatchObject({ status: 200, body: 'hello' });
  expect(await requestSecurely(port, '127.0.0.1')).toMatchObject({
    status: 401,
    body: 'the client presented no certificate\n',
  });
  expect((await fetch(urlOf(service))).status).toBe(401);
  expect((await fetch(`${urlOf(service)}/livez`)).status).toBe(200);
  expect((await fetch(`${urlOf(service)}/_kvorum/requests`)).status).toBe(401);

  await store.auth.addUser('ann');
  await store.auth.revokeCertificates('ann');
  expect(await requestSecurely(port, '127.0.0.1', ann)).toMatchObject({
    status: 401,
    body: expect.stringContaining('was revoked') as string,
  });
});

test('callers learn that a node:https server uses TLS', async () => {
  const { client: store } = await setUp(1);
  const server = createServer(issueCertificate(CA, LOCAL), (_, response) => response.end());
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const service = await join(server, { service: 'a', store, signals: false, noticeMs: 1 });
  onTestFinished(() => service.close());
  const [instance] = await store.registry.lookup('a');
  expect(instance?.meta['scheme']).toBe('https');
});

test('a service does not join without its certificate', async () => {
  const { client: store } = await setUp(1);
  const server = await listen(() => undefined);
  onTestFinished(() => void server.close());
  const missing = `${temporaryDirectory()}/missing.pem`;
  const options = { service: 'a', store, signals: false };
  await expect(join(server, { ...options, tls: { cert: missing, key: missing } })).rejects.toThrow('ENOENT');
  await expect(join(server, { ...options, tls: { clientCa: missing } })).rejects.toThrow(
    'needs a certificate',
  );
});

test('a call presents `clientCert`, reloads it, and presents nothing without it', async () => {
  const { client: store } = await setUp(1);
  const directory = temporaryDirectory();
  const ca = `${directory}/ca.pem`;
  writeFileSync(ca, CA.cert);
  const tls = { ...writeCertificate(directory, 'a', LOCAL), ca, clientCa: ca };
  const users = await startService({ service: 'users', store, tls }, ({ socket }, response) =>
    response.end((socket as TLSSocket).getPeerCertificate().subject.CN),
  );
  expect((await users.call('users').fetch('/')).status).toBe(401);

  const issue = (name: string) => writeCertificate(directory, 'client', { identity: { kind: 'user', name } });
  const { cert: clientCert, key: clientKey } = issue('ann');
  const caller = { service: 'orders', store, tls: { ca, clientCert, clientKey } };
  const orders = await startService(caller, () => undefined);
  const presented = async () => (await orders.call('users').fetch('/')).text();
  expect(await presented()).toContain('ann');
  issue('bob');
  await until('the new certificate', async () => (await presented()).includes('bob'));
});
