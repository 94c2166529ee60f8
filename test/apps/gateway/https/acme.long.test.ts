import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test, afterAll, vi } from 'vitest';
import type { HostState } from '../../../../src/apps/gateway/https/acme/acme-store.ts';
import { findSettingsErrors } from '../../../../src/routing/checking/check-settings.ts';
import type { GatewaySettings } from '../../../../src/routing/gateway-settings.ts';
import { clientOf, setUp } from '../../../client/fixture.ts';
import { requestSecurely, CA } from '../../../lib/tls/certificate-files.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { PlainClient } from '../proxy/gateway-fixture.ts';
import { startWithSettings } from './https-fixture.ts';
import { ACME_CA, TestAuthority } from './test-authority.ts';

const HOSTS = ['shop.example', 'api.example'];
const WAIT_OPTIONS = { timeout: 60_000 };
const DAY_MS = 86_400_000;

/** Starts a CA, and returns a configuration that lets gateways use it. */
async function startAuthority() {
  const ports: string[] = [];
  const authority = await new TestAuthority(() => ports[0] ?? '').start();
  const ca = `${temporaryDirectory()}/ca.pem`;
  writeFileSync(ca, CA.cert);
  const document: GatewaySettings = {
    https: { acme: { hosts: HOSTS, email: 'ann@shop.example', directory: authority.directory, ca } },
  };
  return { authority, document, ports };
}

const reach = (port: string, host: string): Promise<number> =>
  requestSecurely(port, host, { path: '/livez', ca: ACME_CA.cert }).then(({ status }) => status);

afterAll(() => void vi.unstubAllEnvs());

test('two gateways obtain one certificate per host, and use it even without the store', async () => {
  const { authority, document, ports } = await startAuthority();
  const { cluster, client } = await setUp(1);
  const keepCertificates = `${temporaryDirectory()}/certificates.json`;
  const first = await startWithSettings(document, { client, pollIntervalMs: 20, keepCertificates });
  const second = await startWithSettings(document, {
    client: clientOf(cluster.endpoints),
    pollIntervalMs: 20,
  });
  // The CA may send its challenge to a gateway other than the one that ordered.
  ports.push(second.port);
  for (const { port } of [first, second])
    for (const host of HOSTS)
      await vi.waitFor(async () => expect(await reach(port, host)).toBe(200), WAIT_OPTIONS);
  expect(authority.ordered.toSorted()).toEqual(HOSTS.toSorted());
  const later = await startWithSettings(document, { client: clientOf(cluster.endpoints) });
  expect(later.url).toMatch(/^https:/);
  expect(await reach(later.port, 'shop.example')).toBe(200);

  const alone = await startWithSettings(document, { client: clientOf(['127.0.0.1:1']), keepCertificates });
  expect(await reach(alone.port, 'api.example')).toBe(200);
});

test('a gateway caches the certificates that it has ordered itself', async () => {
  const { document, ports } = await startAuthority();
  const { client } = await setUp(1);
  const keepCertificates = `${temporaryDirectory()}/certificates.json`;
  const { port } = await startWithSettings(document, { client, pollIntervalMs: 1_000, keepCertificates });
  ports.push(port);
  const cachedKeys = () => readFileSync(keepCertificates, 'utf8').match(/BEGIN PRIVATE KEY/g);
  await vi.waitFor(() => expect(cachedKeys()).toHaveLength(HOSTS.length), WAIT_OPTIONS);
});

test('corrupt certificates in the store or on disk are replaced, and the other hosts are served', async () => {
  const { document, ports } = await startAuthority();
  const { client } = await setUp(1);
  await client.kv.put('kvorum/gateway/secrets/acme/hosts/api.example', '{"cert":');
  const keepCertificates = `${temporaryDirectory()}/certificates.json`;
  writeFileSync(keepCertificates, '[null,["shop.example",{"state":{"cert":"damaged","key":"damaged"}}]]');
  const { port } = await startWithSettings(document, { client, pollIntervalMs: 20, keepCertificates });
  ports.push(port);
  for (const host of HOSTS)
    await vi.waitFor(async () => expect(await reach(port, host)).toBe(200), WAIT_OPTIONS);
});

test('a certificate is renewed after two thirds of its lifetime', async () => {
  const { authority, document, ports } = await startAuthority();
  authority.validity = { days: 90 };
  const { client } = await setUp(1);
  const gateway = await startWithSettings(document, { client, pollIntervalMs: 20 });
  ports.push(gateway.port);
  const stateKey = 'kvorum/gateway/secrets/acme/hosts/shop.example';
  const state = async (): Promise<HostState> =>
    JSON.parse((await client.kv.get(stateKey))?.text() ?? '{}') as HostState;
  await vi.waitFor(async () => expect((await state()).cert).toBeDefined(), WAIT_OPTIONS);
  const { nextMs, ...first } = await state();
  const days = (nextMs - Date.now()) / DAY_MS;
  expect(days).toBeGreaterThan(59.9);
  expect(days).toBeLessThan(63);

  // Simulate that this time has passed.
  await client.kv.put(stateKey, JSON.stringify({ ...first, nextMs: Date.now() }));
  await vi.waitFor(async () => expect((await state()).cert).not.toBe(first.cert), WAIT_OPTIONS);
  await vi.waitFor(async () => expect(await reach(gateway.port, 'shop.example')).toBe(200), WAIT_OPTIONS);
});

