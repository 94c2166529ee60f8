import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { restoreExactly } from '../../../../../cli/commands/clusters/backup/restore-exactly.ts';
import { context } from '../../../../../cli/context.ts';
import { type Backup, readBackup } from '../../../../../src/node/backup/backup-file.ts';
import { openCluster } from '../../../../operations/backup/scheduler-fixture.ts';
import { storedBackup } from '../../../../support/stored-backup.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { runAtTerminal, TERMINAL } from '../../../at-terminal.ts';
import { type Ended, PROGRAM, run, startNode } from '../../../run-cli.ts';

test('restore --exact lists its changes, needs a confirmation, and rolls the prefix back', async () => {
  const { cluster, client } = await openCluster(1);
  const { kv } = client;
  const options = { endpoints: [cluster.address(1)], cwd: temporaryDirectory() };
  const kvorum = (line: string): Promise<Ended> => run(line.split(' '), options);
  const contents = async (): Promise<readonly string[]> =>
    (await kv.range({ prefix: '' })).entries.map((entry) => `${entry.key}=${entry.text()}`);
  for (const key of ['u/changed', 'u/deleted', 'u/same', 'v']) await kv.put(key, 'old');
  await kv.put('u/held', 'old', { lease: await client.leases.grant({ ttlMs: 3_600_000 }) });
  expect(await kvorum('backup save b')).toMatchObject({ status: 0 });
  await kv.delete('u/deleted');
  for (const key of ['u/changed', 'u/later', 'v']) await kv.put(key, 'new');
  const before = await contents();

  const restore = 'backup restore b --prefix u/ --exact';
  const [listed, unconfirmed, declined, whole] = await Promise.all([
    kvorum(`${restore} --dry-run --json`),
    kvorum(restore),
    runAtTerminal(restore.split(' '), 'n\n', options),
    kvorum('backup restore b new --exact'),
  ]);
  const counts = { added: 1, changed: 1, removed: 1, unchanged: 1, leased: 1 };
  expect(
    listed.stdout
      .trim()
      .split('\n')
      .map((line): unknown => JSON.parse(line)),
  ).toEqual([
    { action: 'change', key: 'u/changed' },
    { action: 'add', key: 'u/deleted' },
    { action: 'remove', key: 'u/later' },
    { dryRun: true, ...counts },
  ]);
  expect(unconfirmed).toMatchObject({
    status: 2,
    stderr: expect.stringMatching(/ {2}remove {2}u\/later\nKeys to add: 1, .*\n.*NOT_CONFIRMED.*\n.*--yes/),
  });
  expect(declined).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/remove +u\/later[^]*Continue\?/),
  });
  expect(whole).toMatchObject({ status: 2, stderr: expect.stringContaining('--exact needs --prefix') });
  expect(await contents()).toEqual(before);

  const done = await kvorum(`${restore} --yes --json`);
  expect([done.status, JSON.parse(done.stdout)]).toEqual([0, { ...counts, conflicts: 0 }]);
  expect(await contents()).toEqual(['u/changed=old', 'u/deleted=old', 'u/held=old', 'u/same=old', 'v=new']);
  expect(await kvorum(restore)).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('nothing to do'),
  });
});

test('restore --exact fails with a conflict that names the keys which others wrote meanwhile', async () => {
  const { cluster, client } = await openCluster(1);
  const file = join(temporaryDirectory(), 'b');
  expect(await run(['backup', 'save', file], { endpoints: [cluster.address(1)] })).toMatchObject({
    status: 0,
  });
  await client.kv.put('u/later', 'new');
  const open = async (): Promise<Backup> => {
    await client.kv.put('u/busy', 'new');
    return readBackup(storedBackup(file));
  };
  const backup = { header: (await open()).header, timeMs: 0, open };
  const call = { timeoutMs: 60_000, signal: new AbortController().signal };
  context().isQuiet = true;
  onTestFinished(() => void (context().isQuiet = false));
  await expect(restoreExactly(backup, 'u/', { yes: true }, { client, call })).rejects.toMatchObject({
    code: 'RESTORE_CONFLICT',
    status: 6,
    message: expect.stringMatching(/: u\/busy$/),
  });
  expect((await client.kv.range({ prefix: 'u/' })).entries).toMatchObject([{ key: 'u/busy' }]);
});

test.for(['--exact', '--overwrite'])(
  'restore %s refuses a backup that was replaced after its check',
  async (flag) => {
    const { cluster, client } = await openCluster(1);
    const options = { endpoints: [cluster.address(1)], cwd: temporaryDirectory() };
    const save = async (value: string): Promise<void> => {
      await client.kv.put('u/a', value);
      expect(await run(['backup', 'save', 'b'], options)).toMatchObject({ status: 0 });
      await client.kv.put('u/a', 'current');
    };
    await save('checked');
    const words = ['backup', 'restore', 'b', '--prefix', 'u/', flag];
    const restore = startNode(['--import', TERMINAL, PROGRAM, ...words], {
      ...options,
      keepsInputOpen: true,
    });
    await until('the prompt', () => restore.stderr().includes('[y/N]'));
    await save('unchecked');
    restore.process.stdin.end('y\n');
    expect(await restore.ended).toMatchObject({ status: 6, stderr: expect.stringContaining('was replaced') });
    expect((await client.kv.get('u/a'))?.text()).toBe('current');
  },
);
