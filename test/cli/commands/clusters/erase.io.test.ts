import { join } from 'node:path';
import { expect, test } from 'vitest';
import { DrillCluster } from '../../../../cluster/drill-cluster.ts';
import { connect } from '../../../../src/client/client.ts';
import { defineCollection, field } from '../../../../src/index.ts';
import { nodeConfig } from '../../../../src/node/config.ts';
import { startNode } from '../../../../src/node/node.ts';
import { LogStore } from '../../../../src/node/storage/log/log-store.ts';
import { InProcessCluster } from '../../../node/in-process-cluster.ts';
import {
  createScheduler,
  FastForwardClock,
  openCluster,
} from '../../../operations/backup/scheduler-fixture.ts';
import { addUser } from '../../../stress/permissions/access/role-users.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { storedBackup } from '../../../support/stored-backup.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { run } from '../../run-cli.ts';

test('erase reports its end, and restoring keys from an earlier backup then warns', async () => {
  const { cluster, client } = await openCluster(1);
  const endpoints = cluster.members.map(({ address }) => address);
  const kvorum = (...words: readonly string[]): ReturnType<typeof run> =>
    run([...words, '--timeout', '60s'], { endpoints });
  const backup = join(temporaryDirectory(), 'old.backup');
  const { revision } = await client.kv.put('person/1', 'ann');
  await kvorum('backup', 'save', backup);
  await client.kv.delete('person/1');
  expect((await kvorum('erase', '--dry-run')).stdout).toContain('the whole history');
  expect(
    await Promise.all([kvorum('erase'), kvorum('erase', '--shop-user', '999999', '--yes')]),
  ).toMatchObject([
    { status: 2, stderr: expect.stringContaining('NOT_CONFIRMED') },
    { status: 1, stderr: expect.stringContaining('there has never been a user 999999') },
  ]);
  const none = await kvorum('erase', '--status');
  expect([none.status, none.stderr]).toEqual([1, expect.stringContaining('there has been no erasure')]);

  const { status, stdout, stderr } = await kvorum('erase', '--yes', '--shop-user', '1', '--wait', '60s');
  expect(stderr).toContain('found no order or archive of user 1');
  expect([status, stdout]).toEqual([0, expect.stringMatching(/^MEMBER +ADDRESS +FILES\nn1 +\S+ +erased\n$/)]);
  expect(stderr).toMatch(
    /There is no backup plan.*\n.*\nThe erasure at revision \d+ is complete on every member\.\n$/,
  );
  await expect(client.kv.get('person/1', { revision })).rejects.toMatchObject({ code: 'REVISION_COMPACTED' });
  const refused = await kvorum('backup', 'restore', backup, '--prefix', 'person/');
  expect(refused).toMatchObject({ status: 2, stderr: expect.stringContaining('Add --restore-erased') });
  expect(await client.kv.get('person/1')).toBeUndefined();
  const restored = await kvorum('backup', 'restore', backup, '--prefix', 'person/', '--restore-erased');
  expect(restored.stderr).toMatch(/^warning: this state is from before the erasure of .*\nrestored 1 keys/);
});

test('a restore without the cluster knows of an erasure after which no backup has succeeded', async () => {
  const { client } = await openCluster(1);
  const [directory, clock] = [temporaryDirectory(), new FastForwardClock('2026-01-01T12:00Z')];
  const { signal } = new AbortController();
  await client.kv.put('person/1', 'ann');
  const report = await createScheduler(client, directory, clock).scheduler.runOnce(signal);
  await client.kv.delete('person/1');
  await client.past.erase();
  await until('the erasure', async () => (await client.past.erasures()).erasures[0]);
  const failing = createScheduler(client, directory, clock, {
    request: () => Promise.reject(new Error('cut')),
  });
  expect(await failing.scheduler.runOnce(signal)).toMatchObject({ fault: 'cut' });
  const refused = await run(['backup', 'restore', join(directory, report!.file), temporaryDirectory()]);
  expect(refused).toMatchObject({ status: 2, stderr: expect.stringContaining('Add --restore-erased') });
});

