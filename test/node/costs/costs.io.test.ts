import { expect, onTestFinished, test } from 'vitest';
import { parsePermissionText } from '../../../src/client/auth/permission-text.ts';
import { nameProgram } from '../../../src/client/program-name.ts';
import { command, defineMachine, query } from '../../../src/core/machine/framework/define-machine.ts';
import { op } from '../../../src/index.ts';
import type { CostRow, NodeCosts } from '../../../src/lib/metrics/node-costs.ts';
import { startApi } from '../../apps/api/api-fixture.ts';
import { ConsulFixture } from '../../apps/consul/consul-fixture.ts';
import { EtcdFixture } from '../../apps/etcd/etcd-fixture.ts';
import { run } from '../../cli/run-cli.ts';
import { clientOf } from '../../client/fixture.ts';
import { until } from '../../support/until.ts';
import { GuardedCluster, headersOf, tokenOf } from '../guarded-cluster.ts';
import { InProcessCluster } from '../in-process-cluster.ts';

const block = (): null => (Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30), null);
const BLOCKING = defineMachine({
  name: 'blocking',
  commands: { step: command({ fields: {}, apply: () => ({ result: block() }) }) },
  queries: { look: query({ fields: {}, answer: block }) },
});
const puts = (prefix: string) => Array.from({ length: 500 }, (_, at) => op.put(`${prefix}${at}`, 'x'));
const readers = (...texts: string[]) => texts.map((text) => parsePermissionText('read', text));

async function rowsAt(address: string, search = '', user?: string): Promise<readonly CostRow[]> {
  const response = await fetch(`http://${address}/costs?${search}`, { headers: user ? headersOf(user) : {} });
  return ((await response.json()) as NodeCosts).rows;
}

test('the time of transactions, custom state machines and replays is attributed to their clients', async () => {
  await using cluster = await InProcessCluster.create(1, { slowRequestMs: 25 });
  await cluster.startNode(1, { machines: [BLOCKING] });
  await cluster.leader();
  const named = (name: string) => clientOf(cluster.endpoints, { name });
  const [writer, reader, markup] = [named('writer'), named('reader'), named('<b>\u001B[2J')];
  await markup.machine('blocking').command({ kind: 'step' });
  await reader.machine('blocking').query({ kind: 'look' });
  const isShown = async (client: string, mostly: string): Promise<boolean> =>
    (await rowsAt(cluster.address(1), 'windowMs=300000')).some(
      (row) => row.client === client && row.mostly === mostly,
    );
  expect([await isShown('<b>\u001B[2J', 'blocking step'), await isShown('reader', 'blocking look')]).toEqual([
    true,
    true,
  ]);
  await until('a sample of the writer', async () => {
    await writer.txn().do(puts('clicks/today/')).commit();
    return isShown('writer', 'txn clicks/');
  });
  const replayer = named('replayer');
  await until('a sample of the replay', async () => {
    for await (const _ of replayer.watch({ prefix: 'clicks/', fromRevision: 1 })) break;
    return isShown('replayer', 'kv watch replay clicks/');
  });

  const { stdout } = await run(['top', '--clients', '--once', '--last=5m', '--depth=2'], {
    endpoints: cluster.endpoints,
  });
  expect(stdout).toMatch(/^n1 .* writer +anonymous +127\.0\.0\.1 +txn clicks\/today\/$/m);
  expect(stdout).toMatch(/\(unattributed\)/);
  expect(stdout).not.toContain('\u001B');
  const logged = await until('the log', () =>
    cluster.logged('slow request').find(({ kind }) => kind === 'blocking step'),
  );
  expect(logged).toMatchObject({ client: '<b>\u001B[2J', user: 'anonymous' });
  const pages = await Promise.all(
    ['metrics', 'status'].map(async (path) => (await fetch(`http://${cluster.address(1)}/${path}`)).text()),
  );
  expect(JSON.stringify([cluster.logged('slow request'), pages])).not.toContain('clicks');

  await run(['erase', '--yes', '--wait=60s'], { endpoints: cluster.endpoints });
  expect(JSON.stringify(await rowsAt(cluster.address(1), 'windowMs=300000&by=prefix'))).not.toContain(
    'clicks',
  );
});