test('a host that awaits its certificate is not served over plain HTTP', async () => {
  const { authority, document, ports } = await startAuthority();
  authority.refusedHost = 'api.example';
  const { client } = await setUp(1);
  const { port } = await startWithSettings(document, { client, pollIntervalMs: 20 });
  ports.push(port);
  await vi.waitFor(async () => expect(await reach(port, 'shop.example')).toBe(200), WAIT_OPTIONS);
  const askPlainly = async (host: string): Promise<string> =>
    new PlainClient(`http://127.0.0.1:${port}`)
      .send(`GET / HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`)
      .untilClosed();
  expect(await askPlainly('shop.example:80')).toMatch(
    /^HTTP\/1.1 308 [^]*location: https:\/\/shop.example\/\r/,
  );
  expect(await askPlainly('api.example')).toMatch(/^HTTP\/1.1 503 /);
});

test('a certificate that is issued while the store is unavailable is not lost', async () => {
  const { authority, document, ports } = await startAuthority();
  const { cluster, client } = await setUp(1);
  const node = cluster.node(1);
  authority.onSign = () => node.stop();
  const gateway = await startWithSettings(document, { client, pollIntervalMs: 20 });
  ports.push(gateway.port);
  await vi.waitFor(() => expect(authority.signed).toBe(1), WAIT_OPTIONS);
  authority.onSign = () => Promise.resolve();
  await node.restart();
  for (const host of HOSTS)
    await vi.waitFor(async () => expect(await reach(gateway.port, host)).toBe(200), WAIT_OPTIONS);
  expect(authority.ordered).toEqual(HOSTS);
});

test('after a rejection the gateway backs off from the CA, and reports the reason', async () => {
  const { authority, document, ports } = await startAuthority();
  authority.refusal = 'too many certificates';
  const errorSpy = vi.fn();
  const { client } = await setUp(1);
  const gateway = await startWithSettings(document, {
    client,
    pollIntervalMs: 20,
    onCertificateFault: errorSpy,
  });
  ports.push(gateway.port);
  await vi.waitFor(() => expect(errorSpy).toHaveBeenCalledTimes(HOSTS.length), WAIT_OPTIONS);
  expect(errorSpy.mock.calls[0]?.[0]).toMatch(
    /^There is no new certificate for shop.example: too many certificates. The next attempt is at \d{4}-.* UTC$/,
  );
  await vi.waitFor(async () => {
    const verbose = await (await fetch(`${gateway.metricsUrl}/readyz?verbose`)).text();
    expect(verbose).toContain('certificate for api.example: too many certificates');
  }, WAIT_OPTIONS);
  authority.refusal = undefined;
  const looks = vi.spyOn(client.kv, 'scan');
  await vi.waitFor(() => expect(looks.mock.calls.length).toBeGreaterThan(3), WAIT_OPTIONS);
  expect(authority.ordered).toEqual([]);
});

test('a CA that was unavailable is retried immediately, and receives the external account binding', async () => {
  const { authority, document, ports } = await startAuthority();
  authority.externalKey = 'c2VjcmV0LW9mLWEtY3VzdG9tZXI_-w';
  vi.stubEnv('TEST_ACME_KEY', authority.externalKey);
  authority.isUnavailable = true;
  const acme = { ...document.https?.acme, hosts: HOSTS };
  const externalAccount = { id: 'customer-7', key: 'env:TEST_ACME_KEY' };
  const faults = vi.fn();
  const gateway = await startWithSettings(
    { https: { acme: { ...acme, externalAccount } } },
    { pollIntervalMs: 20, onCertificateFault: faults, client: (await setUp(1)).client },
  );
  ports.push(gateway.port);
  await vi.waitFor(() => expect(faults).toHaveBeenCalledTimes(HOSTS.length), WAIT_OPTIONS);
  authority.isUnavailable = false;
  for (const host of HOSTS)
    await vi.waitFor(async () => expect(await reach(gateway.port, host)).toBe(200), WAIT_OPTIONS);
});

test('the configured ACME hosts must be ones that a CA can validate over HTTP', () => {
  const acme = {
    hosts: ['*.example.com', 'shop.example.com:443', '10.0.0.1'],
    directory: 'http://ca',
    email: 'ann',
  };
  expect(findSettingsErrors({ https: { acme } }).map(({ detail }) => detail)).toEqual([
    'must not be a wildcard, because the CA validates each host separately',
    'must be a host such as `shop.example.com`',
    'must be a host such as `shop.example.com`',
    'must be an address such as `ann@example.com`',
    'must be a URL that starts with `https://`',
  ]);
});

