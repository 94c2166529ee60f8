/** A caller cannot displace a proxy's headers, if either the proxy or its receiver is later than 0.20. */

import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { PlainClient } from '../../apps/gateway/proxy/gateway-fixture.ts';
import { PROGRAM, startNode } from '../../cli/run-cli.ts';
import { clientOf } from '../../client/fixture.ts';
import {
  admittedHandshakes,
  requestText,
  statusesOf,
  UPGRADE,
} from '../../node/clients/crowded-handshakes.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { requestSecurely, TestAuthority } from '../../node/test-authority.ts';
import { freePorts } from '../../support/free-ports.ts';
import { probe } from '../../support/probe.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

const RELEASE_20 = '07bda401';

test('nodes of 0.20 and of this release relay users to each other, and no anonymous caller', async () => {
  using authority = new TestAuthority();
  const ca = authority.pair.cert;
  const addresses = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const members = addresses.map((address, at) => `${at + 1}=${address}`).join();
  for (const [at, program] of [(await builtCommit(RELEASE_20)).program, PROGRAM].entries()) {
    const files = authority.node(at + 1, 'require', { hosts: ['127.0.0.1'] });
    const tls = [`--tls-ca=${files.ca}`, `--tls-cert=${files.cert}`, `--tls-key=${files.key}`];
    const identity = [`--id=${at + 1}`, '--cluster-id=test', `--members=${members}`];
    startNode([program, 'node', ...identity, `--dir=${temporaryDirectory()}`, ...tls]);
  }
  const root = { ca, ...authority.user('root') };
  const { auth } = clientOf(addresses, { tls: root });
  await auth.addUser('root', { roles: ['admin'], password: 'correct horse' });
  await auth.setMode('on');
  for (const address of addresses)
    for (const [path, status] of [['/status', 401] as const, ['/ready', 200] as const])
      await until(path, async () => (await requestSecurely(address, path, { ca }))[0] === status);
  for (const [at, address] of addresses.entries()) {
    expect(await admittedHandshakes(address, 2 - at, ca)).toEqual([]);
    const handshake = requestText('/client', [...UPGRADE, `kvorum-member: ${2 - at}`]);
    expect(await statusesOf(address, root, handshake)).toEqual([101]);
  }
});

test.each(['gateway', 'service'])("with a %s of 0.20, no client gets a service's reports", async (old) => {
  const { program } = await builtCommit(RELEASE_20);
  const [gateway, service] = old === 'gateway' ? [program, PROGRAM] : [PROGRAM, program];
  await using cluster = await InProcessCluster.start(1);
  const [port] = await freePorts(1);
  const options = { endpoints: [cluster.address(1)], cwd: temporaryDirectory() };
  const code = `import { createServer } from 'node:http';
    import { join } from '${pathToFileURL(join(dirname(service), 'service.js')).href}';
    const server = createServer((_, response) => response.end('application')).listen(0, '127.0.0.1');
    await join(server, { service: 'web', address: '127.0.0.1' });`;
  startNode(['--input-type=module', '-e', code], options);
  writeFileSync(join(options.cwd, 'gateway.yaml'), 'routes: [{ to: web }]');
  const flags = [`--port=${port}`, '--metrics-port=0', '--settings=gateway.yaml'];
  startNode([gateway, 'gateway', 'start', ...flags], options);
  const url = `http://127.0.0.1:${port}`;
  await until('the route', async () => (await probe(url).catch(() => undefined))?.ok);
  for (const count of [10, 998, 999, 1_000, 1_100]) {
    const request = requestText('/_kvorum/requests', ['connection: close', ...Array(count).fill('x: 1')]);
    expect(await new PlainClient(url).send(request).untilClosed()).toMatch(/^HTTP\/1.1 431|application$/);
  }
});
