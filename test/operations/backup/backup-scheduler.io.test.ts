/** Failures that users of other backup schedulers have reported, and how this scheduler handles them. */

import { createHash } from 'node:crypto';
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { DEFAULT_DIRECTORY } from '../../../src/client/default-endpoints.ts';
import { BACKUP_RUNS_MAX } from '../../../src/core/machine/features/backup/backup-requests.ts';
import { TimeZone } from '../../../src/lib/calendar/time-zone.ts';
import { BackupsClient } from '../../../src/operations/backup/backups-client.ts';
import { clusterClock } from '../../../src/operations/backup/describe-cluster.ts';
import { findNewestInDirectory } from '../../../src/operations/backup/find-backup.ts';
import { replayToPoint } from '../../../src/operations/backup/log/replay-to-point.ts';
import type { BackupTarget } from '../../../src/operations/backup/plan/backup-target.ts';
import { PipeTarget } from '../../../src/operations/backup/plan/pipe-target.ts';
import { DEFAULT_RETENTION } from '../../../src/operations/backup/plan/retention.ts';
import { UserCommand } from '../../../src/operations/backup/plan/user-command.ts';
import { Watchdog } from '../../../src/operations/backup/plan/watchdog.ts';
import { DiskStorage } from '../../../src/operations/backup/storage/disk-storage.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import {
  backupsIn,
  createScheduler,
  directoryTarget,
  keepLast,
  openCluster,
  FastForwardClock,
  readingOf,
} from './scheduler-fixture.ts';

const START = '2026-03-09T12:00Z';
const GOOD = { bytes: 5, header: { revision: 1, takenMs: 1 } };
const DAY = 86_400_000;

async function* nothing(): AsyncGenerator<Uint8Array> {}

const request = (): Promise<AsyncIterable<Uint8Array>> => Promise.resolve(nothing());

const pipeTo = (line: string): PipeTarget => new PipeTarget(new UserCommand('--pipe', line, process.env));

/** Creates a backup target whose result the test decides for each backup. */
function fakeTarget(store: BackupTarget['store'] = () => Promise.resolve(GOOD)): BackupTarget {
  return {
    location: 'nowhere',
    recipients: [],
    fingerprint: '',
    store,
    storeSegment: () => Promise.resolve(),
  };
}

test('after a failed backup, another host tries immediately, while the first host backs off', async () => {
  await using client = memoryStore();
  const clock = new FastForwardClock(START);
  const over = new AbortController();
  const tried: string[] = [];
  const full = fakeTarget(() => {
    tried.push('full');
    return Promise.reject(new Error('no space left'));
  });
  const sound = fakeTarget(() => {
    tried.push('sound');
    over.abort();
    return Promise.resolve(GOOD);
  });
  const first = createScheduler(client, full, clock, { request });
  const second = createScheduler(client, sound, clock, { request });
  await Promise.all([first.scheduler.run(over.signal), second.scheduler.run(over.signal)]);
  expect(tried).toEqual(['full', 'sound']);
  expect(first.events).toMatchObject([{ kind: 'bad', report: { fault: 'no space left' } }]);
});

test('a single host retries a failed backup with exponential backoff, and takes only one good backup', async () => {
  await using client = memoryStore();
  const clock = new FastForwardClock(START);
  const over = new AbortController();
  const triedMs: number[] = [];
  const target = fakeTarget(() => {
    triedMs.push(clock.nowMs());
    if (triedMs.length < 9) return Promise.reject(new Error('away'));
    over.abort();
    return Promise.resolve(GOOD);
  });
  await createScheduler(client, target, clock, { request }).scheduler.run(over.signal);
  const pauses = triedMs.slice(1).map((timeMs, at) => (timeMs - (triedMs[at] ?? 0)) / 60_000);
  expect(pauses).toEqual([1, 2, 4, 8, 16, 32, 60, 60]);
});

test('a backup directory holds only complete backups, which only their owner can read', async () => {
  const { client } = await openCluster(1);
  const directory = temporaryDirectory();
  const clock = new FastForwardClock(START);
  const left = 'kvorum-test-main-20260301T020000Z.backup.partial';
  const foreign = [
    'notes.txt',
    'kvorum-other-main-20260301T020000Z.backup',
    'kvorum-test-main-20200101T020000Z.backup',
  ];
  for (const name of [left, ...foreign]) writeFileSync(join(directory, name), 'mine');
  const { scheduler } = createScheduler(client, directory, clock);
  const signal = new AbortController().signal;
  for (let day = 0; day < 9; day++) {
    expect(await scheduler.runOnce(signal)).toMatchObject({ place: directory, host: expect.any(String) });
    clock.set(clock.nowMs() + DAY);
  }
  const names = backupsIn(directory);
  expect(names).toEqual(expect.arrayContaining(foreign));
  expect(names).not.toContain(left);
  const own = names.filter((name) => !foreign.includes(name));
  // The backup that is retained for the previous week is also among those of the last 7 days.
  expect(own).toHaveLength(7);
  for (const name of own) expect(statSync(join(directory, name)).mode & 0o777).toBe(0o600);
});

