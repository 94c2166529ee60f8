import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { replayToPoint } from '../../../src/operations/backup/log/replay-to-point.ts';
import { openStorage } from '../../../src/operations/backup/storage/open-storage.ts';
import { run } from '../../cli/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { DENIED, S3Server } from './s3-server.ts';
import { directoryTarget, openCluster, readingOf } from './scheduler-fixture.ts';
import { Shipping } from './shipping.ts';

const TO = 's3://bucket/main';

async function open({ lags = false } = {}) {
  const [s3, { cluster, client }] = [await S3Server.start(), await openCluster(1)];
  s3.lags = lags;
  const storage = await openStorage(TO);
  const shipping = new Shipping(client, directoryTarget(client, TO, [], storage));
  await shipping.based(1);
  const status = () => cluster.nodes.get(1)!.status();
  return {
    s3,
    client,
    shipping,
    status,
    verified: (revision: number) =>
      until('the check', () => (status().counts['verifiedToRevision'] ?? 0) >= revision),
    backup: (...words: readonly string[]) =>
      run(['backup', ...words], { endpoints: [cluster.address(1)], env: s3.env }),
    async restore(revision = Infinity) {
      const point = { target: { revision, wallMs: Infinity }, isLatest: revision === Infinity, modules: [] };
      return (await replayToPoint(TO, point, readingOf(storage))).replay.header.revision;
    },
  };
}

test('a range is verified only up to the last check, and failing checks raise the alarm until one succeeds', async () => {
  const { s3, shipping, status, verified } = await open();
  await verified(await shipping.put('a'));
  s3.faultOf = ({ method }) => (method === 'PUT' ? undefined : DENIED);
  expect((await until('the alarm', () => status().alarms[0])).message).toMatch(
    /cannot be verified: .*s3:(ListBucket|GetObject)/,
  );
  const revision = await shipping.put('b');
  expect(status().counts).toMatchObject({ recoverableToRevision: revision, recoverableVerified: 0 });
  s3.faultOf = () => undefined;
  await verified(revision);
  expect([status().alarms, await shipping.ranges()]).toMatchObject([[], [{ isOpen: true }]]);
});

test('a lagging listing causes no gap, even for the next process, but a segment that is gone does', async () => {
  const { s3, shipping, status, verified } = await open({ lags: true });
  await shipping.put('a');
  await shipping.stop();
  shipping.start();
  const revision = await shipping.put('b');
  const last = s3.keys(/\.log$/).at(-1);
  await until(
    'two checks',
    () => s3.calls.filter(({ method, key }) => method === 'HEAD' && key === last).length > 1,
  );
  expect([status().counts['recoverableVerified'], await shipping.ranges()]).toMatchObject([
    0,
    [{ isOpen: true }],
  ]);
  s3.catchUp();
  await verified(revision);
  s3.objects.delete(last!);
  await shipping.based(2);
});

test('an archived backup is named, and stops only the moments that need it', async () => {
  const { s3, shipping, status, backup, restore } = await open();
  const early = await shipping.put('a');
  await shipping.put('b');
  const second = await shipping.takeBackup();
  const late = await shipping.put('c');
  s3.objects.get(s3.keys(/\.backup$/)[0]!)!.isArchived = true;
  await until('the correction', () => status().counts['recoverableFromRevision'] === second?.revision);
  await shipping.stop();
  expect(await restore()).toBeGreaterThanOrEqual(late);
  await expect(restore(early)).rejects.toMatchObject({ code: 'S3_ARCHIVED' });
  expect(JSON.parse((await backup('list', TO, '--json')).stdout).backups).toMatchObject([
    { state: 'readable' },
    { state: 'archived' },
  ]);
  const segment = s3.keys(/\.log$/).findLast((key) => s3.objects.has(key))!;
  s3.objects.get(segment)!.isArchived = true;
  expect(await restore(second?.revision)).toBe(second?.revision);
  await expect(restore()).rejects.toMatchObject({
    code: 'S3_ARCHIVED',
    message: expect.stringContaining(segment),
  });
});

test('--latest refuses if a backup that cannot be read may be later than the log', async () => {
  const { s3, client, shipping, restore } = await open();
  const covered = await shipping.takeBackup();
  await shipping.put('a');
  await shipping.stop();
  await client.kv.put('b', '');
  const newest = await shipping.takeBackup();
  s3.faultOf = ({ key }) => (key === `main/${newest?.file}` ? DENIED : undefined);
  await expect(restore()).rejects.toMatchObject({
    code: 'S3_DENIED',
    message: expect.stringContaining('may be later'),
  });
  s3.faultOf = ({ key }) => (key === `main/${covered?.file}` ? DENIED : undefined);
  expect(await restore()).toBe(newest?.revision);
});

test('locked and unreadable files are named, and all others are pruned', async () => {
  const { s3, shipping, backup } = await open();
  for (const key of ['a', 'b', 'c', 'd']) await shipping.put(key).then(() => shipping.takeBackup());
  await shipping.put('e');
  await shipping.stop();
  const [[, unreadable, , locked, newest], [segment]] = [s3.keys(/\.backup$/), s3.keys(/\.log$/)];
  s3.faultOf = ({ method, key }) =>
    key === unreadable ? DENIED : method === 'DELETE' && key === locked ? [400, 'InvalidRequest'] : undefined;
  expect(await backup('prune', '--keep-last', '1', '--keep-log', '0s', '--yes')).toMatchObject({
    status: 5,
    stderr: expect.stringMatching(new RegExp(`${unreadable}.*${locked}`)),
  });
  expect([s3.keys(/\.backup$/), s3.objects.has(segment!)]).toEqual([[unreadable, locked, newest], false]);
});

test('a restore finds the successor of a backup that is pruned after the listing', async () => {
  const { cluster, client } = await openCluster(1);
  const directory = temporaryDirectory();
  const save = async (name: string): Promise<number> => {
    const { revision } = await client.kv.put('name', name);
    await run(['backup', 'save', join(directory, name)], { endpoints: [cluster.address(1)] });
    return revision;
  };
  await save('old.backup');
  await save('pruned.backup');
  // This file is missing too, but stays in every listing.
  symlinkSync('missing', join(directory, 'link.backup'));
  const storage = await openStorage(directory);
  const listing = await storage.list(directory);
  vi.spyOn(storage, 'list').mockResolvedValueOnce(listing);
  const revision = await save('new.backup');
  rmSync(join(directory, 'pruned.backup'));
  const point = { target: { revision: Infinity, wallMs: Infinity }, isLatest: true, modules: [] };
  const { replay } = await replayToPoint(directory, point, readingOf(storage));
  expect(replay.header.revision).toBeGreaterThanOrEqual(revision);
});
