import {
  createReadStream,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { expect, onTestFinished, test } from 'vitest';
import { DrillCluster } from '../../../../../cluster/drill-cluster.ts';
import { NodeHttp } from '../../../../../src/client/access/node-http.ts';
import { type Client, connect } from '../../../../../src/client/client.ts';
import type {
  BackupReport,
  LogRange,
} from '../../../../../src/core/machine/features/backup/backup-requests.ts';
import { nodeConfig } from '../../../../../src/node/config.ts';
import { startNode } from '../../../../../src/node/node.ts';
import { BackupsClient } from '../../../../../src/operations/backup/backups-client.ts';
import { LogReader } from '../../../../../src/operations/backup/log/log-reader.ts';
import { LogShipper, type LogShipperEvent } from '../../../../../src/operations/backup/log/log-shipper.ts';
import { listSegments } from '../../../../../src/operations/backup/log/segment-names.ts';
import type { BackupTarget } from '../../../../../src/operations/backup/plan/backup-target.ts';
import { FolderTarget } from '../../../../../src/operations/backup/plan/folder-target.ts';
import { PipeTarget } from '../../../../../src/operations/backup/plan/pipe-target.ts';
import { UserCommand } from '../../../../../src/operations/backup/plan/user-command.ts';
import { fill, plainTickets, ticket, tickets } from '../../../../client/collection/fixture.ts';
import { InProcessCluster } from '../../../../node/in-process-cluster.ts';
import {
  backupsIn,
  BERLIN,
  createScheduler,
  DEFAULT_RETENTION,
  FastForwardClock,
  openCluster,
} from '../../../../operations/backup/scheduler-fixture.ts';
import { freePorts } from '../../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { type Ended, run } from '../../../run-cli.ts';

/** Continuous backup in this process, with a short interval. */
class Shipping {
  readonly events: LogShipperEvent[] = [];
  readonly #client: Client;
  readonly #target: BackupTarget;
  readonly #clock = new FastForwardClock('2026-01-01T12:00Z');
  stop: () => Promise<void> = () => Promise.resolve();

  constructor(client: Client, target: BackupTarget) {
    this.#client = client;
    this.#target = target;
    onTestFinished(() => this.stop());
    this.start();
  }

  start(): void {
    const stopping = new AbortController();
    const running = new LogShipper({
      client: this.#client,
      plan: 'main',
      reader: new LogReader(this.#client, new NodeHttp({})),
      target: this.#target,
      takeBackup: this.takeBackup,
      notify: (event) => this.events.push(event),
      intervalMs: 25,
    }).run(stopping.signal);
    this.stop = () => {
      stopping.abort();
      return running;
    };
  }

  readonly takeBackup = (signal = new AbortController().signal): Promise<BackupReport | undefined> => {
    this.#clock.set(this.#clock.nowMs() + 1_000);
    return createScheduler(this.#client, this.#target, this.#clock).scheduler.runOnce(signal);
  };

  async ranges(): Promise<readonly LogRange[]> {
    return (await new BackupsClient(this.#client).list()).logRanges ?? [];
  }

  /** Waits until there are this many ranges, and the last has its full backup. */
  async based(count: number): Promise<void> {
    await until(`the full backup of range ${count}`, async () => (await this.ranges())[count - 1]?.from);
  }

  /** Puts a key, and waits until that is shipped. Returns its revision. */
  async put(key: string, value = 'x'): Promise<number> {
    const { revision } = await this.#client.kv.put(key, value);
    await until(
      `revision ${revision}`,
      async () => ((await this.ranges()).at(-1)?.to?.revision ?? 0) >= revision,
    );
    return revision;
  }
}

const inFolder = (folder: string): FolderTarget =>
  new FolderTarget(folder, { ...DEFAULT_RETENTION, last: 9 }, BERLIN);
const restore = (source: string, ...more: readonly (string | number)[]): Promise<Ended> =>
  run(['backup', 'restore', source, join(temporaryDirectory(), 'data'), '--json', ...more.map(String)]);
const failure = (status: number, text: string): object => ({ status, stderr: expect.stringContaining(text) });
const restored = (revision: number): object => ({
  status: 0,
  stdout: expect.stringContaining(`"revision":${revision}}`),
});

test('a restore to the middle of a backfill completes the index, and no command omits collections silently', async () => {
  const { cluster, client } = await openCluster(1);
  const [folder, directory] = [temporaryDirectory(), temporaryDirectory()];
  const shipping = new Shipping(client, inFolder(folder));
  await shipping.based(1);
  await fill(client.collection(plainTickets), 1_500);
  // This write adds the indexes, whose first step does not reach all documents.
  const { revision } = await client.collection(tickets).upsert(ticket(1_500));
  await client.collection(tickets).delete('t7');
  await shipping.put('a');
  await shipping.stop();
  const options = { endpoints: [cluster.address(1)] };
  const file = join(directory, 'all.backup');
  await run(['backup', 'save', file], options);
  const [point, verified, drill, partial, exported] = await Promise.all([
    run(['backup', 'restore', folder, join(directory, 'data'), '--revision', String(revision), '--json']),
    run(['backup', 'verify', file]),
    run(['backup', 'drill', file, '--check', '--json']),
    run(['backup', 'restore', file, '--prefix', ''], options),
    run(['export'], options),
  ]);
  expect([point, verified]).toMatchObject([{ status: 0 }, { status: 0 }]);
  expect(JSON.parse(drill.stdout)).toMatchObject({ collections: 1, documents: 1_500 });
  for (const ended of [partial, exported])
    expect(ended).toMatchObject(failure(0, 'npx kvorum collection export'));

  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const { clusterId } = JSON.parse(point.stdout) as { clusterId: string };
  const node = await startNode(nodeConfig({ id: 1, clusterId, directory: join(directory, 'data'), address }));
  onTestFinished(() => node.stop());
  await using later = connect(address, { timeoutMs: 60_000 });
  const states = async (): Promise<string> =>
    (await later.collections.describe('tickets'))!.indexes.map(({ state }) => state).join();
  await until('the backfill', async () => (await states()) === 'ready,ready');
  expect(await later.collection(tickets).count('byEmail')).toBe(1_501);
  await expect(later.collection(tickets).insert(ticket(999, { id: 'new' }))).rejects.toMatchObject({
    code: 'DUPLICATE',
  });
});

test('encrypted segments that a command has stored restore a time, a prefix and a drill', async () => {
  const { cluster, client } = await openCluster(1);
  const [folder, keyFile] = [temporaryDirectory(), join(temporaryDirectory(), 'key')];
  const key = await generateIdentity();
  writeFileSync(keyFile, key);
  const command = new UserCommand('--pipe', `sh -c 'cat > ${folder}/$KVORUM_BACKUP_FILE'`, process.env);
  const shipping = new Shipping(client, new PipeTarget(command, [await identityToRecipient(key)]));
  await shipping.based(1);
  const revision = await shipping.put('user/ann', 'ann@example.org');
  const timeMs = Date.now();
  await until('a later time', () => Date.now() > timeMs + 1);
  await shipping.put('user/ann', 'overwritten');
  await shipping.stop();
  for (const name of readdirSync(folder))
    expect([name.slice(-4), readFileSync(join(folder, name)).includes('ann@')]).toEqual(['.age', false]);

  const options = { endpoints: [cluster.address(1)], env: { KVORUM_BACKUP_IDENTITY: keyFile } };
  const time = new Date(timeMs).toISOString();
  const [withoutKey, drill, early, late] = await Promise.all([
    restore(folder, '--latest'),
    run(['backup', 'drill', '--to', folder, '--time', time, '--check', '--json'], options),
    restore(folder, '--identity', keyFile, '--time', '1d', '--dry-run'),
    restore(folder, '--identity', keyFile, '--revision', 1_000),
  ]);
  expect(withoutKey).toMatchObject(failure(2, 'IDENTITY_MISSING'));
  expect(JSON.parse(drill.stdout)).toMatchObject({ revision, keys: 1 });
  expect(early).toMatchObject(failure(1, 'the earliest moment that'));
  expect(late).toMatchObject(failure(1, 'The latest moment that can be restored is revision'));
  const words = ['--prefix', 'user/', '--overwrite', '--yes', '--revision', String(revision)];
  expect(await run(['backup', 'restore', folder, ...words], options)).toMatchObject({ status: 0 });
  expect((await client.kv.get('user/ann'))?.text()).toBe('ann@example.org');
});

test('a destination that is down delays no write, and a resulting gap is reported and gets a full backup', async () => {
  await using cluster = await InProcessCluster.start(1, { logEntriesMax: 40, logEntriesKept: 5 });
  await using client = connect(cluster.address(await cluster.leader()));
  const folder = join(temporaryDirectory(), 'mounted');
  mkdirSync(folder);
  const shipping = new Shipping(client, inFolder(folder));
  await shipping.based(1);
  const before = await shipping.put('before');
  await shipping.stop();
  renameSync(folder, `${folder}-away`);
  shipping.start();
  await until('the failure', () => shipping.events.some(({ kind }) => kind === 'shipping-failed'));
  const { revision: lost } = await client.kv.put('lost', '');
  const { lastIndex } = (await shipping.ranges())[0]!;
  await until('the compaction', async () => {
    await client.kv.put('filler', '');
    return (cluster.nodes.get(1)?.status().firstIndex ?? 0) > lastIndex + 10;
  });
  // While this lock is held, no full backup can start.
  const held = await client.locks.mutex('kvorum/backup/main/at-work').lock();
  renameSync(`${folder}-away`, folder);
  const alarm = (): string | undefined =>
    cluster.nodes
      .get(1)
      ?.status()
      .alarms.find(({ code }) => code === 'BACKUP_LATE')?.message;
  expect(await until('the alarm', alarm)).toContain('has a gap');
  await held[Symbol.asyncDispose]();
  await shipping.based(2);
  const after = await shipping.put('after');
  await shipping.stop();
  expect(shipping.events).toContainEqual(expect.objectContaining({ kind: 'gap', index: lastIndex }));
  expect(alarm()).toBeUndefined();
  expect(await (await fetch(`http://${cluster.address(1)}/metrics`)).text()).toMatch(
    /^kvorum_backup_log_gaps 1$/m,
  );
  expect(
    await Promise.all([before, lost, after].map((each) => restore(folder, '--revision', each))),
  ).toMatchObject([restored(before), failure(5, `log entries ${lastIndex + 1} to `), restored(after)]);
});

test('segments are pruned with their backups, and a lost last segment starts a new full backup', async () => {
  const { client } = await openCluster(1);
  const folder = temporaryDirectory();
  const rules = { ...DEFAULT_RETENTION, last: 2 };
  const shipping = new Shipping(client, new FolderTarget(folder, rules, BERLIN));
  await shipping.based(1);
  const pruned = await shipping.put('a');
  const second = await shipping.takeBackup();
  const kept = await shipping.put('b');
  const [oldest] = await listSegments(join(folder, 'log'));
  rmSync(join(folder, backupsIn(folder)[0]!));
  await shipping.takeBackup();
  const segments = await listSegments(join(folder, 'log'));
  expect(segments[0]!.afterIndex).toBeGreaterThan(oldest!.afterIndex);
  expect(await shipping.ranges()).toMatchObject([
    { afterIndex: segments[0]!.afterIndex, from: { revision: second?.revision } },
  ]);
  expect(await Promise.all([pruned, kept].map((each) => restore(folder, '--revision', each)))).toMatchObject([
    failure(1, `can restore is revision ${second?.revision}`),
    restored(kept),
  ]);
  await shipping.stop();
  rmSync(join(folder, 'log'), { recursive: true });
  shipping.start();
  await until(
    'the new range',
    async () => (await shipping.ranges()).find(({ followsGap }) => followsGap)?.from,
  );
  expect(shipping.events).toContainEqual(
    expect.objectContaining({ reason: expect.stringContaining('is missing') }),
  );
});

test('a restored cluster shares the directory with its predecessor, and their logs are never mixed', async () => {
  const { client } = await openCluster(1);
  const folder = temporaryDirectory();
  const old = new Shipping(client, inFolder(folder));
  await old.based(1);
  const base = join(folder, backupsIn(folder)[0]!);
  // These entries have the same indexes as those of the restored cluster.
  for (let count = 0; count < 100; count++) await client.kv.put('bad deployment', '');
  const oldRevision = await old.put('old');
  await old.stop();
  await using successor = await DrillCluster.start(createReadStream(base));
  await using later = connect(successor.address);
  const shipping = new Shipping(later, inFolder(folder));
  await shipping.based(2);
  const revision = await shipping.put('new');
  await shipping.stop();
  expect(
    await Promise.all([
      restore(folder, '--revision', revision),
      restore(folder, '--revision', oldRevision),
      restore(base, '--latest'),
    ]),
  ).toMatchObject([restored(revision), restored(oldRevision), restored(oldRevision)]);
  const latest = await run(['backup', 'drill', folder, '--latest', '--check', '--json']);
  expect(JSON.parse(latest.stdout)).toMatchObject({ keys: 1 });
});

test('a later backup of the same day deletes no backup that a recoverable range starts from', async () => {
  const { client } = await openCluster(1);
  const folder = temporaryDirectory();
  const shipping = new Shipping(client, new FolderTarget(folder, DEFAULT_RETENTION, BERLIN));
  await shipping.based(1);
  const first = await shipping.put('a');
  await shipping.stop();
  await new BackupsClient(client).endLog('main');
  shipping.start();
  await shipping.based(2);
  const second = await shipping.put('b');
  await shipping.takeBackup();
  expect(await Promise.all([first, second].map((each) => restore(folder, '--revision', each)))).toMatchObject(
    [restored(first), restored(second)],
  );
});

test('a moment after the end of the log gets no advice to restore a later backup', async () => {
  const { client } = await openCluster(1);
  const folder = temporaryDirectory();
  const shipping = new Shipping(client, inFolder(folder));
  await shipping.based(1);
  const shipped = await shipping.put('a');
  await shipping.stop();
  const { revision: wanted } = await client.kv.put('b', '');
  await client.kv.put('bad deployment', '');
  await shipping.takeBackup();
  const { stderr } = await run([
    'backup',
    'restore',
    folder,
    temporaryDirectory(),
    '--revision',
    `${wanted}`,
  ]);
  const [, source = ''] = /give (\S+) with --latest/.exec(stderr) ?? [];
  // The shipper may also have shipped its own record of the last segment.
  const latest = Number(/can be restored is revision (\d+)/.exec(stderr)?.[1]);
  expect(latest).toBeGreaterThanOrEqual(shipped);
  expect(latest).toBeLessThan(wanted);
  expect(await restore(source, '--latest')).toMatchObject(restored(latest));
});

test('only the log that --keep-log needs is kept, though its older backups stay', async () => {
  const { client } = await openCluster(1);
  const folder = temporaryDirectory();
  const shipping = new Shipping(
    client,
    new FolderTarget(folder, { ...DEFAULT_RETENTION, last: 9, logMs: 0 }, BERLIN),
  );
  await shipping.based(1);
  await shipping.put('a');
  const newest = await shipping.takeBackup();
  expect(await shipping.ranges()).toMatchObject([{ from: { revision: newest?.revision } }]);
  expect(readdirSync(folder).filter((name) => name.endsWith('.backup'))).toHaveLength(2);
  expect(await restore(folder, '--revision', await shipping.put('b'))).toMatchObject({ status: 0 });
});

test('a restore names a truncated segment, skips a damaged backup, and warns of a later erasure', async () => {
  const { client } = await openCluster(1);
  const folder = temporaryDirectory();
  const shipping = new Shipping(client, inFolder(folder));
  await shipping.based(1);
  const second = await shipping.takeBackup();
  truncateSync(join(folder, second!.file), 400);
  const revision = await shipping.put('user/ann');
  await client.kv.delete('user/ann');
  await client.past.erase();
  await until('the erasure', async () => (await client.past.erasures()).erasures[0]);
  await shipping.put('later');
  await shipping.stop();
  const ended = await restore(folder, '--revision', revision);
  expect(ended).toMatchObject(restored(revision));
  expect(ended.stderr).toMatch(/starting from an older backup[^]*from before the erasure/);
  const { path } = (await listSegments(join(folder, 'log'))).find((each) =>
    readFileSync(each.path).includes('user/ann'),
  )!;
  truncateSync(path, 0);
  expect(await restore(folder, '--revision', revision)).toMatchObject(
    failure(5, `${basename(path)} is damaged`),
  );
});

test('a segment that disappears from the middle shortens its range, and starts a new full backup', async () => {
  const { client } = await openCluster(1);
  const folder = temporaryDirectory();
  const shipping = new Shipping(client, inFolder(folder));
  await shipping.based(1);
  await shipping.put('a');
  const intact = await shipping.takeBackup();
  for (const key of ['b', 'lost/key', 'c', 'd']) await shipping.put(key);
  const segments = await listSegments(join(folder, 'log'));
  const lost = segments.find(({ path }) => readFileSync(path).includes('lost/key'))!;
  rmSync(lost.path);
  await until('the new full backup', async () => {
    await client.kv.put('filler', '');
    return (await shipping.ranges())[1]?.from;
  });
  expect(await shipping.ranges()).toMatchObject([
    { isOpen: false, to: { revision: intact?.revision } },
    { isOpen: true, followsGap: true },
  ]);
  expect(shipping.events.filter(({ kind }) => kind === 'gap')).toMatchObject([
    { index: lost.afterIndex, reason: expect.stringContaining(`to ${lost.lastIndex} is missing`) },
  ]);
  expect(await restore(folder, '--revision', await shipping.put('after'))).toMatchObject({ status: 0 });
});
