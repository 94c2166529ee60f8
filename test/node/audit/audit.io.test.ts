import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { AuditEntry } from '../../../src/node/audit/audit-line.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { InProcessCluster, TestSession } from '../in-process-cluster.ts';

const value = new Uint8Array([1]);
const put = (key: string): object => ({ kind: 'put', key, value });

/** Starts a single-node cluster with an audit log, in a directory on the disk. */
async function startAudited(
  directory: string,
  limits: object = {},
): Promise<[InProcessCluster, TestSession]> {
  const cluster = await InProcessCluster.create(1, limits);
  await cluster.startNode(1, { directory });
  await cluster.leader();
  const session = await TestSession.open(await cluster.client(1));
  expect(await session.run('kvorum-auth', { kind: 'set-mode', mode: 'observe' })).toEqual({ kind: 'done' });
  return [cluster, session];
}

async function read(cluster: InProcessCluster, filter = ''): Promise<readonly AuditEntry[]> {
  const response = await fetch(`http://${cluster.address(1)}/audit?${filter}`);
  const lines = (await response.text()).split('\n').filter((line) => line !== '');
  return lines.map((line) => JSON.parse(line) as AuditEntry);
}

const keysOf = (entries: readonly AuditEntry[]): readonly string[] =>
  entries.flatMap(({ changes }) => changes.map(({ key }) => key));

test('a node records who made each change, what it was, when and from which address', async () => {
  const [cluster, session] = await startAudited(temporaryDirectory());
  await using _ = cluster;
  await session.run('kv', put(Buffer.from('orders/ü').toString('latin1')));
  await session.run('kv', { kind: 'delete', key: 'nothing there' });
  await session.run('kv', { kind: 'delete-prefix', prefix: 'orders/' });
  const [mode, first, second, ...others] = await read(cluster);
  expect(others).toEqual([]);
  expect(mode?.changes).toEqual([{ machine: 'kvorum-auth', kind: 'mode', key: 'observe' }]);
  expect(first).toEqual({
    time: expect.stringMatching(/^20\d\d-\d\d-\d\dT.*Z$/),
    user: 'anonymous',
    address: '127.0.0.1',
    command: 'kv put',
    changes: [{ machine: 'kv', kind: 'put', key: 'orders/ü' }],
    revision: expect.any(Number),
    index: expect.any(Number),
  });
  expect(second).toMatchObject({ command: 'kv delete-prefix', changes: [{ kind: 'delete' }] });
});

test('changes can be filtered by user, state machine, key and time', async () => {
  const [cluster, session] = await startAudited(temporaryDirectory());
  await using _ = cluster;
  for (const key of ['a', 'ab', 'b']) await session.run('kv', put(key));
  expect(keysOf(await read(cluster, 'key=a'))).toEqual(['a']);
  expect(keysOf(await read(cluster, 'prefix=a&user=anonymous'))).toEqual(['a', 'ab']);
  expect(keysOf(await read(cluster, 'machine=kv&address=127.0.0.1'))).toEqual(['a', 'ab', 'b']);
  expect(await read(cluster, 'user=ann')).toEqual([]);
  expect(await read(cluster, `sinceMs=${Date.now() + 60_000}`)).toEqual([]);
  const [, , second] = await read(cluster);
  expect(keysOf(await read(cluster, `fromRevision=${second?.revision}`))).toEqual(['ab', 'b']);
  const wrong = await fetch(`http://${cluster.address(1)}/audit?usr=ann`);
  expect([wrong.status, await wrong.text()]).toEqual([400, expect.stringContaining('there is no filter')]);
});

test('a restarted node records each change only once', async () => {
  const directory = temporaryDirectory();
  const [cluster, session] = await startAudited(directory);
  await using _ = cluster;
  await session.run('kv', put('before'));
  await cluster.stop(1);
  await cluster.startNode(1, { directory });
  await cluster.leader();
  const later = await TestSession.open(await cluster.client(1));
  await later.run('kv', put('after'));
  expect(keysOf(await read(cluster, 'machine=kv'))).toEqual(['before', 'after']);
});

test('full files are compressed, and the oldest are deleted', async () => {
  const directory = temporaryDirectory();
  const [cluster, session] = await startAudited(directory, { auditFileBytes: 1_000, auditBytesMax: 3_000 });
  await using _ = cluster;
  const keys = Array.from({ length: 200 }, (__, n) => `key ${n}`);
  for (const [at, key] of keys.entries()) {
    await session.run('kv', put(key));
    // Reading flushes the audit log, so that a file fills up before the last key.
    if (at % 5 === 0) await read(cluster, 'user=x');
  }
  await until('few files', () => readdirSync(join(directory, 'audit')).length < 20);
  const retained = keysOf(await read(cluster, 'machine=kv'));
  expect(retained.length).toBeGreaterThan(10);
  expect(retained).toEqual(keys.slice(-retained.length));
  expect(readdirSync(join(directory, 'audit')).some((name) => name.endsWith('.gz'))).toBe(true);
});

test('a cluster without RBAC records no changes', async () => {
  const directory = temporaryDirectory();
  await using cluster = await InProcessCluster.create(1);
  await cluster.startNode(1, { directory });
  await cluster.leader();
  const session = await TestSession.open(await cluster.client(1));
  await session.run('kv', put('a'));
  expect(await read(cluster)).toEqual([]);
  expect(readdirSync(directory)).toEqual([]);
});
