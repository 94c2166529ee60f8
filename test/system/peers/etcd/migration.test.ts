/** Moves data from a real etcd into three nodes, and checks and backs it up with etcdctl. */

import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { run, start } from '../../../cli/run-cli.ts';
import { setUp } from '../../../client/fixture.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { kvorum } from '../../processes/command.ts';
import { LoneNode } from '../../processes/lone-node.ts';
import { EtcdApiServers, KvorumStore } from '../kubernetes/kvorum-store.ts';
import { RealEtcd } from './real-etcd.ts';

async function etcdctl(url: string, ...args: readonly string[]): Promise<string> {
  const flags = [`--endpoints=${url}`, '--command-timeout=60s', '--dial-timeout=60s'];
  const options = { env: { ...process.env, ETCDCTL_API: '3' }, maxBuffer: 1 << 26 };
  return (await promisify(execFile)('etcdctl', [...flags, ...args], options)).stdout;
}

async function keysAt(url: string): Promise<unknown> {
  return (JSON.parse(await etcdctl(url, 'get', '', '--prefix', '-w', 'json')) as { readonly kvs: unknown })
    .kvs;
}

async function untilHealthy(urls: readonly string[]): Promise<void> {
  for (const url of urls)
    await until(url, () =>
      fetch(`${url}/health`).then(
        ({ ok }) => ok,
        () => false,
      ),
    );
}

async function fill(url: string, prefix: string, count: number): Promise<void> {
  for (let from = 0; from < count; from += 100) {
    const success = Array.from({ length: 100 }, (_, n) => ({
      request_put: { key: btoa(`${prefix}${from + n}`), value: btoa('v') },
    }));
    const response = await fetch(`${url}/v3/kv/txn`, { method: 'POST', body: JSON.stringify({ success }) });
    expect(await response.json()).toMatchObject({ succeeded: true });
  }
}

test('keys keep their revisions through an import, a large deletion, restarts, a snapshot and a restore', async () => {
  await using etcd = await RealEtcd.start();
  await using store = await KvorumStore.start();
  const source = `http://${etcd.address}`;
  const [url = ''] = store.urls;
  for (const prefix of ['kept/', 'kept/']) await fill(source, prefix, 200);
  await fill(source, 'gone/', 10_500);
  const importing = start(['etcd', 'import', source, '--follow', '--json'], {
    endpoints: store.cluster.endpoints,
  });
  await until('the copy', () => importing.stderr().includes('following etcd'));
  await etcdctl(source, 'del', 'gone/', '--prefix');
  await etcdctl(source, 'put', 'kept/1', 'last');
  importing.process.kill('SIGINT');
  const { status, stdout } = await importing.ended;
  expect([status, JSON.parse(stdout)]).toMatchObject([0, { keptRevisions: true, warnings: [] }]);
  const keys = await keysAt(source);
  await untilHealthy(store.urls);
  expect(await keysAt(url)).toEqual(keys);

  await store.cluster.local.restart(2);
  const hashes = async (...flags: readonly string[]): Promise<readonly string[]> =>
    (await etcdctl(store.urls.join(','), 'endpoint', 'hashkv', ...flags))
      .trim()
      .split('\n')
      .map((line) => line.split(', ')[1] ?? '');
  const [hash] = await hashes();
  expect(await hashes()).toEqual([hash, hash, hash]);

  const directory = temporaryDirectory();
  const [file, restored] = [join(directory, 'snapshot.db'), join(directory, 'restored')];
  await etcdctl(url, 'snapshot', 'save', file);
  const { header } = JSON.parse(await etcdctl(url, 'put', 'kept/1', 'other', '-w', 'json')) as {
    readonly header: { readonly revision: number };
  };
  expect(await hashes()).not.toContain(hash);
  expect(await hashes(`--rev=${header.revision - 1}`)).toEqual([hash, hash, hash]);

  expect(await kvorum('backup', 'restore', file, restored)).toMatchObject({ status: 0 });
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  await using _node = new LoneNode(['--dir', restored, '--address', address]);
  await using servers = await EtcdApiServers.start([address], directory);
  await untilHealthy(servers.urls);
  expect(await keysAt(servers.urls[0] ?? '')).toEqual(keys);

  writeFileSync(file, readFileSync(file).subarray(0, -1));
  expect((await kvorum('backup', 'restore', file, join(directory, 'damaged'))).stderr).toContain(
    'trailing data',
  );
});

