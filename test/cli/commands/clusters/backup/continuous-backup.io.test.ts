import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { expect, onTestFinished, test } from 'vitest';
import { DrillCluster } from '../../../../../cluster/drill-cluster.ts';
import { programPath } from '../../../../../cluster/spawn-process.ts';
import { connect } from '../../../../../src/client/client.ts';
import { nodeConfig } from '../../../../../src/node/config.ts';
import { startNode } from '../../../../../src/node/node.ts';
import { BackupsClient } from '../../../../../src/operations/backup/backups-client.ts';
import { listSegments } from '../../../../../src/operations/backup/log/segment-names.ts';
import { PipeTarget } from '../../../../../src/operations/backup/plan/pipe-target.ts';
import { UserCommand } from '../../../../../src/operations/backup/plan/user-command.ts';
import { DiskStorage } from '../../../../../src/operations/backup/storage/disk-storage.ts';
import { fill, plainTickets, ticket, tickets } from '../../../../client/collection/fixture.ts';
import { InProcessCluster } from '../../../../node/in-process-cluster.ts';
import { backupsIn, openCluster } from '../../../../operations/backup/scheduler-fixture.ts';
import { Shipping } from '../../../../operations/backup/shipping.ts';
import { freePorts } from '../../../../support/free-ports.ts';
import { storedBackup } from '../../../../support/stored-backup.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { type Ended, run } from '../../../run-cli.ts';

const segmentsIn = (directory: string): ReturnType<typeof listSegments> =>
  listSegments(new DiskStorage(), join(directory, 'log'));
const contains = (path: string, text: string): boolean => gunzipSync(readFileSync(path)).includes(text);
const restore = (source: string, ...more: readonly (string | number)[]): Promise<Ended> =>
  run(['backup', 'restore', source, join(temporaryDirectory(), 'data'), '--json', ...more.map(String)]);
const failure = (status: number, text: string): object => ({ status, stderr: expect.stringContaining(text) });
const restored = (revision: number): object => ({
  status: 0,
  stdout: expect.stringContaining(`"revision":${revision},`),
});
const inAllWays = (...words: readonly string[]): Promise<readonly Ended[]> =>
  Promise.all([
    restore(words[0]!, ...words.slice(1)),
    restore(words[0]!, ...words.slice(1), '--dry-run'),
    run(['backup', 'drill', ...words, '--check']),
  ]);
const pipeTo = (directory: string): PipeTarget =>
  new PipeTarget(new UserCommand('--pipe', `sh -c 'cat > ${directory}/$KVORUM_BACKUP_FILE'`, process.env));

test('a restore to the middle of a backfill completes the index, and no command omits collections silently', async () => {
  const { cluster, client } = await openCluster(1);
  const [backupDirectory, directory] = [temporaryDirectory(), temporaryDirectory()];
  const shipping = new Shipping(client, backupDirectory);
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
    run([
      'backup',
      'restore',
      backupDirectory,
      join(directory, 'data'),
      '--revision',
      String(revision),
      '--json',
    ]),
    run(['backup', 'verify', file]),
    run(['backup', 'drill', file, '--check', '--json']),
    run(['backup', 'restore', file, '--all'], options),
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
  const [directory, keyFile] = [temporaryDirectory(), join(temporaryDirectory(), 'key')];
  const key = await generateX25519Identity();
  writeFileSync(keyFile, key);
  const command = new UserCommand('--pipe', `sh -c 'cat > ${directory}/$KVORUM_BACKUP_FILE'`, process.env);
  const shipping = new Shipping(client, new PipeTarget(command, [await identityToRecipient(key)]));
  await shipping.based(1);
  const revision = await shipping.put('user/ann', 'ann@example.org');
  const timeMs = Date.now();
  await until('a later time', () => Date.now() > timeMs + 1);
  await shipping.put('user/ann', 'overwritten');
  await shipping.stop();
  for (const name of readdirSync(directory))
    expect([name.slice(-4), readFileSync(join(directory, name)).includes('ann@')]).toEqual(['.age', false]);

  const options = { endpoints: [cluster.address(1)], env: { KVORUM_BACKUP_IDENTITY: keyFile } };
  const time = new Date(timeMs).toISOString();
  const [withoutKey, drill, early, late] = await Promise.all([
    restore(directory, '--latest'),
    run(['backup', 'drill', '--to', directory, '--time', time, '--check', '--json'], options),
    restore(directory, '--identity', keyFile, '--time', '1d', '--dry-run'),
    restore(directory, '--identity', keyFile, '--revision', 1_000),
  ]);
  expect(withoutKey).toMatchObject(failure(2, 'IDENTITY_MISSING'));
  expect(JSON.parse(drill.stdout)).toMatchObject({ revision, keys: 1 });
  expect(early).toMatchObject(failure(1, 'the earliest moment that'));
  expect(late).toMatchObject(failure(1, 'The latest moment that can be restored is revision'));
  const words = ['--prefix', 'user/', '--overwrite', '--yes', '--revision', String(revision)];
  expect(await run(['backup', 'restore', directory, ...words], options)).toMatchObject({ status: 0 });
  expect((await client.kv.get('user/ann'))?.text()).toBe('ann@example.org');
});

