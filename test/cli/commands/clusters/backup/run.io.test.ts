import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Permission } from '../../../../../src/core/machine/framework/requests.ts';
import { GuardedCluster } from '../../../../node/guarded-cluster.ts';
import { backupsIn } from '../../../../operations/backup/scheduler-fixture.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { run, start } from '../../../run-cli.ts';
import { setUpNode } from '../../../set-up-node.ts';

const part = (may: 'read' | 'write', name: string): Permission => ({
  machine: 'cluster',
  may,
  from: name,
  to: `${name}\0`,
});
/** The permissions that the manual gives to a process that takes backups. */
const OPERATOR: readonly Permission[] = [
  part('read', 'backup'),
  part('write', 'backup'),
  part('read', 'status'),
  { machine: 'kvorum-lock', may: 'write', from: 'kvorum/backup/', to: 'kvorum/backup0' },
];

test('the backup process needs few permissions, reports its backups, and stops on a signal', async () => {
  await using guarded = await GuardedCluster.start(1, { operator: OPERATOR });
  const endpoints = [guarded.cluster.address(1)];
  const directory = temporaryDirectory();
  const env = {
    KVORUM_TOKEN: 'kvt_token-of-operator',
    KVORUM_BACKUP_TO: directory,
    KVORUM_BACKUP_EVERY: '1h',
  };
  const options = { endpoints, env };
  const running = start(['backup', 'run', '--json', '--after', 'touch after-$KVORUM_BACKUP_FILE'], {
    ...options,
    cwd: directory,
  });
  await until('the plan', () => running.stdout().includes('"waits"'));
  expect(await run(['backup', 'run', '--once'], options)).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('good: kvorum-test-main-'),
  });
  expect(backupsIn(directory)).toHaveLength(1);

  const listed = await run(['backup', 'list', '--json'], options);
  expect(JSON.parse(listed.stdout)).toMatchObject({
    plans: [{ plan: 'main', schedule: 'every 1h at 03:00 UTC', lateMs: 7_200_000, lastGood: { good: true } }],
    runs: [{ place: directory, good: true }],
  });
  expect((await run(['status'], options)).stderr).toMatch(/^last good backup: \d+s ago\n$/m);
  running.process.kill('SIGTERM');
  expect(await running.ended).toMatchObject({ status: 0 });
  expect(await run(['backup', 'unplan'], options)).toMatchObject({ status: 0 });
  expect(await run(['backup', 'unplan'], options)).toMatchObject({ status: 1 });
});

test('continuous backup needs the same permissions, shows its range, and can be switched off', async () => {
  await using guarded = await GuardedCluster.start(1, { operator: OPERATOR });
  const node = guarded.cluster.nodes.get(1)!;
  const directory = temporaryDirectory();
  const env = { KVORUM_TOKEN: 'kvt_token-of-operator', KVORUM_BACKUP_TO: directory };
  const options = { endpoints: [node.address], env };
  const running = start(['backup', 'run', '--continuous'], options);
  await until('a recoverable range', () => node.status().counts['recoverableToMs']);
  await (await guarded.session('root')).put('last', 'write');
  const { revision } = node.status();
  const [status, list] = await Promise.all([run(['status'], options), run(['backup', 'list'], options)]);
  expect(status.stderr).toMatch(
    /^point-in-time restore: \S+Z to \S+Z \(revisions \d+ to \d+\), (unverified|verified up to revision \d+)$/m,
  );
  expect(list.stderr).toContain(`plan main: the log at ${directory} restores `);
  await until('the write', () => (node.status().counts['recoverableToRevision'] ?? 0) >= revision);
  running.process.kill('SIGTERM');
  expect(await running.ended).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('shipping the log'),
  });
  const drill = await run(['backup', 'drill', '--latest', '--check', '--json'], options);
  expect(JSON.parse(drill.stdout)).toMatchObject({ keys: 1 });

  const plain = start(['backup', 'run'], { ...options, env: { ...env, KVORUM_BACKUP_CONTINUOUS: 'false' } });
  await until('the end of continuous backup', () => plain.stderr().includes('is now off'));
  expect(node.status().counts).not.toHaveProperty('backupLogAgeMs');
});

test('invalid flags are rejected, and change nothing', async () => {
  const directory = temporaryDirectory();
  mkdirSync(join(directory, 'there'));
  const refused: readonly (readonly [args: readonly string[], message: string])[] = [
    [[], 'give a destination for the backups'],
    [['--to', 'there', '--pipe', 'cat'], 'not both'],
    [['--to', 'missing'], 'there is no directory'],
    [['--to', 'there', '--every', '36h'], 'a whole number of days'],
    [['--to', 'there', '--every', '5s'], 'from 1m to 3650d'],
    [['--to', 'there', '--at', '24:00'], 'such as 03:00'],
    [['--to', 'there', '--at', 'sun 03:00'], '--every 1w'],
    [['--to', 'there', '--every', '4w', '--at', 'monthly 03:00'], 'such as 03:00'],
    [['--to', 'there', '--time-zone', 'Mars'], 'Europe/Berlin'],
    [['--pipe', 'cat', '--keep-daily', '3'], 'must delete old backups'],
    [['--pipe', 'cat', '--continuous', '--keep-log', '3d'], 'must delete old backups'],
    [['--pipe', 'gzip | cat'], "sh -c '"],
    [['--to', 'there', '--plan', 'a b'], 'letters, digits'],
  ];
  await Promise.all(
    refused.map(async ([args, message]) => {
      const ended = await run(['backup', 'run', ...args], { endpoints: ['127.0.0.1:1'], cwd: directory });
      expect(ended).toMatchObject({ status: 2, stdout: '', stderr: expect.stringContaining(message) });
    }),
  );
  expect(existsSync(join(directory, 'missing'))).toBe(false);
  expect(backupsIn(join(directory, 'there'))).toEqual([]);
});

test('a second backup by hand keeps the first, and pruning names what it deletes', async () => {
  const { cluster } = await setUpNode();
  const directory = temporaryDirectory();
  const backup = async (...words: string[]): Promise<string> =>
    (await run(['backup', ...words, '--to', directory], { endpoints: cluster.endpoints })).stderr;
  for (let count = 0; count < 3; count++) expect(await backup('run', '--once')).not.toContain('pruned');
  const [first, second, third] = backupsIn(directory);
  expect(await backup('prune', '--keep-last=2', '--yes')).toContain(`pruned: ${first}\n`);
  expect(await backup('run', '--once', '--keep-last=1')).toContain(`pruned: ${third}\npruned: ${second}\n`);
  expect(backupsIn(directory)).toHaveLength(1);
});
