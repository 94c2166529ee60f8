import { expect, test } from 'vitest';
import { formatLeaseId } from '../../../../src/client/lease/lease-id.ts';
import { toLeaseId } from '../../../../src/client/lease/lease-id.ts';
import { setUp } from '../../../client/fixture.ts';
import type { ScriptedCluster } from '../../../client/scripted-cluster.ts';
import { until } from '../../../support/until.ts';
import { run, start } from '../../run-cli.ts';

/** Returns the number of renewals that the nodes have received for a lease. */
function renewals(cluster: ScriptedCluster, id: bigint): number {
  return cluster.seen.filter(({ frame }) => {
    if (frame.kind !== 'command') return false;
    const { kind, ids } = frame.body as { readonly kind: string; readonly ids: readonly string[] };
    return kind === 'keep-alive' && ids.includes(toLeaseId(id));
  }).length;
}

test('put and touch set the TTL of a key, and get shows it', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const leftMs = async (): Promise<unknown> =>
    JSON.parse((await run(['get', 'a', '--json'], { endpoints })).stdout).leftMs;
  expect(await run(['put', 'a', '1', '--ttl', '30s'], { endpoints })).toMatchObject({ status: 0 });
  expect(await leftMs()).toBe(30_000);
  cluster.timeMs = 10_000;
  expect(await run(['put', 'a', '2', '--keep-ttl'], { endpoints })).toMatchObject({ status: 0 });
  expect(await leftMs()).toBe(20_000);
  expect(await run(['touch', 'a', '--ttl', '1m'], { endpoints })).toMatchObject({ status: 0, stdout: '' });
  expect(await leftMs()).toBe(60_000);
  expect(await run(['touch', 'b', '--ttl', '1m'], { endpoints })).toMatchObject({ status: 1 });
  const both = await run(['put', 'a', '3', '--ttl', '1m', '--keep-ttl'], { endpoints });
  expect(both).toMatchObject({ status: 2, stderr: expect.stringContaining('only one of') });
  expect((await client.kv.get('a'))?.text()).toBe('2');
});

test('a lease is granted, shown, listed and revoked', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const { stdout } = await run(['lease', 'grant', '90'], { endpoints });
  expect(stdout).toMatch(/^[\da-f]{16}\n$/);
  const id = stdout.trim();
  expect(await run(['put', 'a', '1', '--lease', `0x${id}`], { endpoints })).toMatchObject({ status: 0 });
  expect((await client.kv.get('a'))?.lease).toBe(BigInt(`0x${id}`));
  expect((await run(['lease', 'show', id], { endpoints })).stdout).toBe('1m30s of 1m30s left\na\n');
  expect(JSON.parse((await run(['lease', 'list', '--json'], { endpoints })).stdout)).toMatchObject({
    leases: [{ id, ttlMs: 90_000, keys: 1 }],
  });
  expect((await run(['lease', 'revoke', id], { endpoints })).stdout).toBe('deleted 1 key\n');
  for (const verb of ['show', 'revoke', 'keep-alive'])
    expect(await run(['lease', verb, id], { endpoints })).toMatchObject({ status: 1 });
  expect(await run(['put', 'a', '1', '--lease', id], { endpoints })).toMatchObject({ status: 1 });
});

test('`lease revoke` names the locks that it releases', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  await client.locks.mutex('nightly').lock();
  const id = formatLeaseId((await client.leases.list())[0]!.id);
  const dryRun = await run(['lease', 'revoke', id, '--dry-run'], { endpoints });
  expect(dryRun.stdout + dryRun.stderr).toContain('lock nightly');
  expect(await run(['lease', 'revoke', id], { endpoints })).toMatchObject({
    stdout: 'deleted 0 keys\n',
    stderr: 'released the lock nightly\n',
  });
});

test('lease ids are hexadecimal, and an id that is in use is rejected', async () => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  const grant = (id: string): Promise<unknown> => run(['lease', 'grant', '5m', '--id', id], { endpoints });
  expect(await grant('0xFF')).toMatchObject({ status: 0, stdout: '00000000000000ff\n' });
  expect(await grant('ff')).toMatchObject({ status: 6, stderr: expect.stringContaining('LEASE_EXISTS') });
  expect(await grant('ffffffffffffffff')).toMatchObject({ stdout: 'ffffffffffffffff\n' });
  for (const id of ['0', 'xyz', '11112222333344445']) expect(await grant(id)).toMatchObject({ status: 2 });
});

test('keep-alive renews a lease until Ctrl-C, or until it is revoked', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  // The TTL is also the timeout of each renewal, so it must outlast a stall of the host.
  for (const id of ['7', '8']) await run(['lease', 'grant', '4s', '--id', id], { endpoints });
  expect(await run(['lease', 'keep-alive', '7', '--once'], { endpoints })).toMatchObject({ status: 0 });
  expect(renewals(cluster, 7n)).toBe(1);
  const stopped = start(['lease', 'keep-alive', '7'], { endpoints });
  const lost = start(['lease', 'keep-alive', '8'], { endpoints });
  await until('a renewal', () => lost.stderr().includes('until Ctrl-C'));
  await client.leases.revoke(8n);
  expect(await lost.ended).toMatchObject({ status: 1, stderr: expect.stringContaining('NOT_FOUND') });
  await until('renewals', () => renewals(cluster, 7n) >= 4);
  stopped.process.kill('SIGINT');
  expect((await stopped.ended).status).toBe(130);
});

test('keep-alive sleeps between renewals of a lease with a TTL of months', async () => {
  const { cluster, client } = await setUp(1);
  const { endpoints } = cluster;
  const { id } = await client.leases.grant({ ttlMs: 400 * 86_400_000 });
  const renewer = start(['lease', 'keep-alive', id.toString(16)], { endpoints });
  await until('the first renewal', () => renewer.stderr().includes('until Ctrl-C'));
  await run(['lease', 'list'], { endpoints });
  renewer.process.kill('SIGINT');
  // Node warns of a delay that does not fit into 31 bits, and fires the timer immediately.
  expect(await renewer.ended).toMatchObject({ status: 130, stderr: expect.not.stringContaining('Overflow') });
  expect(renewals(cluster, id)).toBe(1);
});

test('`kvorum add` changes a number only within the given limits', async () => {
  const { cluster } = await setUp(1);
  const { endpoints } = cluster;
  expect(await run(['add', 'n'], { endpoints })).toMatchObject({ status: 0, stdout: '1\n' });
  expect(await run(['incr', 'n', '--by', '-3'], { endpoints })).toMatchObject({ status: 0, stdout: '-2\n' });
  expect(await run(['add', 'n', '--by=-1', '--min', '-2'], { endpoints })).toMatchObject({
    status: 1,
    stdout: '',
  });
  expect(await run(['add', 'n', '--json'], { endpoints })).toMatchObject({
    stdout: '{"key":"n","value":-1}\n',
  });
  expect(await run(['add', 'n', '--by', '1.5'], { endpoints })).toMatchObject({ status: 2 });
  for (const sum of ['1\n', '2\n'])
    expect(await run(['add', 'calls', '--ttl', '1m'], { endpoints })).toMatchObject({ stdout: sum });
  cluster.timeMs += 60_000;
  expect(await run(['add', 'calls', '--ttl', '1m'], { endpoints })).toMatchObject({ stdout: '1\n' });
});