test.each([
  [{}, 1],
  [{ monthly: 24, logMs: 0 }, 1],
  [{ last: 1 }, 2],
  [{ daily: 7 }, 2],
])(
  'with the rules %j, a single backup deletes %i earlier ones, and reports them',
  async (retention, count) => {
    const { client } = await openCluster(1);
    const [directory, clock, { signal }] = [
      temporaryDirectory(),
      new FastForwardClock(START),
      new AbortController(),
    ];
    const { scheduler } = createScheduler(client, directory, clock, { retention: { last: 9 } });
    for (const time of ['09T12:00', '09T12:10', '09T12:20']) {
      clock.set(Date.parse(`2026-03-${time}Z`));
      await scheduler.runOnce(signal);
    }
    const earlier = backupsIn(directory);
    // The plan remembers a rule that would delete two, but this run has not asked for it.
    await new BackupsClient(client).retain({ plan: 'main', retention: DEFAULT_RETENTION }, {});
    clock.set(Date.parse('2026-03-10T12:05Z'));
    const next = createScheduler(client, directory, clock, { retention });
    await next.scheduler.runOnce(signal);
    const gone = earlier.slice(0, count);
    expect(earlier.filter((file) => !backupsIn(directory).includes(file))).toEqual(gone);
    expect(next.events).toContainEqual({ kind: 'pruned', backups: gone.toReversed(), segments: 0 });
  },
);

test('a backup whose read-back is interrupted stays as a draft that restores, and a damaged one does not', async () => {
  const { client } = await openCluster(1);
  const { revision } = await client.kv.put('a', 'b');
  const [directory, stop] = [temporaryDirectory(), new AbortController()];
  let beforeRead: (path: string) => void;
  class Disk extends DiskStorage {
    override read(path: string, signal?: AbortSignal) {
      beforeRead(path);
      return super.read(path, signal);
    }
  }
  const target = directoryTarget(client, directory, [], new Disk());
  const { scheduler } = createScheduler(client, target, new FastForwardClock(START));
  beforeRead = (path) => truncateSync(path, 100);
  expect(await scheduler.runOnce(stop.signal)).toHaveProperty('fault');
  expect(backupsIn(directory)).toEqual([]);

  beforeRead = () => stop.abort();
  await scheduler.runOnce(stop.signal);
  expect(backupsIn(directory)).toEqual([expect.stringMatching(/\.backup\.partial$/)]);
  const point = { target: { revision: Infinity, wallMs: Infinity }, isLatest: true, modules: [] };
  const { replay } = await replayToPoint(join(directory, backupsIn(directory)[0] ?? ''), point, readingOf());
  expect(replay.header.revision).toBeGreaterThanOrEqual(revision);
});

test('clusters with the same id can share a backup directory, and delete only their own backups', async () => {
  const directory = temporaryDirectory();
  const { signal } = new AbortController();
  // These names lack the cluster number. Only the first cluster has a record of one of these backups.
  const known = writeEarlierBackup(directory, '20260302T020000Z', 1);
  const unknown = writeEarlierBackup(directory, '20260303T020000Z', 2);
  const [first, second] = await Promise.all([openCluster(1), openCluster(1)]);
  const bytes = statSync(join(directory, known)).size;
  const report = { plan: 'main', slotMs: 0, tookMs: 1, host: 'a', place: directory, file: known, bytes };
  await new BackupsClient(first.client).report({ ...report, revision: 1 });
  const last: (string | undefined)[] = [];
  for (const [at, { client }] of [first, second].entries()) {
    const clock = new FastForwardClock(START);
    const { scheduler } = createScheduler(client, directory, clock, { retention: keepLast(1) });
    for (let hour = 0; hour < 2; hour++) {
      clock.set(Date.parse(START) + (2 * at + hour) * 3_600_000);
      last[at] = (await scheduler.runOnce(signal))?.file;
    }
  }
  expect(new Set(backupsIn(directory))).toEqual(new Set([unknown, ...last]));
  // A drill does not guess between them.
  await expect(findNewestInDirectory(directory, readingOf())).rejects.toMatchObject({
    code: 'AMBIGUOUS_HISTORY',
  });
  const chosen = `test/${last[0]?.split('-')[3]}`;
  expect(await findNewestInDirectory(directory, readingOf(), chosen)).toBe(join(directory, last[0] ?? ''));
});

