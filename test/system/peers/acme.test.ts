import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { startWithSettings } from '../../apps/gateway/https/https-fixture.ts';
import { setUp } from '../../client/fixture.ts';
import { requestSecurely, CA, writeCertificate } from '../../lib/tls/certificate-files.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const HOST = 'shop.example';
const LOCAL = '127.0.0.1';
const WAIT_OPTIONS = { timeout: 120_000 };

function start(program: string, args: readonly string[]): ChildProcess {
  const child = spawn(program, args, { stdio: 'ignore' });
  const ended = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGTERM');
    await ended;
  });
  return child;
}

/**
 * Starts pebble, the ACME test server of Let's Encrypt. It queries only the DNS server started with it, which resolves
 * every name to this host.
 */
async function startPebble(
  httpPort: number,
): Promise<{ readonly directory: string; readonly roots: string }> {
  const [port = 0, managementPort = 0, dnsPort = 0, dnsManagementPort = 0] = await freePorts(4);
  const directory = temporaryDirectory();
  const { cert: certificate, key: privateKey } = writeCertificate(directory, 'pebble', { hosts: [LOCAL] });
  const config = `${directory}/pebble.json`;
  const pebble = {
    listenAddress: `${LOCAL}:${port}`,
    managementListenAddress: `${LOCAL}:${managementPort}`,
    certificate,
    privateKey,
    httpPort,
    tlsPort: httpPort,
  };
  writeFileSync(config, JSON.stringify({ pebble }));
  const nameServer = `${LOCAL}:${dnsPort}`;
  const unused = ['-http01', '', '-https01', '', '-tlsalpn01', '', '-defaultIPv6', ''];
  start('pebble-challtestsrv', [
    ...unused,
    '-dns01',
    nameServer,
    '-management',
    `${LOCAL}:${dnsManagementPort}`,
  ]);
  start('pebble', ['-config', config, '-dnsserver', nameServer, '-strict']);
  const roots = await vi.waitFor(
    () => requestSecurely(managementPort, LOCAL, { path: '/roots/0' }),
    WAIT_OPTIONS,
  );
  return { directory: `https://${LOCAL}:${port}/dir`, roots: roots.body };
}

test('a gateway obtains a certificate from the Let’s Encrypt test server', async () => {
  const [port = 0] = await freePorts(1);
  const { directory, roots } = await startPebble(port);
  const ca = `${temporaryDirectory()}/ca.pem`;
  writeFileSync(ca, CA.cert);
  const { client } = await setUp(1);
  const onCertificateFault = vi.fn();
  const { settings } = await startWithSettings(
    { https: { acme: { hosts: [HOST], email: 'ann@shop.example', directory, ca } } },
    { client, port, pollIntervalMs: 100, onCertificateFault },
  );
  const options = { path: '/livez', ca: roots };
  await vi.waitFor(
    async () => expect(await requestSecurely(port, HOST, options)).toMatchObject({ status: 200 }),
    WAIT_OPTIONS,
  );
  // The next order updates the account.
  await settings.replace(2, { https: { acme: { hosts: [HOST], email: 'bob@shop.example', directory, ca } } });
  const key = `kvorum/gateway/secrets/acme/hosts/${HOST}`;
  await client.kv.delete(key);
  await expect.poll(async () => (await client.kv.get(key))?.text()).toContain('CERTIFICATE');
  expect(onCertificateFault).not.toHaveBeenCalled();
});
