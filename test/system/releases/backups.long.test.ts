/** Continuous backup across upgrades, with the backup process of each release. */

import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { type BackupList, BACKUPS } from '../../../src/core/machine/features/backup/backup-requests.ts';
import { getKv } from '../../../src/core/machine/store/keys/kv-records.ts';
import type * as kvorumLibrary from '../../../src/index.ts';
import { replayToPoint } from '../../../src/operations/backup/log/replay-to-point.ts';
import { readingOf } from '../../operations/backup/scheduler-fixture.ts';
import { PROTOCOL_13, PROTOCOL_14 } from '../../support/protocols.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { kvorum, launch } from '../processes/command.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { upgradeAllAtOnce } from './upgrade-steps.ts';

test('moments before and after the upgrade from 96b59f8d restore, and backups of 159d9b45 stay its own', async () => {
  const [older, previous] = [await builtCommit('159d9b45'), await builtCommit('96b59f8d')];
  await using cluster = await ProcessCluster.create(3);
  const [{ local, endpoints }, directory] = [cluster, temporaryDirectory()];
  const at = ['--endpoints', endpoints.join(',')];
  const reach = async (version: number): Promise<void> => {
    for (const id of local.ids)
      await cluster.statusWhere(id, 'switches', ({ clusterVersion }) => clusterVersion === version);
  };
  local.program = older.program;
  await local.start();
  await reach(PROTOCOL_13);
  const released = (await import(previous.library)) as typeof kvorumLibrary;
  await using oldClient = released.connect(endpoints, { timeoutMs: 60_000 });
  let client: Client = oldClient;
  const ranges = async () => {
    const { result } = await client.machine(BACKUPS).query({ kind: 'list' });
    return (result as BackupList).logRanges ?? [];
  };
  const moments: { readonly revision: number; readonly value: string }[] = [];
  const write = async (value: string): Promise<void> => {
    const { revision } = await client.kv.put('k', value);
    moments.push({ revision, value });
    await until(value, async () => ((await ranges()).at(-1)?.to?.revision ?? 0) >= revision);
  };
  const ship = async (program: string | undefined, count: number): Promise<() => Promise<unknown>> => {
    const child = launch(['backup', 'run', '--continuous', '--to', directory, ...at], program);
    onTestFinished(() => void child.kill('SIGKILL'));
    await until('the full backup', async () => (await ranges())[count - 1]?.from);
    return () => {
      child.kill('SIGTERM');
      return once(child, 'exit');
    };
  };
  let stop = await ship(older.program, 1);
  await write('in 0.13');
  await stop();
  local.program = previous.program;
  for (const id of local.ids) await local.restart(id);
  await reach(PROTOCOL_14);

  stop = await ship(previous.program, 2);
  await write('before');
  await stop();
  await oldClient.close();
  await upgradeAllAtOnce(cluster);
  await using newClient = connect(endpoints, { timeoutMs: 60_000 });
  client = newClient;
  stop = await ship(undefined, 2);
  await write('with the new process');
  await until('the check', async () => (await ranges())[1]?.check?.to);
  await stop();
  expect(await ranges()).toHaveLength(2);

  // This backup records that the number of 0.13 was this cluster's.
  expect(await kvorum('backup', 'run', '--once', '--to', directory, ...at)).toMatchObject({ status: 0 });
  for (const { revision, value } of [...moments, { revision: Infinity, value: 'with the new process' }]) {
    const point = { target: { revision, wallMs: Infinity }, isLatest: revision === Infinity, modules: [] };
    const { replay } = await replayToPoint(directory, point, readingOf());
    expect(Buffer.from(getKv(replay.records.space('kv'), 'k')!.value).toString()).toBe(value);
  }
  const undo = await kvorum(
    'backup',
    'undo',
    '--prefix',
    'k',
    '--revisions',
    `${moments[0]!.revision}`,
    '--dry-run',
    '--json',
    ...at,
  );
  expect(undo).toMatchObject({ status: 0, stdout: expect.stringContaining('"changedSince":1') });
  const rules = ['daily', 'weekly', 'monthly'].flatMap((rule) => [`--keep-${rule}`, '0']);
  expect(await kvorum('backup', 'prune', ...rules, '--keep-log', '0s', '--yes', ...at)).toMatchObject({
    status: 0,
  });
  const numbers = readdirSync(directory, { recursive: true }).flatMap(
    (name) => /-main-(\w{8})-/.exec(String(name))?.[1] ?? [],
  );
  expect(new Set(numbers).size).toBe(1);
});