test('a backup without a cluster number is pruned even after the cluster has dropped its record', async () => {
  const directory = temporaryDirectory();
  const { signal } = new AbortController();
  const { client } = await openCluster(1);
  const backups = new BackupsClient(client);
  const known = writeEarlierBackup(directory, '20260302T020000Z', 1);
  const unknown = writeEarlierBackup(directory, '20260303T020000Z', 2);
  const bytes = statSync(join(directory, known)).size;
  const report = { plan: 'main', slotMs: 0, tookMs: 1, host: 'a', place: directory, bytes, revision: 1 };
  await backups.report({ ...report, file: known });
  const clock = new FastForwardClock(START);
  const take = async (last: number): Promise<string | undefined> => {
    const { scheduler } = createScheduler(client, directory, clock, { retention: keepLast(last) });
    clock.set(clock.nowMs() + 3_600_000);
    return (await scheduler.runOnce(signal))?.file;
  };
  await take(9);
  for (let run = 0; run < BACKUP_RUNS_MAX; run++) await backups.report({ ...report, file: `other-${run}` });
  const last = await take(1);
  expect(new Set(backupsIn(directory))).toEqual(new Set([unknown, last]));
});

/** Writes a backup header without a cluster number, and returns the file name. */
function writeEarlierBackup(directory: string, stamp: string, revision: number): string {
  const header = { clusterId: 'test', revision, position: { index: 1, term: 1 }, takenMs: 1 };
  const line = `kvorum-backup 1 ${JSON.stringify(header)}\n`;
  const file = `kvorum-test-main-${stamp}.backup`;
  writeFileSync(
    join(directory, file),
    Buffer.concat([Buffer.from(line), createHash('sha256').update(line).digest()]),
  );
  return file;
}

test('a missing directory is not created, and a failed backup deletes no older backup', async () => {
  const { client } = await openCluster(1);
  const directory = join(temporaryDirectory(), 'mounted');
  const clock = new FastForwardClock(START);
  const { scheduler } = createScheduler(client, directory, clock);
  const { signal } = new AbortController();
  expect(await scheduler.runOnce(signal)).toMatchObject({ fault: expect.stringContaining('mkdir -m 700') });
  mkdirSync(directory);
  expect(await scheduler.runOnce(signal)).not.toHaveProperty('fault');
  const before = backupsIn(directory);
  const cut = createScheduler(client, directory, clock, {
    request: () => Promise.resolve(firstBytes(join(directory, before[0] ?? ''))),
  });
  clock.set(clock.nowMs() + 400 * DAY);
  expect(await cut.scheduler.runOnce(signal)).toMatchObject({
    fault: expect.stringContaining('is truncated'),
  });
  expect(backupsIn(directory)).toEqual(before);
  const { runs, good } = await new BackupsClient(client).list();
  expect(runs.map(({ fault }) => fault === undefined)).toEqual([false, true, false]);
  expect(good).toEqual([runs[1]]);
});

async function* firstBytes(file: string): AsyncGenerator<Uint8Array> {
  yield gunzipSync(readFileSync(file)).subarray(0, -40);
}

test('a pipe command gets the complete backup and its name, and the backup fails if the command fails', async () => {
  const { client } = await openCluster(1);
  const directory = temporaryDirectory();
  const clock = new FastForwardClock(START);
  const { signal } = new AbortController();
  const copy = pipeTo(`dd status=none 'of=${directory}/my $KVORUM_BACKUP_FILE'`);
  const report = await createScheduler(client, copy, clock).scheduler.runOnce(signal);
  expect(report).toMatchObject({
    place: '| dd',
    file: expect.stringMatching(/^kvorum-test-main-[0-9a-f]{8}-20260309T120001Z\.backup$/),
  });
  expect(report).not.toHaveProperty('fault');
  expect(readFileSync(join(directory, `my ${report?.file}`))).toHaveLength(report?.bytes ?? 0);

  const failures = [
    ['false', 'false exited with status 1'],
    ["sh -c 'cat >/dev/null; exit 3'", 'sh exited with status 3'],
    // This backup fits into the system's buffer, so no write fails.
    ["sh -c 'head -c 10 >/dev/null'", 'sh exited before it had read all its input'],
    ['true', 'true exited before it had read all its input'],
    ['/no/such/program', 'cannot be started'],
  ] as const;
  for (const [line, fault] of failures)
    expect(await createScheduler(client, pipeTo(line), clock).scheduler.runOnce(signal)).toMatchObject({
      fault: expect.stringContaining(fault),
    });
});