test("only a permission shows another user's client and prefixes, in the costs and in the usage", async () => {
  const monitor = ['cluster:metrics', 'cluster:status'];
  await using guarded = await GuardedCluster.start(1, {
    app: [parsePermissionText('write', 'kv:tenants/')],
    monitor: readers(...monitor),
    auditor: readers(...monitor, 'cluster:audit'),
    reader: readers(...monitor, 'cluster:audit', 'kv:tenants/'),
  });
  const address = guarded.cluster.address(1);
  const app = clientOf([address], { name: 'billing', token: tokenOf('app') });
  const costsOf = async (user: string) =>
    JSON.stringify(await rowsAt(address, 'depth=4&windowMs=300000', user));
  await until('a sample', async () => {
    await app.txn().do(puts('tenants/acme/')).commit();
    return (await costsOf('reader')).includes('txn tenants/acme/');
  });
  expect(await costsOf('auditor')).toMatch(/billing.*"txn tenants\/"/);
  expect(await costsOf('monitor')).not.toMatch(/billing|tenants|"app"/);
  const usageOf = async (user: string, search = '') =>
    (await fetch(`http://${address}/usage${search}`, { headers: headersOf(user) })).text();
  expect(await usageOf('monitor')).not.toContain('tenants');
  expect(await usageOf('auditor')).toContain('"tenants/"');
  expect(await usageOf('auditor', '?prefix=tenants/')).toContain('DENIED');
  expect(await usageOf('reader', '?prefix=tenants/')).toContain('"tenants/acme/"');
});

test('the HTTP, etcd and Consul servers show their own callers', async () => {
  const fixture = await ConsulFixture.start();
  onTestFinished(() => fixture.close());
  const { cluster, client } = fixture;
  await using api = await startApi(cluster.address(1));
  const etcd = (await EtcdFixture.start({ client, connect: () => clientOf(cluster.endpoints) })).server.url;
  const consul = (await fixture.agent()).server.url;
  const requests = {
    api: [`${api.server.url}/v1/keys/a`, {}],
    etcd: [`${etcd}/v3/kv/range`, { method: 'POST', body: '{"key":"YQ=="}' }],
    consul: [`${consul}/v1/kv/a`, { method: 'PUT', body: 'x' }],
  } as const;
  for (const [name, [url, request]] of Object.entries(requests)) {
    const headers = { 'user-agent': `${name}-user/1.0`, 'x-forwarded-for': '127.0.0.1' };
    await (await fetch(url, { ...request, headers })).arrayBuffer();
  }
  const clients = (await rowsAt(cluster.address(1), 'windowMs=300000')).map(
    (row) => row.client?.split(' via ')[0],
  );
  expect(clients).toEqual(
    expect.arrayContaining(Object.keys(requests).map((name) => `${name}-user at 127.0.0.1`)),
  );
});

test.each([
  ['/srv/billing/dist/server.js', [], 'billing/server.js'],
  ['/secret/argument', ['--eval=connect()'], 'kvorum-client'],
  ['-', [], 'kvorum-client'],
])(
  'the client of a process with the argument %s and the flags %j is named %s',
  (argument, execArgv, name) => {
    expect(nameProgram({ argv: ['node', argument], execArgv })).toBe(name);
  },
);

test('a rate limit shows as refused requests, which do not count towards the rate', async () => {
  await using cluster = await InProcessCluster.start(1);
  await cluster.leader();
  await run(['quota', 'user', 'anonymous', '--requests=1/s'], { endpoints: cluster.endpoints });
  const client = clientOf(cluster.endpoints, { name: 'throttled' });
  for (let at = 0; at < 50; at++) client.kv.get('a').catch(() => undefined);
  const row = await until('a refusal', async () =>
    (await rowsAt(cluster.address(1))).find(({ throttledPerSecond }) => throttledPerSecond !== undefined),
  );
  expect(row.client).toBe('throttled');
});

test("a client's written bytes are counted, and those that it reads are not", async () => {
  await using cluster = await InProcessCluster.start(1);
  await cluster.leader();
  const writer = clientOf(cluster.endpoints, { name: 'writer' });
  await writer.kv.put('a', new Uint8Array(500_000));
  await clientOf(cluster.endpoints, { name: 'reader' }).kv.get('a');
  const { rows, windowMs } = await until('the written bytes', async () => {
    // The node collects a client's counts with a later response.
    await writer.kv.get('missing');
    const costs = (await (
      await fetch(`http://${cluster.address(1)}/costs?windowMs=300000`)
    ).json()) as NodeCosts;
    return (
      costs.rows.some(({ writtenBytesPerSecond = 0 }) => writtenBytesPerSecond * costs.windowMs > 1e8) &&
      costs
    );
  });
  const written = (name: string) => rows.find(({ client }) => client === name)?.writtenBytesPerSecond;
  expect(written('reader')).toBeUndefined();
  expect(Math.round((written('writer')! * windowMs) / 1e8)).toBe(5);
});