test('a restore knows of an erasure without permission for the status, and says if it cannot ask', async () => {
  const { cluster, client } = await openCluster(1);
  const [backup, endpoints] = [join(temporaryDirectory(), 'old.backup'), [cluster.address(1)]];
  await client.kv.put('person/1', 'ann');
  await run(['backup', 'save', backup], { endpoints });
  await client.kv.delete('person/1');
  await client.past.erase();
  await until('the erasure', async () => (await client.past.erasures()).erasures[0]);
  await addUser(client, 'root', { roles: ['admin'] });
  const { token } = await addUser(client, 'writer', { read: ['kv:person/'], write: ['kv:person/'] });
  await client.auth.setMode('on');
  const words = ['backup', 'restore', backup];
  const refused = await run([...words, '--prefix', 'person/'], { endpoints, env: { KVORUM_TOKEN: token } });
  expect(refused).toMatchObject({ status: 2, stderr: expect.stringContaining('Add --restore-erased') });

  const gone = `127.0.0.1:${(await freePorts(1))[0]}`;
  expect(await run([...words, temporaryDirectory()], { endpoints: [gone] })).toMatchObject({
    status: 0,
    stderr: expect.stringMatching(
      /^restored [^]*erasures are undone[^]*could not be asked whether it erased.*\n$/,
    ),
  });
});

test('a restore also knows of an erasure in a cluster that was restored from the same one', async () => {
  const { client } = await openCluster(1);
  const [backupDirectory, directory] = [temporaryDirectory(), temporaryDirectory()];
  await client.kv.put('person/1', 'ann');
  const clock = new FastForwardClock('2026-01-01T12:00Z');
  const report = await createScheduler(client, backupDirectory, clock).scheduler.runOnce(
    new AbortController().signal,
  );
  const backup = join(backupDirectory, report!.file);
  await using successor = await DrillCluster.start(storedBackup(backup), undefined);
  await using later = connect(successor.address);
  await later.kv.delete('person/1');
  await later.past.erase();
  await until('the erasure', async () => (await later.past.erasures()).erasures[0]);
  const refused = {
    status: 2,
    stderr: expect.stringMatching(/^error: this state is from before the erasure/),
  };
  const endpoints = [successor.address];
  expect(await run(['backup', 'restore', backup, '--prefix', 'none/'], { endpoints })).toMatchObject(refused);

  const clean = await createScheduler(later, backupDirectory, clock).scheduler.runOnce(
    new AbortController().signal,
  );
  expect(
    await Promise.all([
      run(['backup', 'restore', backup, join(directory, 'old')]),
      run(['backup', 'restore', join(backupDirectory, clean!.file), join(directory, 'new')]),
    ]),
  ).toMatchObject([refused, { status: 0, stderr: expect.stringMatching(/^restored revision/) }]);
});