test('a pipe command never receives the end of a corrupt backup', async () => {
  const { client } = await openCluster(1);
  const directory = temporaryDirectory();
  const clock = new FastForwardClock(START);
  const { signal } = new AbortController();
  await createScheduler(client, directory, clock).scheduler.runOnce(signal);
  const [name = ''] = backupsIn(directory);
  const stored = join(directory, 'stored');
  const target = new PipeTarget(
    new UserCommand('--pipe', `sh -c 'cat > ${stored}.part && mv ${stored}.part ${stored}'`, process.env),
  );
  const report = await createScheduler(client, target, clock, {
    request: () => Promise.resolve(firstBytes(join(directory, name))),
  }).scheduler.runOnce(signal);
  expect(report).toMatchObject({ fault: expect.stringContaining('is truncated') });
  expect(backupsIn(directory)).not.toContain('stored');
});

test('a command that needs a shell is rejected unless it invokes one', () => {
  const refused = [
    'gzip | aws s3 cp - s3://b',
    'cat > file',
    'aws s3 cp - s3://$BUCKET',
    "cat 'x",
    '',
    'a; b',
  ];
  for (const line of refused) expect(() => new UserCommand('--pipe', line, process.env)).toThrow(/^--pipe: /);
  for (const line of ["sh -c 'gzip | aws s3 cp - s3://$BUCKET'", "ssh host 'cat > $KVORUM_BACKUP_FILE'"])
    expect(new UserCommand('--pipe', line, process.env).program).toMatch(/^s/);
});

test('a backup counts as good even if a later step fails', async () => {
  const { client } = await openCluster(1);
  const directory = temporaryDirectory();
  const { scheduler, events } = createScheduler(client, directory, new FastForwardClock(START), {
    after: () => Promise.reject(new Error('no mail')),
  });
  await scheduler.runOnce(new AbortController().signal);
  expect(events).toMatchObject([{ kind: 'good' }, { kind: 'trouble', message: 'no mail' }]);
});

test('a scheduler that loses its lock during a backup aborts it, and the next lock holder takes the backup', async () => {
  await using client = memoryStore();
  const clock = new FastForwardClock(START);
  const over = new AbortController();
  const begun: AbortSignal[] = [];
  const target = fakeTarget(({ signal }) => {
    begun.push(signal);
    if (begun.length === 2) {
      over.abort();
      return Promise.resolve(GOOD);
    }
    return new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error('aborted'))));
  });
  const { scheduler, events } = createScheduler(client, target, clock, { request });
  const running = scheduler.run(over.signal);
  await until('the backup', () => begun.length === 1);
  await client.locks.break('kvorum/backup/main');
  await running;
  expect(begun[0]?.aborted).toBe(true);
  expect(events.filter(({ kind }) => kind === 'bad')).toEqual([]);
});

test('backups continue after an outage of the cluster', async () => {
  const { cluster, client } = await openCluster(1);
  const directory = temporaryDirectory();
  const clock = new FastForwardClock(START);
  const over = new AbortController();
  const { scheduler, events } = createScheduler(client, directory, clock);
  const good = (): number => events.filter(({ kind }) => kind === 'good').length;
  let isUnavailable = false;
  clock.onSlept = async () => {
    if (good() === 2 && !isUnavailable) {
      isUnavailable = true;
      await cluster.stop(1);
      await cluster.startNode(1);
    }
    if (good() === 4) over.abort();
  };
  await scheduler.run(over.signal);
  const slots = events.flatMap((each) => (each.kind === 'good' ? [each.report.slotMs] : []));
  expect(slots.slice(1).map((slotMs, at) => slotMs - (slots[at] ?? 0))).toEqual([DAY, DAY, DAY]);
});

test('the watchdog aborts a stalled backup, but not one that makes progress', async () => {
  const idle = new Watchdog(50, new AbortController().signal);
  await until('the end', () => idle.signal.aborted);
  expect(idle.signal.reason).toMatchObject({ code: 'TIMEOUT' });
  const over = new AbortController();
  const busy = new Watchdog(60_000, over.signal);
  busy.reportProgress();
  expect(busy.signal.aborted).toBe(false);
  over.abort();
  expect(busy.signal.aborted).toBe(true);
  busy.stop();
});

