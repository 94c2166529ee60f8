/** No ordinary operation destroys the only copy of what a reverted cluster has lost. */

import { cpSync, renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { BACKUP_NAMES_MAX } from '../../../src/core/machine/features/backup/backup-requests.ts';
import { DAY_MS } from '../../../src/lib/base/time-units.ts';
import { BackupsClient } from '../../../src/operations/backup/backups-client.ts';
import { PipeTarget } from '../../../src/operations/backup/plan/pipe-target.ts';
import { UserCommand } from '../../../src/operations/backup/plan/user-command.ts';
import { storedBackup } from '../../support/stored-backup.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { startRestored } from './restored-node.ts';
import { PRUNING_WAYS, RevertedSite } from './reverted-site.ts';
import { backupsIn, createScheduler, FastForwardClock, keepLast, openCluster } from './scheduler-fixture.ts';

const { signal } = new AbortController();

test('a lost history outlives its evidence and a move, is listed, and is deleted only with the flag', async () => {
  await using site = await RevertedSite.start({ isEncrypted: true });
  await site.copyNodes();
  const common = site.files();
  site.ship();
  await site.isShipped(await site.write());
  const { file, slotMs } = (await site.shipping.takeBackup())!;
  await site.revertNodes(60);
  const lost = site.files().filter((name) => !common.includes(name));
  await site.prune('once');
  const backups = new BackupsClient(site.client);
  await Promise.all(
    Array.from({ length: BACKUP_NAMES_MAX }, (_, at) => backups.announce('main', slotMs + 2_000 + at)),
  );
  const { lostHistory } = JSON.parse((await site.run('erase', '--yes', '--json')).stdout);
  expect(lostHistory).toMatchObject([{ firstIndex: expect.any(Number) }, { file }]);

  renameSync(site.directory, (site.directory = join(temporaryDirectory(), 'moved')));
  await site.prune('once');
  expect((await site.run('backup', 'prune', '--yes')).stderr).toContain(file);
  expect((await site.run('backup', 'prune', '--delete-lost', '--dry-run')).stdout).toContain(file);
  expect(site.files()).toEqual(expect.arrayContaining(lost));

  expect(await site.run('backup', 'prune', '--delete-lost', '--yes')).toMatchObject({ status: 0 });
  expect(site.files().filter((name) => lost.includes(name))).toEqual([]);
  expect((await backups.history({})).lost.filter(({ place }) => place === site.directory)).toEqual([]);
  expect(await site.restore()).toEqual(site.moments.at(-1)?.keys);
});

test.each(PRUNING_WAYS)(
  'a lost log keeps its full backup, and the rest follows retention: %s',
  async (way) => {
    await using site = await RevertedSite.start();
    const [base = ''] = site.files();
    const lost = await site.write();
    await site.isShipped(lost);
    await site.revertNodes(60);
    const { scheduler } = createScheduler(site.client, site.directory, site.clock);
    const outdated = (await scheduler.runOnce(signal))!.file;
    await scheduler.runOnce(signal);
    site.clock.set(site.clock.nowMs() + DAY_MS);
    await site.prune(way);
    expect(site.files()).not.toContain(outdated);
    expect(await site.restore({}, join(site.directory, base))).toEqual(lost.keys);

    await site.run('backup', 'prune', '--delete-lost', '--yes');
    site.ship();
    const current = await site.write();
    expect(await site.isShipped(current)).toBe(true);
    expect(await site.restore()).toEqual(current.keys);
  },
);

test.each([false, true])('an encrypted lost log is not pruned; shipping resumed: %s', async (isResumed) => {
  await using site = await RevertedSite.start({ isEncrypted: true });
  const [base = ''] = site.files();
  const lost = await site.write();
  await site.isShipped(lost);
  await site.revertNodes(60);
  const lastSegment = site.files().at(-1);
  if (isResumed) {
    site.ship();
    await site.isShipped(await site.write());
    await site.shipping.stop();
  }
  await site.prune('once');
  await site.prune('once');
  expect(site.files()).toEqual(expect.arrayContaining([base, lastSegment]));
  expect(await site.restore({ revision: lost.revision }, join(site.directory, base))).toEqual(lost.keys);

  if (!isResumed) site.ship();
  if (!isResumed) await site.isShipped(await site.write());
  await site.shipping.stop();
  expect((await site.run('backup', 'prune', '--yes')).stderr).toContain('--delete-lost');
  await site.run('backup', 'prune', '--delete-lost', '--yes');
  await site.prune('once');
  expect(site.files().filter((file) => file === base || file === lastSegment)).toEqual([]);
});

test('a backup that was stored but never reported follows retention', async () => {
  const { client } = await openCluster(1);
  const [directory, clock] = [temporaryDirectory(), new FastForwardClock('2026-03-09T12:00Z')];
  const crashing = createScheduler(client, directory, clock, { notify: () => expect.fail('crash') });
  await expect(crashing.scheduler.runOnce(signal)).rejects.toThrow('crash');
  expect(backupsIn(directory)).toHaveLength(1);
  const { scheduler, events } = createScheduler(client, directory, clock, { retention: keepLast(1) });
  const report = await scheduler.runOnce(signal);
  expect([backupsIn(directory), events]).toMatchObject([
    [report?.file],
    [{ kind: 'good' }, { kind: 'pruned' }],
  ]);
});

test.each([
  ['02:01:00', 'T020000Z'],
  ['02:01:01', 'T020101Z'],
])('a piped backup that is due at 02:00 and starts at %s is named %s', async (time, stamp) => {
  const { client } = await openCluster(1);
  const [directory, over] = [temporaryDirectory(), new AbortController()];
  const target = new PipeTarget(
    new UserCommand('--pipe', `dd status=none of=${directory}/$KVORUM_BACKUP_FILE`, process.env),
  );
  const clock = new FastForwardClock(`2020-03-09T${time}Z`);
  await createScheduler(client, target, clock, { notify: () => over.abort() }).scheduler.run(over.signal);
  expect(backupsIn(directory)).toEqual([expect.stringContaining(stamp)]);
});

test("a restored cluster has its users' locks, but not those of its predecessor's backups", async () => {
  const { client } = await openCluster(1);
  const [directory, over] = [temporaryDirectory(), new AbortController()];
  const lock = (name: string) => client.locks.mutex(name).lock({ ttlMs: 600_000, signal: over.signal });
  for (const name of ['kvorum/backup/main', 'mine']) await lock(name);
  const standby = lock('kvorum/backup/main').catch(() => undefined);
  await until('the standby', async () => (await client.locks.get('kvorum/backup/main'))?.waiting === 1);
  const report = await createScheduler(
    client,
    directory,
    new FastForwardClock('2026-03-09T12:00Z'),
  ).scheduler.runOnce(signal);
  over.abort();
  await standby;
  await using restored = await startRestored(storedBackup(join(directory, report!.file)));
  expect(await restored.client.locks.list()).toMatchObject([{ name: 'mine' }]);
});

test('under another path of the destination, only the lost history is deleted', async () => {
  await using site = await RevertedSite.start({ isEncrypted: true });
  await site.copyNodes();
  await site.write();
  const { file } = (await createScheduler(site.client, site.directory, site.clock).scheduler.runOnce(
    signal,
  ))!;
  await site.revert();
  const current = await site.write();
  expect(await site.isShipped(current)).toBe(true);
  await site.shipping.stop();
  const copy = temporaryDirectory();
  cpSync(site.directory, copy, { recursive: true });
  await site.run('backup', 'prune', site.directory, '--keep-last=99', '--yes');
  await site.run('backup', 'prune', copy, '--delete-lost', '--yes');
  expect((await new BackupsClient(site.client).history({})).lost).toMatchObject([
    { file, place: site.directory },
  ]);
  const share = join(temporaryDirectory(), 'share');
  symlinkSync(site.directory, share);
  expect(await site.run('backup', 'prune', share, '--delete-lost', '--yes')).toMatchObject({ status: 0 });
  expect(site.files()).not.toContain(file);
  expect(await site.restore()).toEqual(current.keys);
  expect((await new BackupsClient(site.client).history({})).lost).toEqual([]);
});
