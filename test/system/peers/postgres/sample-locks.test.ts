/** How the samples of both PostgreSQL guides, as the pages have them, wait for their lock and hold it. */

import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startNode } from '../../../cli/run-cli.ts';
import { GuardedCluster, tokenOf } from '../../../node/guarded-cluster.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { codeBlocks, ROOT } from '../../manual/pages.ts';
import { createProject } from '../../manual/project.ts';
import { PostgresServer } from './postgres-server.ts';

const BLOCKS = ['reports', 'shop'].flatMap((page) => codeBlocks(`src/docs/guides/${page}-in-postgresql.md`));
const BACKENDS = "FROM pg_stat_activity WHERE application_name = 'sample'";
/** The settings of the session that inserts a row, as its socket has them. */
const KEEPALIVE = ['keepalives_idle', 'keepalives_interval', 'keepalives_count', 'user_timeout']
  .map((name) => `current_setting('tcp_${name}')`)
  .join(" || ' ' || ");

function createSamples(): string {
  const project = temporaryDirectory();
  createProject(project);
  symlinkSync(join(ROOT, 'node_modules/pg'), join(project, 'node_modules/pg'));
  for (const line of ['// copy.mjs', '// sync.mjs', '// reports.mjs', '-- schema.sql'])
    writeFileSync(join(project, line.slice(3)), BLOCKS.find(({ text }) => text.startsWith(line))!.text);
  return project;
}

test.each([
  {
    args: ['copy.mjs', 'payments'],
    lock: 'kvorum-copy',
    table: 'kvorum_checkpoint',
    columns: 'names text[], revision bigint, cluster_id text',
  },
  { args: ['sync.mjs'], lock: 'kvorum-reports', table: 'sync_cursor', columns: 'cursor text' },
])(
  '$args.0 waits for the lock in the client on one connection, and then lets the server probe its host',
  async ({ args, lock, table, columns }) => {
    await using postgres = await PostgresServer.start();
    await using guarded = await GuardedCluster.start(1, {});
    const holder = await postgres.connect();
    await holder.query(`CREATE TABLE ${table} (${columns}, keepalive text DEFAULT ${KEEPALIVE})`);
    await holder.query('SELECT pg_advisory_lock(hashtext($1))', [lock]);
    const sample = startNode(args, {
      cwd: createSamples(),
      endpoints: [guarded.cluster.address(1)],
      env: { ...postgres.env, PGAPPNAME: 'sample', KVORUM_TOKEN: tokenOf('root'), KVORUM_TIMEOUT: '1m' },
    });
    const [backends, queryTimes] = [new Set<string>(), new Set<string>()];
    await until('several attempts', async () => {
      expect(await postgres.rows('SELECT pid FROM pg_locks WHERE NOT granted')).toEqual([]);
      for (const pid of await postgres.rows(`SELECT pid ${BACKENDS}`)) backends.add(pid);
      const times = await postgres.rows(
        `SELECT query_start::text ${BACKENDS} AND query ~ 'advisory|ROLLBACK'`,
      );
      for (const time of times) queryTimes.add(time);
      return queryTimes.size >= 3;
    });
    expect(await postgres.rows(`SELECT 1 FROM ${table}`)).toEqual([]);
    await holder.end();
    const keepalive = await until('the takeover', async () =>
      (await postgres.rows(`SELECT keepalive FROM ${table}`)).at(0),
    );
    expect(keepalive).toBe('30 10 3 60000');
    expect(await postgres.rows(`SELECT pid ${BACKENDS}`)).toEqual([...backends]);
    sample.process.kill('SIGKILL');
    await sample.ended;
  },
);

test.each([
  [[`${'a'.repeat(63)}-invoices`, `${'a'.repeat(63)}-payments`]],
  [['a'.repeat(63), 'a'.repeat(64), 'b']],
  [['kvorum_checkpoint']],
])('copy.mjs refuses collections that would share a table: %j', async (names) => {
  await using postgres = await PostgresServer.start();
  await using guarded = await GuardedCluster.start(1, {});
  const sample = startNode(['copy.mjs', ...names], {
    cwd: createSamples(),
    endpoints: [guarded.cluster.address(1)],
    env: { ...postgres.env, KVORUM_TOKEN: tokenOf('root') },
  });
  const tables = (): Promise<readonly string[]> =>
    postgres.rows("SELECT tablename FROM pg_tables WHERE schemaname = 'public'");
  await until(
    'an exit or a table',
    async () => sample.process.exitCode !== null || (await tables()).length > 0,
  );
  expect(await tables()).toEqual([]);
  expect(await sample.ended).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('would share the table'),
  });
});
