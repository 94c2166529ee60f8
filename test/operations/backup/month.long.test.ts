import { join } from 'node:path';
import { expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { restoreBackup } from '../../../src/node/backup/restore-backup.ts';
import { BackupsClient } from '../../../src/operations/backup/backups-client.ts';
import { storedBackup } from '../../support/stored-backup.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { BERLIN, backupsIn, createScheduler, openCluster, FastForwardClock } from './scheduler-fixture.ts';

const shownAt = (timeMs: number): string => new Date(BERLIN.wallClockMs(timeMs)).toISOString().slice(0, 16);

test('a month of backups follows its schedule despite leader changes, lost hosts and daylight saving time', async () => {
  const { cluster, client } = await openCluster(3);
  await using other = connect(cluster.members.map(({ address }) => address));
  const directory = temporaryDirectory();
  const clock = new FastForwardClock('2026-03-09T12:00Z');
  const over = new AbortController();
  const [first, second] = [
    createScheduler(client, directory, clock),
    createScheduler(other, directory, clock),
  ];
  let stopFirst = new AbortController();
  const running = [first.scheduler.run(stopFirst.signal), second.scheduler.run(over.signal)];
  let day = clock.nowMs();
  clock.onSlept = async (nowMs) => {
    if (nowMs - day < 86_400_000) return;
    day = nowMs;
    const date = new Date(nowMs).getUTCDate();
    await client.kv.put(`day ${date}`, 'x'.repeat(1_000));
    if (date % 4 === 0) await client.leader.transfer();
    if (date === 17) stopFirst.abort();
    if (date === 23) {
      stopFirst = new AbortController();
      running.push(first.scheduler.run(stopFirst.signal));
    }
    if (nowMs < Date.parse('2026-04-09T12:00Z')) return;
    over.abort();
    stopFirst.abort();
  };
  await Promise.all(running);

  const { runs } = await new BackupsClient(client).list();
  const slots = runs.map(({ slotMs }) => shownAt(slotMs)).toReversed();
  // The cluster uses the real clock, by which the plan started in another year, so the slot before the first one also
  // gets a backup.
  const firstMs = Date.UTC(2026, 2, 9, 3);
  expect(slots).toEqual(
    Array.from({ length: 32 }, (_, at) => new Date(firstMs + at * 86_400_000).toISOString().slice(0, 16)),
  );
  expect(runs.filter(({ fault }) => fault !== undefined)).toEqual([]);

  const retained = backupsIn(directory);
  const days = ['0322', '0329', '0331', '0403', '0404', '0405', '0406', '0407', '0408', '0409'];
  expect(retained.map((name) => name.slice(-23, -15))).toEqual(days.map((each) => `2026${each}`));
  for (const name of retained) {
    const restored = await restoreBackup(storedBackup(join(directory, name)), temporaryDirectory());
    expect(restored.header.clusterId).toBe('test');
  }
});
