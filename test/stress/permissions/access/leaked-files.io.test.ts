/** After the manual's steps, no secret in a copy of a data directory or of a gateway's cache opens anything. */

import { createPublicKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, createServer } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import type { Client } from '../../../../src/client/client.ts';
import { GATEWAY_KEY_PREFIX, GATEWAY_SECRETS } from '../../../../src/lib/base/gateway-store-keys.ts';
import { renewalOf } from '../../../../src/lib/tls/signing-request.ts';
import { storedTlsSettings, storeNodeCertificate } from '../../../../src/node/tls/issued-node-certificate.ts';
import { TestAuthority as AcmeAuthority } from '../../../apps/gateway/https/test-authority.ts';
import { startInstance } from '../../../apps/gateway/proxy/gateway-fixture.ts';
import { run } from '../../../cli/run-cli.ts';
import { clientOf } from '../../../client/fixture.ts';
import { CA } from '../../../lib/tls/certificate-files.ts';
import { Disks } from '../../../node/disks.ts';
import { RawClient } from '../../../node/raw-client.ts';
import { requestSecurely, TestAuthority } from '../../../node/test-authority.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { createServerToken } from './callers.ts';
import { startGuardedGateway } from './guarded-gateway.ts';
import { commandsUnder } from './manual-steps.ts';

const HOST = 'shop.example';
const QUIET = { onConnection: () => undefined };
/** A private key, a token, or a line with a signing key. */
const SECRET = /PRIVATE KEY|kv[a-z]_[\w-]{40}| \d{13} [\w-]{43}/;

/** Starts three nodes with their certificates in their data directories. Only the first has the CA's key. */
async function startCluster() {
  const [disks, authority] = [await Disks.create(3), new TestAuthority('former')];
  onTestFinished(() => disks[Symbol.asyncDispose]());
  const [ca, caKey] = [join(disks.path, 'ca.pem'), authority.keyFile()];
  const certify = async (nodeId: number, issuer: TestAuthority, trusted: string): Promise<void> => {
    const { cert, key } = issuer.issue({ identity: { kind: 'member', clusterId: 'disks', nodeId } });
    await storeNodeCertificate(disks.directory(nodeId), { ca: trusted, certificate: cert, key });
    writeFileSync(ca, trusted);
  };
  const nodes = await Promise.all(
    [1, 2, 3].map(async (id) => {
      await certify(id, authority, authority.pair.cert);
      const stored = storedTlsSettings(disks.directory(id))!;
      return disks.start(id, { tickMs: 20, tls: { ...stored, mode: 'require', ...(id === 1 && { caKey }) } });
    }),
  );
  const kvorum = async (line: string): Promise<void> => {
    const env = { XDG_CONFIG_HOME: disks.path, KVORUM_CA: ca };
    const options = { endpoints: disks.addresses, cwd: disks.path, input: 'correct horse', env };
    expect([line, await run(line.split(' '), options)]).toMatchObject([line, { status: 0 }]);
  };
  const rotateCa = async (next: TestAuthority): Promise<void> => {
    const both = authority.pair.cert + next.pair.cert;
    writeFileSync(caKey, next.pair.key);
    for (const [issuer, trusted] of [
      [authority, both],
      [next, both],
      [next, next.pair.cert],
    ] as const)
      for (const node of nodes.slice(0, 2)) {
        await certify(node.status().nodeId, issuer, trusted);
        node.reloadCertificates();
      }
  };
  const token = await createServerToken(clientOf(disks.addresses, { tls: { ca }, ...QUIET }));
  for (const line of ['auth enable --admin ann', 'login ann']) await kvorum(line);
  return {
    disks,
    ca,
    kvorum,
    rotateCa,
    connect: () => clientOf(disks.addresses, { tls: { ca }, token, ...QUIET }),
  };
}

/** Starts a gateway with automatic certificates, which accepts the cluster's certificates from its clients. */
async function startGateway(client: Client, clientCa: string) {
  const [cacheDirectory, ca] = [temporaryDirectory(), join(temporaryDirectory(), 'ca.pem')];
  writeFileSync(ca, CA.cert);
  let port = 0;
  const { directory } = await new AcmeAuthority(() => String(port)).start();
  const urls = [await startInstance((_, response) => response.end())];
  const gateway = await startGuardedGateway(client, {
    directory: cacheDirectory,
    keepCertificates: join(cacheDirectory, 'certificates'),
    pollIntervalMs: 50,
  });
  port = gateway.port;
  const https = { acme: { hosts: [HOST], directory, ca }, clientCa };
  const routing = { routes: [{ to: 'app', use: 'known' }], policies: { known: { auth: 'certificate' } } };
  await client.gateway.apply({ ...routing, shop: false, services: { app: { urls } }, https }, { base: 0 });
  await until('the cached keys', () => secretsIn(cacheDirectory).size === 2);
  return { directory: cacheDirectory, port };
}

/** Returns the text of each file with a secret. A node's log and state hold the records, which a backup has too. */
function secretsIn(directory: string): ReadonlyMap<string, string> {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => !/^(log|state)\b|\.draft$/.test(name))
    .filter((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.isFile());
  const files = names
    .toSorted()
    .map((name) => [name, readFileSync(join(directory, name), 'latin1')] as const);
  return new Map(files.filter(([, text]) => SECRET.test(text)));
}

