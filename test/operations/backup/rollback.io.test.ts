/** Continuous backup of a cluster whose nodes are all reverted to an earlier copy. */

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LogReader } from '../../../src/operations/backup/log/log-reader.ts';
import { PendingSegment } from '../../../src/operations/backup/log/pending-segment.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { RevertedSite } from './reverted-site.ts';
import { createScheduler, FastForwardClock } from './scheduler-fixture.ts';

async function writeAndBackUp(site: RevertedSite): Promise<void> {
  for (let left = 40; left > 0; left--) await site.write();
  await site.shipping.takeBackup();
  await site.isShipped(await site.write());
}

const refusal = (files: RegExp) => ({ code: 'AMBIGUOUS_HISTORY', message: expect.stringMatching(files) });

test.each([false, true])(
  'a rollback stops the shipping until the destination changes; encrypted: %s',
  async (isEncrypted) => {
    await using site = await RevertedSite.start({ isEncrypted });
    await writeAndBackUp(site);
    await site.revert();
    const files = readdirSync(join(site.directory, 'log'));
    expect(await site.isShipped(await site.write())).toBe(false);
    expect(site.nodes[0]?.status().alarms).toContainEqual({
      code: 'BACKUP_LATE',
      kind: 'backup-late',
      message: expect.stringMatching(/rolled back.*another destination/),
    });
    expect(readdirSync(join(site.directory, 'log'))).toEqual(files);

    const { file } = (await site.shipping.takeBackup())!;
    for (const source of [site.directory, join(site.directory, file)])
      await expect(site.restore({}, source)).rejects.toMatchObject(refusal(/\.backup.* and .*\.log/));
    const { revision, wallMs, keys } = site.moments[0]!;
    expect([await site.restore({ revision }), await site.restore({ wallMs })]).toEqual([keys, keys]);

    await site.shipping.stop();
    site.directory = temporaryDirectory();
    site.ship();
    expect(await site.isShipped(await site.write())).toBe(true);
    expect(await site.restore()).toEqual(site.moments.at(-1)?.keys);
  },
);

test.each([false, true])(
  'a rollback whose log is longer already is found, or starts a new range; encrypted: %s',
  async (isEncrypted) => {
    await using site = await RevertedSite.start({ isEncrypted });
    const abandoned = await site.write();
    await site.isShipped(abandoned);
    await site.revert(60);
    const current = await site.write();
    expect(await site.isShipped(current)).toBe(isEncrypted);
    expect(await site.restore()).toEqual((isEncrypted ? current : abandoned).keys);
  },
);

test('a restore refuses the segments of two histories, and names both', async () => {
  await using site = await RevertedSite.start({ isBlind: true });
  await writeAndBackUp(site);
  await site.revert(20);
  expect(await site.isShipped(await site.write())).toBe(true);
  await expect(site.restore()).rejects.toMatchObject(refusal(/\.log and .*\.log differ/));
});

test.each([false, true])('shipping continues after a crash; encrypted: %s', async (isEncrypted) => {
  await using site = await RevertedSite.start({ isEncrypted });
  await site.isShipped(await site.write());
  await site.crash();
  expect(await site.isShipped(await site.write())).toBe(true);
  expect(await site.shipping.ranges()).toHaveLength(1);
  await site.shipping.stop();
  expect((await site.run('backup', 'prune', '--yes')).stderr).not.toContain('--delete-lost');
  expect(await site.restore()).toEqual(site.moments.at(-1)?.keys);
});

test('a shipper that outlives a rollback notices that the next entries are of another history', async () => {
  await using site = await RevertedSite.start();
  const read = (after?: number) => new LogReader(site.client).read(after, new AbortController().signal);
  const segment = new PendingSegment((await read()).header.lastIndex);
  await site.write();
  segment.add(await read(segment.lastIndex));
  expect(segment.divergesFrom(await read(segment.lastIndex))).toBe(false);
  await site.revert(40);
  expect(segment.divergesFrom(await read(segment.lastIndex))).toBe(true);
});

test.each([false, true])('the lost history is not pruned; reported: %s', async (isReported) => {
  await using site = await RevertedSite.start();
  const { file } = (await site.shipping.takeBackup())!;
  if (!isReported) for (let left = 40; left > 0; left--) await site.write();
  const lost = await site.write();
  await site.isShipped(lost);
  await site.revertNodes(isReported ? 60 : 0);
  if (isReported) {
    site.ship();
    await site.isShipped(await site.write());
  }

  const clock = new FastForwardClock('2026-01-01T13:00Z');
  const { scheduler, events } = createScheduler(site.client, site.directory, clock, {
    retention: { last: 1 },
  });
  await scheduler.runOnce(new AbortController().signal);
  expect(await site.restore({}, join(site.directory, file))).toEqual(lost.keys);
  expect(events).toContainEqual({ kind: 'trouble', message: expect.stringMatching(/pruned.*rolled back/) });
});