test.each([
  ['SIGTERM', 0, 100],
  ['SIGKILL', 2, 0],
] as const)(
  "a member's directory after %s is imported whole, or not at all",
  async (signal, status, count) => {
    await using etcd = await RealEtcd.start(['--backend-batch-interval=1h']);
    const { cluster, client } = await setUp(1);
    const url = `http://${etcd.address}`;
    await fill(url, 'k/', 100);
    await etcdctl(url, 'lease', 'grant', '600');
    await etcd.stop(signal);
    expect(await run(['etcd', 'import', etcd.directory], cluster)).toMatchObject({ status });
    expect(await client.kv.count({ prefix: 'k/' })).toBe(count);
  },
);

const [KEY, MISSING] = ['k/1', 'missing'].map(btoa);
const PUT = [{ request_put: { key: KEY, value: btoa('new') } }];
const RANGE = { key: btoa('k/'), range_end: btoa('k0') };

// oxfmt-ignore
test.each<[string, NodeJS.Signals, number, ...object[]]>([
  ['requests without an effect', 'SIGTERM', 0,
    { success: [{ request_delete_range: { key: btoa('l'), range_end: btoa('\0') } }] },
    { compare: [{ key: KEY, target: 'CREATE', create_revision: 0 }], success: PUT },
    { compare: [{ key: MISSING, target: 'VALUE', result: 'NOT_EQUAL', value: KEY }], success: PUT },
    { compare: [{ key: MISSING, target: 'MOD', mod_revision: 0 }], failure: PUT },
    { success: [{ request_txn: { compare: [{ ...RANGE, target: 'VALUE', value: btoa('v') }], failure: PUT } }] }],
  ['a comparison that holds', 'SIGKILL', 2, { compare: [{ key: KEY, target: 'VERSION', version: 1 }], success: PUT }],
  ['a comparison that fails', 'SIGKILL', 2, { compare: [{ key: KEY, target: 'LEASE', lease: 1 }], failure: PUT }],
  ['the deletion of a range', 'SIGKILL', 2, { success: [{ request_delete_range: RANGE }] }],
])('a write-ahead log that ends with %s and %s gives status %i', async (_, signal, status, ...txns) => {
  await using etcd = await RealEtcd.start(['--backend-batch-interval=1h']);
  const { cluster } = await setUp(1);
  const url = `http://${etcd.address}`;
  await fill(url, 'k/', 100);
  // This commits the database.
  await etcdctl(url, 'defrag');
  await etcdctl(url, 'del', 'missing');
  for (const txn of txns)
    expect(await fetch(`${url}/v3/kv/txn`, { method: 'POST', body: JSON.stringify(txn) })).toMatchObject({ ok: true });
  await etcd.stop(signal);
  expect(await run(['etcd', 'import', etcd.directory], cluster)).toMatchObject({ status });
});

test('the output of `etcdctl get -w json` is imported', async () => {
  await using etcd = await RealEtcd.start();
  const { cluster, client } = await setUp(1);
  const url = `http://${etcd.address}`;
  await fill(url, 'k/', 100);
  await etcdctl(url, 'put', 'k/empty', '');
  const input = await etcdctl(url, 'get', 'k/', '--prefix', '-w', 'json');
  const { endpoints } = cluster;
  expect(await run(['etcd', 'import', '-'], { endpoints, input })).toMatchObject({ status: 0 });
  expect(await client.kv.count({ prefix: 'k/' })).toBe(101);
});