test('a destination that is down delays no write, and a resulting gap is reported and gets a full backup', async () => {
  await using cluster = await InProcessCluster.start(1, { logEntriesMax: 40, logEntriesKept: 5 });
  await using client = connect(cluster.address(await cluster.leader()));
  const directory = join(temporaryDirectory(), 'mounted');
  mkdirSync(directory);
  const shipping = new Shipping(client, directory);
  await shipping.based(1);
  const before = await shipping.put('before');
  await shipping.stop();
  renameSync(directory, `${directory}-away`);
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
  // A running process may still hold the entries that it could not store.
  await shipping.stop();
  renameSync(`${directory}-away`, directory);
  shipping.start();
  const alarm = (): string | undefined =>
    cluster.nodes
      .get(1)
      ?.status()
      .alarms.find(({ code }) => code === 'BACKUP_LATE')?.message;
  // Until then, the failed checks may have raised the alarm.
  await until('the alarm for the gap', () => alarm()?.includes('has a gap'));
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
    await Promise.all([before, lost, after].map((each) => restore(directory, '--revision', each))),
  ).toMatchObject([restored(before), failure(5, `log entries ${lastIndex + 1} to `), restored(after)]);
});

test('segments are pruned with their backups, and a lost last segment starts a new full backup', async () => {
  const { client } = await openCluster(1);
  const directory = temporaryDirectory();
  const shipping = new Shipping(client, directory, { last: 2 });
  await shipping.based(1);
  const pruned = await shipping.put('a');
  const second = await shipping.takeBackup();
  const kept = await shipping.put('b');
  const [oldest] = await segmentsIn(directory);
  rmSync(join(directory, backupsIn(directory)[0]!));
  await shipping.takeBackup();
  const segments = await segmentsIn(directory);
  expect(segments[0]!.afterIndex).toBeGreaterThan(oldest!.afterIndex);
  expect(await shipping.ranges()).toMatchObject([
    { afterIndex: segments[0]!.afterIndex, from: { revision: second?.revision } },
  ]);
  expect(
    await Promise.all([pruned, kept].map((each) => restore(directory, '--revision', each))),
  ).toMatchObject([failure(1, `can restore is revision ${second?.revision}`), restored(kept)]);
  await shipping.stop();
  rmSync(join(directory, 'log'), { recursive: true });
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
  const directory = temporaryDirectory();
  const old = new Shipping(client, directory);
  await old.based(1);
  const base = join(directory, backupsIn(directory)[0]!);
  // These entries have the same indexes as those of the restored cluster.
  for (let count = 0; count < 100; count++) await client.kv.put('bad deployment', '');
  const oldRevision = await old.put('old');
  await old.stop();
  await using successor = await DrillCluster.start(storedBackup(base));
  await using later = connect(successor.address);
  const shipping = new Shipping(later, directory);
  await shipping.based(2);
  const revision = await shipping.put('new');
  await shipping.stop();
  expect(
    await Promise.all([
      restore(directory, '--revision', revision),
      restore(directory, '--revision', oldRevision),
      restore(base, '--latest'),
    ]),
  ).toMatchObject([restored(revision), restored(oldRevision), restored(oldRevision)]);
  const latest = await run(['backup', 'drill', directory, '--latest', '--check', '--json']);
  expect(JSON.parse(latest.stdout)).toMatchObject({ keys: 1 });
});