test('two backups within one second both stay, since the shipped log may start from the first', async () => {
  const { client } = await openCluster(1);
  const [directory, clock] = [temporaryDirectory(), new FastForwardClock(START)];
  const take = (): Promise<unknown> => {
    return createScheduler(client, directory, clock, { retention: { last: 2 } }).scheduler.runOnce(
      new AbortController().signal,
    );
  };
  await Promise.all([take(), take()]);
  expect(backupsIn(directory)).toHaveLength(2);
});

test('a single backup follows the retention of its plan, and prunes nothing beside a schedule', async () => {
  const { client } = await openCluster(1);
  const [directory, clock] = [temporaryDirectory(), new FastForwardClock(START)];
  const take = async (retention = {}): Promise<number> => {
    clock.set(clock.nowMs() + DAY);
    await createScheduler(client, directory, clock, { retention }).scheduler.runOnce(
      new AbortController().signal,
    );
    return backupsIn(directory).length;
  };
  await take(keepLast(9));
  for (let day = 2; day <= 10; day++) expect(await take()).toBe(Math.min(day, 9));
  await new BackupsClient(client).plan({ plan: 'main', everyMs: DAY, lateMs: DAY, schedule: 'daily' });
  expect(await take(keepLast(1))).toBe(10);
  expect((await new BackupsClient(client).list()).retentions).toMatchObject([{ retention: { last: 9 } }]);
});

test('an empty directory in the place of a used one is refused, and an emptied one is not', async () => {
  const { client } = await openCluster(1);
  const [directory, clock] = [join(temporaryDirectory(), 'mounted'), new FastForwardClock(START)];
  const take = (): Promise<unknown> =>
    createScheduler(client, directory, clock).scheduler.runOnce(new AbortController().signal);
  mkdirSync(directory);
  await take();
  for (const name of backupsIn(directory)) rmSync(join(directory, name));
  expect(await take()).not.toHaveProperty('fault');
  renameSync(directory, `${directory}.disk`);
  mkdirSync(directory);
  expect(await take()).toMatchObject({ fault: expect.stringContaining('probably not mounted') });
  expect(readdirSync(directory)).toEqual([]);
  writeFileSync(join(directory, '.kvorum-destination'), '');
  expect(await take()).not.toHaveProperty('fault');
});

test('a project that receives a backup can still hold a local cluster', async () => {
  const { client } = await openCluster(1);
  const project = temporaryDirectory();
  const { scheduler } = createScheduler(client, project, new FastForwardClock(START));
  expect(await scheduler.runOnce(new AbortController().signal)).not.toHaveProperty('fault');
  expect(readdirSync(project)).not.toContain(DEFAULT_DIRECTORY);
});

test('a backup is dated by the cluster, even if the clock of its host has jumped', async () => {
  const { client } = await openCluster(1);
  const [directory, beforeMs] = [temporaryDirectory(), Date.now()];
  await client.kv.put('a', '');
  const now = Date.now;
  onTestFinished(() => void (Date.now = now));
  Date.now = () => now() + 3_600_000;
  const { scheduler } = createScheduler(client, directory, new FastForwardClock(START), {
    clock: clusterClock(client),
  });
  const report = await scheduler.runOnce(new AbortController().signal);
  expect(report?.takenMs).toBeGreaterThanOrEqual(beforeMs);
  for (const timeMs of [report?.takenMs, report?.slotMs]) expect(timeMs).toBeLessThan(beforeMs + 1_800_000);
});

test.each([
  [{}, ['12:00:01', '14:00:00', '14:20:00']],
  [{ hourly: 24 }, []],
])(
  'with the rules %j, a frequent schedule keeps %j besides the last backup of each hour',
  async (retention, kept) => {
    const { client } = await openCluster(1);
    const [directory, clock, over] = [
      temporaryDirectory(),
      new FastForwardClock(START),
      new AbortController(),
    ];
    await createScheduler(client, directory, clock).scheduler.runOnce(over.signal);
    clock.set(Date.parse('2026-03-09T12:40Z'));
    const everyMs = 20 * 60_000;
    const { scheduler } = createScheduler(client, directory, clock, {
      schedule: { plan: 'main', everyMs, lateMs: DAY, schedule: 'often' },
      cadence: { everyMs, atMinutes: 0, weekday: 0, zone: new TimeZone('UTC') },
      retention,
      after: async (file) => (file.includes('T1440') ? over.abort() : undefined),
    });
    await scheduler.run(over.signal);
    const times = backupsIn(directory).map((name) => /T(\d\d)(\d\d)(\d\d)Z/.exec(name)!.slice(1).join(':'));
    expect(times).toEqual([...kept, '12:40:00', '13:40:00', '14:40:00'].toSorted());
  },
);