/** Starts a CA and a store. `start` adds a gateway for one host, and resolves once that has polled after any order. */
async function startSite() {
  const { authority, document, ports } = await startAuthority();
  const { cluster, client } = await setUp(1);
  const state = async (): Promise<Partial<HostState>> =>
    JSON.parse((await client.kv.get('kvorum/gateway/secrets/acme/hosts/shop.example'))?.text() ?? '{}');
  const start = async (email: string) => {
    const own = clientOf(cluster.endpoints);
    const polls = vi.spyOn(own.kv, 'scan');
    const acme = { ...document.https?.acme, hosts: ['shop.example'], email };
    ports.push((await startWithSettings({ https: { acme } }, { client: own, pollIntervalMs: 20 })).port);
    await until('several polls', () => polls.mock.calls.length > 5);
    return until('the end of the order', async () => {
      const found = await state();
      return found.nextMs !== undefined && found.orderedBy === undefined && found;
    });
  };
  return { authority, start };
}

test('each request that a busy CA defers is repeated within the same order', async () => {
  const { authority, start } = await startSite();
  const deferred = new Set<string>();
  authority.busyFor = (path) => (deferred.size < deferred.add(path).size ? '1' : undefined);
  expect(await start('ann@shop.example')).toHaveProperty('cert');
  expect([...deferred]).toEqual(expect.arrayContaining(['/dir', '/nonce', '/order', '/finalize/0']));
  expect(authority.ordered).toHaveLength(1);
});

test.each([
  ['/dir', 503, 15],
  ['/dir', 429, 15],
  ['/nonce', 503, 15],
  ['/nonce', 429, 15],
  ['/order', 503, 60],
])('a Retry-After of an hour at %s with %i causes a backoff of %i minutes', async (busy, status, minutes) => {
  const { authority, start } = await startSite();
  authority.busyStatus = status;
  authority.busyFor = (path) => (path === busy ? '3600' : undefined);
  const startMs = Date.now();
  const failedMs = (await start('ann@shop.example')).nextMs! - minutes * 60_000;
  expect(failedMs).toBeGreaterThanOrEqual(startMs);
  expect(failedMs).toBeLessThanOrEqual(Date.now());
});

test('the wait for a busy CA is reported, and ends when another one is configured', async () => {
  const [busy, other] = [await startAuthority(), await startAuthority()];
  busy.authority.busyFor = () => '300';
  const faults = vi.fn();
  const options = { client: (await setUp(1)).client, pollIntervalMs: 20, onCertificateFault: faults };
  const { port, settings } = await startWithSettings(busy.document, options);
  other.ports.push(port);
  expect(await until('a report', () => faults.mock.calls[0]?.[0])).toContain('the CA is busy');
  await settings.replace(2, other.document);
  await vi.waitFor(async () => expect(await reach(port, 'shop.example')).toBe(200), WAIT_OPTIONS);
});

test('other account settings end a backoff once each, and replace no certificate', async () => {
  const { authority, start } = await startSite();
  await start('a@example.org');
  expect(await start('b@example.org')).toMatchObject({ problem: 'forbidden domain' });
  const issued = await start('c@shop.example');
  expect(issued).toHaveProperty('cert');
  expect(await start('d@shop.example')).toEqual(issued);
  expect(authority.contacts).toEqual([
    'mailto:a@example.org',
    'mailto:b@example.org',
    'mailto:c@shop.example',
  ]);
});

test.each([
  { refusal: 'too many orders' },
  { refusal: 'too many orders', refusalStatus: 403 },
  { refusedHost: 'shop.example' },
])('the backoff after %j outlasts other settings', async (fault) => {
  const { authority, start } = await startSite();
  Object.assign(authority, fault);
  const failed = await start('a@shop.example');
  expect(failed).toHaveProperty('problem');
  expect(await start('b@shop.example')).toEqual(failed);
});

test('an order that waits delays no other host, and is polled sooner than a day later', async () => {
  const { authority, document, ports } = await startAuthority();
  authority.slowHost = 'shop.example';
  const { port } = await startWithSettings(document, { client: (await setUp(1)).client, pollIntervalMs: 20 });
  ports.push(port);
  await expect.poll(() => reach(port, 'api.example')).toBe(200);
  authority.slowHost = undefined;
  await expect.poll(() => reach(port, 'shop.example')).toBe(200);
  expect(authority.ordered).toEqual(HOSTS);
});

test('the next order updates the email address, and succeeds even if the CA refuses that', async () => {
  const { authority, document, ports } = await startAuthority();
  const { client } = await setUp(1);
  const errorSpy = vi.fn();
  const { port, settings } = await startWithSettings(document, {
    client,
    pollIntervalMs: 20,
    onCertificateFault: errorSpy,
  });
  ports.push(port);
  const key = 'kvorum/gateway/secrets/acme/hosts/api.example';
  const issued = () => expect.poll(async () => (await client.kv.get(key))?.text()).toContain('CERTIFICATE');
  await issued();
  for (const [at, email] of ['bob@shop.example', 'eve@example.org'].entries()) {
    await settings.replace(2 + at, { https: { acme: { ...document.https?.acme, hosts: HOSTS, email } } });
    await client.kv.delete(key);
    await issued();
    expect(authority.contacts.slice(1 + at)).toEqual([`mailto:${email}`]);
  }
  expect(errorSpy.mock.calls).toEqual([[expect.stringContaining('email address: forbidden domain')]]);
});