test('a later backup of the same day deletes no backup that a recoverable range starts from', async () => {
  const { client } = await openCluster(1);
  const directory = temporaryDirectory();
  const shipping = new Shipping(client, directory, {});
  await shipping.based(1);
  const first = await shipping.put('a');
  await shipping.stop();
  await new BackupsClient(client).endLog('main');
  shipping.start();
  await shipping.based(2);
  const second = await shipping.put('b');
  await shipping.takeBackup();
  expect(
    await Promise.all([first, second].map((each) => restore(directory, '--revision', each))),
  ).toMatchObject([restored(first), restored(second)]);
});

test('a moment after the end of the log gets no advice to restore a later backup', async () => {
  const { client } = await openCluster(1);
  const directory = temporaryDirectory();
  const shipping = new Shipping(client, directory);
  await shipping.based(1);
  const shipped = await shipping.put('a');
  await shipping.stop();
  const { revision: wanted } = await client.kv.put('b', '');
  await client.kv.put('bad deployment', '');
  await shipping.takeBackup();
  const { stderr } = await run([
    'backup',
    'restore',
    directory,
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
  const directory = temporaryDirectory();
  const shipping = new Shipping(client, directory, { last: 9, logMs: 0 });
  await shipping.based(1);
  await shipping.put('a');
  const newest = await shipping.takeBackup();
  expect(await shipping.ranges()).toMatchObject([{ from: { revision: newest?.revision } }]);
  expect(readdirSync(directory).filter((name) => name.endsWith('.backup'))).toHaveLength(2);
  expect(await restore(directory, '--revision', await shipping.put('b'))).toMatchObject({ status: 0 });
});

test('a restore names a truncated segment, skips a damaged backup, and warns of a later erasure', async () => {
  const { client } = await openCluster(1);
  const directory = temporaryDirectory();
  const shipping = new Shipping(client, directory);
  await shipping.based(1);
  const second = await shipping.takeBackup();
  truncateSync(join(directory, second!.file), 400);
  const revision = await shipping.put('user/ann');
  await client.kv.delete('user/ann');
  await client.past.erase();
  await until('the erasure', async () => (await client.past.erasures()).erasures[0]);
  await shipping.put('later');
  await shipping.stop();
  const ended = await restore(directory, '--revision', revision, '--restore-erased');
  expect(ended).toMatchObject(restored(revision));
  expect(ended.stderr).toMatch(/starting from an older backup[^]*from before the erasure/);
  const { path } = (await segmentsIn(directory)).find((each) => contains(each.path, 'user/ann'))!;
  truncateSync(path, 0);
  expect(await restore(directory, '--revision', revision)).toMatchObject(
    failure(5, `${basename(path)} is damaged`),
  );
});

test('a segment that disappears from the middle shortens its range, and starts a new full backup', async () => {
  const { client } = await openCluster(1);
  const directory = temporaryDirectory();
  const shipping = new Shipping(client, directory);
  await shipping.based(1);
  await shipping.put('a');
  const intact = await shipping.takeBackup();
  for (const key of ['b', 'lost/key', 'c', 'd']) await shipping.put(key);
  const segments = await segmentsIn(directory);
  const lost = segments.find(({ path }) => contains(path, 'lost/key'))!;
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
  expect(await restore(directory, '--revision', await shipping.put('after'))).toMatchObject({ status: 0 });
});

test('a dry run, a restore and a drill refuse and warn alike, and an interrupted restore can be repeated', async () => {
  const { cluster, client } = await openCluster(1);
  const directory = temporaryDirectory();
  await client.kv.put('user/ann', 'x');
  const options = { endpoints: [cluster.address(1)] };
  const backUp = ['backup', 'run', '--once', '--to', directory, '--keep-last', '9'];
  await run(backUp, options);
  const [good, cut] = [join(directory, backupsIn(directory)[0]!), join(directory, 'cut')];
  writeFileSync(cut, readFileSync(good).subarray(0, -4));
  await client.kv.delete('user/ann');
  await client.past.erase();
  await until('the erasure', async () => (await client.past.erasures()).erasures[0]);
  await run(backUp, options);
  const [refused, warned] = [failure(2, 'Add --restore-erased'), failure(0, 'from before the erasure')];
  const corrupt = failure(5, 'BACKUP_CORRUPT');
  // A drill keeps no data, so it only warns of the erasure.
  expect(await inAllWays(good)).toMatchObject([refused, refused, warned]);
  expect(await inAllWays(cut)).toMatchObject([refused, refused, corrupt]);
  for (const flags of [['--restore-erased'], ['--restore-erased', '--dry-run']]) {
    expect(await restore(good, ...flags)).toMatchObject(warned);
    expect(await restore(cut, ...flags)).toMatchObject(corrupt);
  }
  for (const [words, outcome] of [
    [[join(directory, 'none')], failure(2, 'there is no file')],
    [[directory, '--latest'], failure(0, 'there is no shipped log after')],
  ] as const)
    expect(await inAllWays(...words)).toMatchObject([outcome, outcome, outcome]);

  const volume = temporaryDirectory();
  mkdirSync(join(volume, 'lost+found'));
  const interrupted = spawn(process.execPath, [programPath(), 'backup', 'restore', '-', volume]);
  onTestFinished(() => void interrupted.kill('SIGKILL'));
  interrupted.stdin.write(gunzipSync(readFileSync(good)).subarray(0, -40));
  await until('the first records', () => readdirSync(volume).includes('state'));
  interrupted.kill('SIGKILL');
  await once(interrupted, 'exit');
  const node = ['node', '--dir', volume, '--id', '1', '--members', '1=127.0.0.1:1', '--cluster-id', 'c'];
  expect(await run(node)).toMatchObject(failure(4, 'a restore that was interrupted'));
  expect(await run(['backup', 'restore', good, volume, '--restore-erased'])).toMatchObject({ status: 0 });
  expect(await run(['backup', 'restore', good, volume, '--dry-run'])).toMatchObject(
    failure(2, 'holds node 1'),
  );
});

test('prune previews and deletes by the retention of the plan, and list reads a destination without a cluster', async () => {
  const { cluster, client } = await openCluster(1);
  const directory = temporaryDirectory();
  const shipping = new Shipping(client, directory);
  await shipping.based(1);
  await shipping.put('a');
  const newest = await shipping.takeBackup();
  const revision = await shipping.put('b');
  await shipping.stop();
  const prune = (...words: readonly string[]): Promise<Ended> =>
    run(['backup', 'prune', '--json', ...words], { endpoints: [cluster.address(1)] });
  const [oldest] = backupsIn(directory);
  const tight = ['--keep-last', '1', '--keep-log', '0s'];
  expect(JSON.parse((await prune()).stdout)).toEqual({ backups: [], segments: 0, kept: 2 });
  expect(JSON.parse((await prune(...tight, '--dry-run')).stdout).gone).toEqual([
    oldest,
    expect.stringContaining('log segment'),
  ]);
  expect(await prune(...tight)).toMatchObject(failure(2, 'NOT_CONFIRMED'));
  // A truncated backup is no reason to delete an older one.
  const [path, whole] = [join(directory, newest!.file), readFileSync(join(directory, newest!.file))];
  writeFileSync(path, whole.subarray(0, -1));
  expect(JSON.parse((await prune(...tight, '--yes')).stdout)).toEqual({ backups: [], segments: 0, kept: 1 });
  writeFileSync(path, whole);
  expect(JSON.parse((await prune(...tight, '--yes')).stdout)).toMatchObject({ backups: [oldest], kept: 1 });
  expect(await shipping.ranges()).toMatchObject([{ from: { revision: newest?.revision } }]);
  expect(await restore(directory, '--revision', revision)).toMatchObject(restored(revision));
  expect(JSON.parse((await run(['backup', 'list', directory, '--json'])).stdout).backups).toMatchObject([
    { file: newest?.file, bytes: newest?.bytes, revision: newest?.revision, logUntil: expect.any(String) },
  ]);
});

test('a pipe destination is shown as unverified, and another command gets a new full backup', async () => {
  const { cluster, client } = await openCluster(1);
  const first = new Shipping(client, pipeTo(temporaryDirectory()));
  await first.based(1);
  await first.stop();
  const directory = temporaryDirectory();
  const second = new Shipping(client, pipeTo(directory));
  await second.based(2);
  const revision = await second.put('a');
  await second.stop();
  expect(await restore(directory, '--revision', revision)).toMatchObject(restored(revision));
  expect((await run(['status'], { endpoints: [cluster.address(1)] })).stderr).toMatch(
    /point-in-time restore: .*, unverified/,
  );
});
