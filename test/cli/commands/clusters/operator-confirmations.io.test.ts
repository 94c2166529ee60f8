/** Operator commands ask for confirmation before something is lost, if a user is at the terminal. */

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { BackupsClient } from '../../../../src/operations/backup/backups-client.ts';
import { clientOf } from '../../../client/fixture.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { runAtTerminal } from '../../at-terminal.ts';
import { run, start } from '../../run-cli.ts';
import type { Ended } from '../../run-cli.ts';

test('backups, silences and recoveries replace nothing without confirmation', async () => {
  const cwd = temporaryDirectory();
  const [port = 0] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const node = start([
    'node',
    '--id',
    '1',
    '--members',
    `1=${address}`,
    '--cluster-id',
    'c',
    '--dir',
    join(cwd, 'n1'),
  ]);
  const options = { cwd, endpoints: [address], env: { KVORUM_TIMEOUT: '60s' } };
  const kvorum = (line: string): Promise<Ended> => run(line.split(' '), options);
  const runWithInput = (line: string, typed: string): Promise<Ended> =>
    runAtTerminal(line.split(' '), typed, options);
  const client = clientOf([address], { timeoutMs: 60_000 });

  await client.kv.put('user/1', 'old');
  writeFileSync(join(cwd, 'notes.txt'), 'mine');
  const schedule = { plan: 'main', everyMs: 86_400_000, lateMs: 172_800_000, schedule: 'every 1d' };
  const backups = new BackupsClient(client);
  await backups.plan(schedule);
  const [refused, silenceNone, silenceAll, silenceNode, unplanNone] = await Promise.all([
    kvorum('backup save notes.txt'),
    runWithInput('alert silence all', 'n\n'),
    runWithInput('alert silence all', 'y\n'),
    kvorum(`alert silence node-down ${address} --json`),
    runWithInput('backup unplan', 'n\n'),
  ]);
  expect(unplanNone).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('the alarm for overdue backups: every 1d'),
  });
  expect((await backups.list()).plans).toHaveLength(1);
  expect(refused).toMatchObject({ status: 2, stderr: expect.stringContaining('--force') });
  expect(readFileSync(join(cwd, 'notes.txt'), 'utf8')).toBe('mine');
  expect([silenceNone.status, silenceAll.status]).toEqual([1, 0]);
  expect(JSON.parse(silenceNode.stdout)).toMatchObject({ name: 'node-down', subject: 'n1' });
  const [saved, unplanned] = await Promise.all([
    kvorum('backup save notes.txt --force'),
    runWithInput('backup unplan', 'y\n'),
  ]);
  expect([saved.status, unplanned.status]).toEqual([0, 0]);
  expect(unplanned.stderr).toContain('removed the backup plan main');
  expect(await kvorum('backup save notes.txt')).toMatchObject({ status: 0 });

  await client.kv.put('user/1', 'new');
  const restore = 'backup restore notes.txt --prefix user/ --overwrite';
  const [no, none, shown] = await Promise.all([
    runWithInput(restore, 'n\n'),
    runWithInput(restore, ''),
    kvorum(`${restore} --dry-run`),
  ]);
  expect([no.status, none.status, shown.status]).toEqual([1, 1, 0]);
  expect(shown.stdout).toContain('"user/": up to 1');
  expect((await client.kv.get('user/1'))?.text()).toBe('new');
  expect(await runWithInput(restore, 'y\n')).toMatchObject({ status: 0 });
  expect((await client.kv.get('user/1'))?.text()).toBe('old');

  node.process.kill('SIGTERM');
  await once(node.process, 'exit');
  const identity = (): string => readFileSync(join(cwd, 'n1', 'identity.json'), 'utf8');
  const before = identity();
  expect(await runWithInput('recover n1', 'n\n')).toMatchObject({ status: 2 });
  expect(await kvorum('recover n1 --dry-run')).toMatchObject({ status: 0 });
  expect(identity()).toBe(before);
  expect(await runWithInput('recover n1', 'y\n')).toMatchObject({ status: 0 });
  expect(identity()).not.toBe(before);
});
