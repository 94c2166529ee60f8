/** The manual's load balancers in front of the nodes. They terminate TLS, so no client can use a member's own address. */

import { exec } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import { clientOf, take } from '../../client/fixture.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { TestAuthority } from '../../node/test-authority.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { codeBlocks } from '../manual/pages.ts';
import { ExternalProxy, type ProxyProgram } from './external-proxy.ts';

const PROGRAMS = ['nginx', 'haproxy'] as const;
const ACCEPTED = ['/peer', '/peer?', '/peer?a=/client', '/peer?/../client', '/peer?#/../client'];
/** A proxy may normalize these to a path that a node accepts. */
const SIMILAR = [
  '/peer#',
  '/peer/',
  '//peer',
  '/./peer',
  '/client/../peer',
  '/%70eer',
  '/PEER',
  '/peer;a',
  'http://kv/peer',
  'https://kv/peer?a',
];

test.for(PROGRAMS)('a reload of %s fails no call, and loses no lock or event', async (program) => {
  using authority = new TestAuthority();
  await using cluster = await InProcessCluster.start(3);
  await using proxy = await startProxy(program, cluster, authority);
  const holders = await Promise.all(
    ['a', 'b', 'c'].map(async (key) => {
      const state = { disconnects: 0, puts: 0 };
      const client = clientOf([`https://127.0.0.1:${proxy.port}`], {
        tls: { ca: authority.pair.cert },
        onConnection: ({ kind }) => {
          if (kind === 'disconnected') state.disconnects++;
        },
      });
      return { key, state, client, lock: await client.locks.mutex(key).lock({ ttlMs: 5_000 }) };
    }),
  );
  const working = holders.map(async ({ key, state, client, lock }) => {
    const watch = client.watch({ key });
    while (state.disconnects < 2) {
      expect(await client.kv.put(key, '', { timeoutMs: 5_000 })).toMatchObject({ version: ++state.puts });
      expect(await take(watch, 1)).toMatchObject([{ version: state.puts }]);
    }
    expect(lock.signal.aborted).toBe(false);
    expect(await client.locks.mutex(key).tryLock()).toBeUndefined();
    expect((await client.statusAll()).filter((report) => 'status' in report)).toHaveLength(3);
    await client.close();
  });
  const reloadTwice = async (): Promise<void> => {
    for (const count of [1, 2]) {
      await promisify(exec)(proxy.reload);
      await until('the old connections to close', () =>
        holders.every(({ state }) => state.disconnects >= count),
      );
      await Promise.allSettled(holders.map(({ client }) => client.ready()));
    }
  };
  await Promise.all([...working, reloadTwice()]);
});

test.for(PROGRAMS)('%s refuses /peer in every spelling', async (program) => {
  using authority = new TestAuthority();
  await using cluster = await InProcessCluster.start(3);
  await using proxy = await startProxy(program, cluster, authority);
  const host = '127.0.0.1';
  const toNode = () => connect({ host, port: Number(cluster.address(1).split(':')[1]) });
  const toProxy = () => connectTls({ host, port: proxy.port, ca: authority.pair.cert });
  const paths = ['/client', ...ACCEPTED, ...SIMILAR];
  expect(await upgradedPaths(paths, toNode)).toEqual(['/client', ...ACCEPTED]);
  expect(await upgradedPaths(paths, toProxy)).toEqual(['/client']);
});

test('nginx serves 1,000 clients at once', async () => {
  using authority = new TestAuthority();
  await using cluster = await InProcessCluster.start(1);
  const single = { address: () => cluster.address(1), leader: () => cluster.leader() };
  await using proxy = await startProxy('nginx', single, authority);
  const clients: Client[] = [];
  while (clients.length < 1_000) {
    const added = Array.from({ length: 10 }, () =>
      clientOf([`https://127.0.0.1:${proxy.port}`], { tls: { ca: authority.pair.cert } }),
    );
    clients.push(...added);
    await Promise.all(added.map((client) => client.ready()));
  }
  await Promise.all(clients.map(({ kv }) => kv.put('key', '')));
  expect(await clients[0]!.kv.get('key')).toMatchObject({ version: 1_000 });
  await Promise.all(clients.map((client) => client.close()));
});

async function startProxy(
  program: ProxyProgram,
  cluster: Pick<InProcessCluster, 'address' | 'leader'>,
  authority: TestAuthority,
) {
  const file = join(temporaryDirectory(), 'kv.pem');
  const { cert, key } = authority.issue({ hosts: ['127.0.0.1'] });
  await writeFile(file, cert + key);
  const { text } = codeBlocks('src/docs/operations/proxies.md').find(({ language }) => language === program)!;
  const settings = text
    .replace('443 ssl', '8080 ssl')
    .replaceAll('/etc/ssl/kv.pem', file)
    .replaceAll(/10\.0\.0\.(\d):7401/g, (_, id) => cluster.address(Number(id)));
  const proxy = await ExternalProxy.create(program, settings);
  await writeFile(proxy.exported, '');
  await proxy.check();
  await cluster.leader();
  proxy.start();
  await proxy.settle();
  return proxy;
}

async function upgradedPaths(paths: readonly string[], open: () => Socket): Promise<readonly string[]> {
  const headers = [
    'host: kv',
    'connection: upgrade',
    'upgrade: websocket',
    'sec-websocket-version: 13',
    `sec-websocket-key: ${Buffer.alloc(16).toString('base64')}`,
  ];
  const upgraded: string[] = [];
  for (const path of paths) {
    const socket = open();
    socket.write(`GET ${path} HTTP/1.1\r\n${headers.join('\r\n')}\r\n\r\n`);
    const [response] = await once(socket, 'data');
    socket.destroy();
    if (String(response).startsWith('HTTP/1.1 101')) upgraded.push(path);
  }
  return upgraded;
}
