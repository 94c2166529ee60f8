/** Runs the sample of the guide "Reports in PostgreSQL", as the page has it, against a real PostgreSQL. */

import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../../src/client/client.ts';
import { run, start, startNode } from '../../../cli/run-cli.ts';
import { GuardedCluster, tokenOf } from '../../../node/guarded-cluster.ts';
import { store } from '../../../sql/documents.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { codeBlocks, ROOT } from '../../manual/pages.ts';
import { createProject } from '../../manual/project.ts';
import { PostgresServer } from './postgres-server.ts';

const BLOCKS = codeBlocks('src/docs/guides/reports-in-postgresql.md');
const block = (beginning: string): string => BLOCKS.find(({ text }) => text.startsWith(beginning))!.text;
const NAMES = ['bookings', 'payments'];
const WAITING = "SELECT 1 FROM pg_locks WHERE NOT granted AND relation = 'payments'::regclass";
const KEYS = "SELECT 'b', key FROM bookings UNION ALL SELECT 'p', key FROM payments ORDER BY 1, 2";

test('the sample copies whole transactions, outlasts a slow start, a quiet period and kills, and reloads after a restore', async () => {
  await using postgres = await PostgresServer.start();
  const reports = NAMES.map(
    (from) => ({ machine: 'kvorum-collection', may: 'read', from, to: `${from}\0` }) as const,
  );
  await using guarded = await GuardedCluster.start(1, { reports });
  const [cwd, endpoint] = [temporaryDirectory(), guarded.cluster.address(1)];
  createProject(cwd);
  symlinkSync(join(ROOT, 'node_modules/pg'), join(cwd, 'node_modules/pg'));
  writeFileSync(join(cwd, 'copy.mjs'), block('// copy.mjs'));
  const as = (user: string) => ({
    cwd,
    endpoints: [endpoint],
    env: { ...postgres.env, KVORUM_TOKEN: tokenOf(user), KVORUM_TIMEOUT: '1m' },
  });
  const startSample = () => startNode(['copy.mjs', ...NAMES], as('reports'));
  const untilKeys = (keys: string): Promise<void> =>
    expect
      .poll(async () => (await postgres.rows(KEYS).catch(() => [])).join(), {
        timeout: 60_000,
        interval: 100,
      })
      .toBe(keys);
  await using client = connect([endpoint], { token: tokenOf('root'), timeoutMs: 60_000 });
  const awkward = { 'a\0': '\0\ud83d', big: 2n ** 70n, bytes: Uint8Array.of(1), tags: new Set(['x']) };
  await store(client, 'bookings', [{ id: 1, awkward }]);
  await store(client, 'payments', [{ id: 1, amount: 5, paidAt: new Date('2026-01-15') }]);
  const [bookings, payments] = [
    await client.collections.open('bookings'),
    await client.collections.open('payments'),
  ];
  const book = (id: number) =>
    client
      .txn()
      .do(bookings.op.insert({ id }), payments.op.insert({ id, amount: 7, paidAt: new Date('2026-01-16') }))
      .commit();
  const expireHistory = async (): Promise<number> => {
    const { revision } = await client.kv.put('other', '');
    await client.kv.put('other', '');
    await client.past.compact(revision);
    return revision;
  };
  const blocker = await postgres.connect();
  await blocker.query('CREATE TABLE payments (key jsonb PRIMARY KEY, doc jsonb NOT NULL)');
  await blocker.query('BEGIN; LOCK TABLE payments IN SHARE MODE');
  const others = Array.from({ length: 450 }, (_, at) => ({ id: 100 + at }));
  await bookings.insertMany(others);
  const first = startSample();
  await until('the first batch to wait', async () => (await postgres.rows(WAITING)).length > 0);
  await Promise.all(others.map(({ id }) => bookings.delete(id)));
  await expireHistory();
  await blocker.query('COMMIT');
  await untilKeys('b 1,p 1');
  const advanced = `SELECT 1 FROM kvorum_checkpoint WHERE revision >= ${await expireHistory()}`;
  await until('the checkpoint to advance', async () => (await postgres.rows(advanced)).length > 0);
  expect(first.stdout()).toBe('loaded 452 documents\n');

  await blocker.query('BEGIN; LOCK TABLE payments IN SHARE MODE');
  await book(2);
  await until('the sample to be within a transaction', async () => (await postgres.rows(WAITING)).length > 0);
  first.process.kill('SIGKILL');
  await first.ended;
  expect((await postgres.rows(KEYS)).join()).toBe('b 1,p 1');
  await blocker.end();
  const samples = [startSample(), startSample()];
  await untilKeys('b 1,b 2,p 1,p 2');
  expect(await postgres.rows(block('SELECT'))).toEqual(['2026-01 12']);

  await postgres.kill();
  await bookings.delete(1);
  await client.collections.drop('payments');
  await postgres.restart();
  await untilKeys('b 2');
  expect(samples.map((sample) => sample.stdout())).toEqual(['', '']);

  expect(await run(['backup', 'save', 'early.backup'], as('root'))).toMatchObject({ status: 0 });
  await bookings.insert({ id: 3 });
  await untilKeys('b 2,b 3');
  // Reverted disks leave the checkpoint ahead of the store.
  await postgres.rows('UPDATE kvorum_checkpoint SET revision = revision + 1000');
  await postgres.rows('DELETE FROM bookings');
  await postgres.kill();
  await postgres.restart();
  await untilKeys('b 2,b 3');
  await guarded.cluster.stop(1);
  expect(await run(['backup', 'restore', 'early.backup', 'restored'], as('root'))).toMatchObject({
    status: 0,
  });
  const node = start(['node', '--dir', 'restored', '--address', endpoint], { cwd });
  await untilKeys('b 2');
  expect(await postgres.rows('SELECT doc::text FROM bookings')).toEqual(['{"id": 2}']);
  node.process.kill('SIGKILL');
  await node.ended;
});