async function readGatewayKeys({ kv }: Client): Promise<readonly string[]> {
  const pages = await Promise.all(
    [GATEWAY_KEY_PREFIX, GATEWAY_SECRETS].map((prefix) => kv.range({ prefix })),
  );
  return pages
    .flatMap(({ entries }) => entries)
    .map((entry) => entry.text())
    .filter((text) => SECRET.test(text));
}

/** Sends a request with a client certificate. Returns the status, and the key of the server's certificate. */
async function callGateway(port: number, pem: string) {
  const socket = connect({
    host: '127.0.0.1',
    port,
    servername: HOST,
    rejectUnauthorized: false,
    cert: pem,
    key: pem,
  });
  await once(socket, 'secureConnect');
  const { publicKey } = socket.getPeerX509Certificate()!;
  socket.write(`GET / HTTP/1.1\r\nhost: ${HOST}\r\nconnection: close\r\n\r\n`);
  return { publicKey, status: Number((await socket.toArray()).join('').split(' ')[1]) };
}

/** Returns everything that a node's certificate opens at a node, and at its clients. */
async function powersOf(pem: string, address: string, caFile: string): Promise<readonly string[]> {
  const tls = { ca: readFileSync(caFile, 'utf8'), cert: pem, key: pem };
  const isServed = async (path: string, options: object) =>
    (await requestSecurely(address, path, options as typeof tls))[0] === 200;
  const renewal = renewalOf(
    new X509Certificate(pem),
    pem,
    generateKeyPairSync('ec', { namedCurve: 'P-256' }).publicKey,
  );
  const attempts: Record<string, () => Promise<boolean>> = {
    administration: () => isServed('/observed', tls),
    renewal: () => isServed('/certificate', { ca: tls.ca, method: 'POST', body: JSON.stringify(renewal) }),
    async peer() {
      const peer = new RawClient(address, '/peer', {}, tls);
      await once(peer.socket, 'open');
      peer.close();
      return true;
    },
    async impersonation() {
      const server = createServer({ cert: pem, key: pem }, (socket) =>
        socket.on('error', () => undefined).destroy(),
      );
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const client = clientOf([`127.0.0.1:${Object(server.address()).port}`], {
        tls: { ca: tls.ca },
        ...QUIET,
      });
      const { code } = await client.status(client.endpoints[0]!).then(Object, Object);
      server.close();
      return code !== 'CERTIFICATE_REFUSED';
    },
  };
  const powers: string[] = [];
  for (const [name, attempt] of Object.entries(attempts))
    if (await attempt().catch(() => false)) powers.push(name);
  return powers;
}

test("after the manual's steps, a leaked data directory and a leaked cache open nothing", async () => {
  const { disks, ca, kvorum, rotateCa, connect: connectAsServer } = await startCluster();
  const address = disks.addresses[0]!;
  const gateway = await startGateway(connectAsServer(), ca);
  await until('the operator token', () => existsSync(join(disks.directory(3), 'operator-token')));
  const [directory, cache] = [secretsIn(disks.directory(3)), secretsIn(gateway.directory)];
  // A further file with a secret needs a step in the manual, and an attempt here.
  expect([...directory.keys(), ...cache.keys()]).toEqual([
    'node.pem',
    'operator-token',
    'certificates',
    'keys',
  ]);
  const pem = directory.get('node.pem')!;
  const headers = { authorization: `Bearer ${directory.get('operator-token')!.trim()}` };
  const useToken = async () =>
    (await requestSecurely(address, '/observed', { ca: readFileSync(ca, 'utf8'), headers }))[0];
  const hostKey = createPublicKey(JSON.parse(cache.get('certificates')!)[0][1].state.key);
  const stored = await readGatewayKeys(connectAsServer());
  const before = await callGateway(gateway.port, pem);
  expect([before.status, before.publicKey.equals(hostKey), await useToken()]).toEqual([200, true, 200]);
  expect(await powersOf(pem, address, ca)).toEqual(['administration', 'renewal', 'peer', 'impersonation']);

  await kvorum('member remove 3 --yes');
  await until('the removal', async () => (await powersOf(pem, address, ca)).join() === 'peer,impersonation');
  await rotateCa(new TestAuthority('present'));
  for (const heading of ["Replace the cluster's secrets", 'Replace the ACME keys'])
    for (const line of commandsUnder(heading)) await kvorum(line);

  expect(await powersOf(pem, address, ca)).toEqual([]);
  await until('the refusal of the token', async () => (await useToken()) === 401);
  await until('a new key, and the new CA', async () => {
    const after = await callGateway(gateway.port, pem).catch(() => before);
    return after.status === 401 && !after.publicKey.equals(hostKey);
  });
  // The account key, a host's key, and the private and public signing keys.
  expect(stored).toHaveLength(4);
  const current = (await readGatewayKeys(connectAsServer())).join('\n');
  const leaked = [...stored, cache.get('keys')!].flatMap(
    (text) => text.match(/(?<= \d{13} )[\w-]{43}|(?<=KEY-----\\?n?\s?)[\w+/]{64}/g) ?? [],
  );
  expect(leaked.length).toBeGreaterThan(stored.length);
  expect(leaked.filter((secret) => current.includes(secret))).toEqual([]);
});
