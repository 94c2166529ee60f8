import { writeFileSync } from 'node:fs';
import { Agent } from 'node:https';
import { expect, onTestFinished, test } from 'vitest';
import type { CallerSettings } from '../../../../src/apps/gateway/guards/caller-authenticator.ts';
import { createGuard } from '../../../../src/apps/gateway/guards/create-guard.ts';
import {
  createAuthority,
  issueCertificate,
  type KeyedCertificate,
} from '../../../../src/lib/x509/issue-certificate.ts';
import { findSettingsErrors } from '../../../../src/routing/checking/check-settings.ts';
import type { GatewaySettings } from '../../../../src/routing/gateway-settings.ts';
import { setUp } from '../../../client/fixture.ts';
import { requestSecurely, writeCertificate } from '../../../lib/tls/certificate-files.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { startInstance } from '../proxy/gateway-fixture.ts';
import { startWithSettings } from './https-fixture.ts';

const HOST = 'shop.example';
const DAY_MS = 86_400_000;
const CLIENTS = createAuthority({ name: 'Clients' });

const userOf = (authority: KeyedCertificate, name: string, more: object = {}): KeyedCertificate =>
  issueCertificate(authority, { identity: { kind: 'user', name }, ...more });

/**
 * Starts a gateway with a public path, and one that requires a client certificate.
 *
 * @param closesConnections - whether it also checks its open connections periodically, which needs the store
 */
async function start({ closesConnections = true } = {}) {
  const live = { table: {} as CallerSettings, isUnknown: false, isDenied: false };
  const directory = temporaryDirectory();
  const clientCa = `${directory}/clients.pem`;
  writeFileSync(clientCa, CLIENTS.cert);
  const url = await startInstance(({ headers }, response) =>
    response.end(String(headers['x-kvorum-certificate'])),
  );
  const document: GatewaySettings = {
    routes: [
      { path: '/*', to: 'echo' },
      { path: '/inner/*', to: 'echo', use: 'inner' },
    ],
    policies: { inner: { auth: 'certificate' } },
    services: { echo: { urls: [url] } },
    https: { clientCa },
  };
  const { cluster, client } = await setUp(1);
  cluster.wallMs = Date.now;
  const certificate = writeCertificate(directory, 'a', { hosts: [HOST] });
  const guard = createGuard({ client, settings: live });
  onTestFinished(() => guard.close());
  const gateway = await startWithSettings(document, {
    certificate,
    guard,
    ...(closesConnections && { client }),
  });
  live.table = gateway.settings.table;
  const ask = async (shown: Partial<KeyedCertificate>, path = '/inner/a', more: object = {}) => {
    const headers = { 'x-kvorum-certificate': 'forged' };
    const { status, body } = await requestSecurely(gateway.port, HOST, { ...shown, path, headers, ...more });
    return [status, status === 200 ? body : (JSON.parse(body) as { readonly detail: string }).detail];
  };
  return { ask, client, document, settings: gateway.settings, clientCa, directory };
}

test('a route admits callers with a certificate, and the service learns their name', async () => {
  const { ask } = await start();
  expect(await ask(userOf(CLIENTS, 'Jörg'))).toEqual([200, 'J%C3%B6rg']);
  expect(await ask({})).toEqual([401, 'the caller presented no certificate']);
  expect(await ask({}, '/')).toEqual([200, 'undefined']);
});

test('a caller with an invalid certificate gets the reason', async () => {
  const { ask } = await start();
  const old = userOf(CLIENTS, 'ann', { from: new Date(Date.now() - 10 * DAY_MS), days: 1 });
  expect(await ask(old)).toEqual([401, expect.stringContaining('the certificate of the caller expired on')]);
  const other = userOf(createAuthority({ name: 'Other' }), 'ann');
  expect(await ask(other)).toEqual([
    401,
    'the certificate of the caller was signed by "Other", not by "Clients"',
  ]);
  const server = issueCertificate(CLIENTS, { hosts: ['ann'] });
  expect(await ask(server)).toEqual([
    401,
    'the certificate of the caller is valid for a server, not for a client',
  ]);
});

test.each([
  ['with its next request', false],
  ['by a close', true],
])(
  'a caller on an open connection loses access %s when the gateway stops trusting its CA',
  async (_, closesConnections) => {
    const { ask, document, settings, directory } = await start({ closesConnections });
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    onTestFinished(() => agent.destroy());
    const ann = userOf(CLIENTS, 'ann');
    expect(await ask(ann, '/inner/a', { agent })).toEqual([200, 'ann']);
    await until('an idle connection', () => Object.keys(agent.freeSockets).length === 1);
    const clientCa = `${directory}/new.pem`;
    writeFileSync(clientCa, createAuthority({ name: 'New' }).cert);
    await settings.replace(1, { ...document, https: { clientCa } });
    if (closesConnections) await until('the close', () => Object.keys(agent.freeSockets).length === 0);
    expect(await ask(ann, '/inner/a', { agent })).toEqual([401, expect.stringContaining('not by "New"')]);
  },
);

test('a revoked certificate is refused', async () => {
  const { ask, client } = await start();
  await client.auth.addUser('ann');
  const ann = userOf(CLIENTS, 'ann');
  expect(await ask(ann)).toEqual([200, 'ann']);
  await client.auth.revokeCertificates('ann');
  expect(await ask(ann)).toEqual([401, expect.stringContaining('was revoked')]);
});

test('a configuration that requires client certificates must name their CA', () => {
  expect(findSettingsErrors({ policies: { a: { auth: ['key', 'certificate'] } } })).toEqual([
    { path: ['policies', 'a', 'auth'], detail: '`certificate` needs the file `clientCa` in `https`' },
  ]);
});
