import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { clientOf } from '../../../client/fixture.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import { run, runAsProcess } from '../../run-cli.ts';
import { accounts, writeMigrationFile } from './migration-file.ts';

test('migrate checks, names refused documents, and retries only those', async () => {
  await using cluster = await InProcessCluster.start(1);
  const endpoints = [cluster.address(1)];
  const kvorum = (...words: string[]) => run(words, { endpoints, env: { KVORUM_TIMEOUT: '30s' } });
  const collection = clientOf(endpoints).collection(accounts);
  const amounts = async () => (await collection.query('id')).documents.map(({ cents }) => cents);
  await collection.insertMany([1, -2, 3].map((cents, id) => ({ id, cents })));
  const file = writeMigrationFile();

  const checked = await kvorum('migrate', file, '--dry-run', '--json');
  expect(JSON.parse(checked.stdout)).toMatchObject({
    dryRun: true,
    migrations: [{ changed: 2, refusals: [{ key: 1 }] }],
  });
  expect(JSON.parse(checked.stderr)).toMatchObject({
    error: { code: 'MIGRATION_FAILED', outcome: 'not-applied' },
  });
  expect(await amounts()).toEqual([1, -2, 3]);

  expect(await kvorum('migrate', file)).toMatchObject({
    status: 6,
    stdout: expect.stringMatching(/001-cents +accounts +failed +2 +1\n\nREFUSED KEY +REASON\n1 +.*cents/),
  });
  await collection.update(1, { cents: 2 });
  expect((await kvorum('migrate', file, '--dry-run')).stdout).toMatch(
    /accounts 1\n +before .*"cents":2\b.*\n +after .*"cents":200/,
  );
  expect(await kvorum('migrate', file)).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/applied +3 +0/),
  });
  expect(await amounts()).toEqual([100, 200, 300]);
  expect((await kvorum('collection', 'show', 'accounts')).stdout).toMatch(
    /ENTRIES +STATE\nbyCents .* 3 +ready/,
  );

  writeFileSync(`${file}.mts`, 'export enum Unit { Cent }');
  expect((await runAsProcess(['migrate', `${file}.mts`], { endpoints })).stderr).toContain('--import tsx');

  writeFileSync(file, 'export const migrations = [];');
  expect(await kvorum('migrate', file)).toMatchObject({
    status: 2,
    stderr: expect.stringContaining('default export'),
  });
});