test('erase completes on an idle cluster in which the log of a member was truncated', async () => {
  await using cluster = await InProcessCluster.create(3);
  const { members } = cluster;
  const endpoints = members.map(({ address }) => address);
  const [directory, segmentBytes] = [temporaryDirectory(), 65_536];
  const settings = {
    id: 3,
    clusterId: 'test',
    members,
    directory,
    limits: { logSegmentBytes: segmentBytes },
  };
  const startOnDisk = async (): Promise<unknown> =>
    cluster.nodes.set(
      3,
      await startNode(nodeConfig(settings), { log: { info() {}, warn() {}, error() {} } }),
    );
  const caughtUp = (revision: number): Promise<unknown> =>
    until('n3 has caught up', () => (cluster.nodes.get(3)?.status().revision ?? 0) >= revision);
  await Promise.all([cluster.startNode(1), cluster.startNode(2), startOnDisk()]);
  await using client = connect(endpoints, { timeoutMs: 60_000 });
  await caughtUp((await client.kv.put('a', '')).revision);
  await cluster.stop(3);
  await client.kv.put('missed', '');
  for (const id of [2, 1]) await cluster.stop(id);

  // Several segments of entries that only this member has, and that the next leader overwrites. They follow the last real
  // entry of their term, because Raft takes entries with the same index and term to be equal.
  const log = new LogStore({ directory: join(directory, 'log'), segmentBytes });
  const { index, term } = (await log.open()).entries.at(-1)!;
  const others = await Promise.all([1, 2].map((id) => cluster.directories.get(id)!.log.open()));
  const real = others.flatMap(({ entries }) => entries).filter((entry) => entry.term === term);
  for (let id = 1; id <= 60; id++) {
    const invented = { index: index + id, term, kind: 'command', data: new Uint8Array(4_096) } as const;
    await log.write({ id, entries: [real.find((entry) => entry.index === invented.index) ?? invented] });
  }
  await log.close();
  await Promise.all([cluster.startNode(1), cluster.startNode(2)]);
  const { revision } = await client.kv.put('b', '');
  await startOnDisk();
  await caughtUp(revision);

  const ended = await run(['erase', '--yes', '--wait', '60s', '--timeout', '60s'], { endpoints });
  expect(ended).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('n3 (waits for further log entries)'),
  });
});

test('an erasure removes the names of deleted keys and documents from the audit log, and no others', async () => {
  await using cluster = await InProcessCluster.create(1);
  const settings = { id: 1, clusterId: 'test', members: cluster.members, directory: temporaryDirectory() };
  cluster.nodes.set(1, await startNode(nodeConfig(settings), { log: { info() {}, warn() {}, error() {} } }));
  await using client = connect(cluster.endpoints, { timeoutMs: 60_000 });
  await client.auth.setMode('observe');
  const schema = { id: field.text({ max: 400 }) };
  const people = client.collection(defineCollection('people', { schema, key: 'id' }));
  const numbered = client.collection(
    defineCollection('numbered', { schema: { id: field.integer() }, key: 'id' }),
  );
  const names = [
    'ä@example.com',
    `long${'x'.repeat(300)}`,
    `cut${'🙂'.repeat(100)}`,
    `half${'🙂'.repeat(100)}`,
  ];
  for (const name of [...names.map((each) => `gone-${each}`), ...names]) {
    await client.kv.put(name, '');
    await people.insert({ id: name });
  }
  await numbered.insertMany([{ id: 7 }]);
  await client.kv.deleteRange({ prefix: 'gone-' });
  for (const name of names) await people.delete(`gone-${name}`);
  expect(await run(['erase', '--yes', '--wait', '60s'], cluster)).toMatchObject({ status: 0 });
  const text = await (await fetch(`http://${cluster.address(1)}/audit`)).text();
  expect(text).not.toContain('gone-');
  for (const kept of [
    '"people/(erased)"',
    '"(erased)"',
    '"numbered/7"',
    '"ä@',
    '"people/ä@',
    '"longx',
    '"people/longx',
    '"cut🙂',
    '"people/half🙂',
  ])
    expect(text).toContain(kept);
});

test('a pruned backup is listed as deleted', async () => {
  const { cluster, client } = await openCluster(1);
  const directory = temporaryDirectory();
  for (const time of ['2026-01-01T12:00Z', '2026-01-02T12:00Z'])
    await createScheduler(client, directory, new FastForwardClock(time)).scheduler.runOnce(
      new AbortController().signal,
    );
  const keeps = ['--keep-last=1', '--keep-daily=0', '--keep-weekly=0', '--keep-monthly=0'];
  expect(await run(['backup', 'prune', directory, ...keeps, '--yes'], cluster)).toMatchObject({ status: 0 });
  expect((await run(['backup', 'list'], cluster)).stdout).toMatch(/ good\n.* deleted\n$/);
});
