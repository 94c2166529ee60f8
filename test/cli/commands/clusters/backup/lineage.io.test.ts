import { createWriteStream, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { expect, test } from 'vitest';
import { RecordTree } from '../../../../../src/core/records/record-tree.ts';
import { msgpackCodec } from '../../../../../src/lib/codec/msgpack-codec.ts';
import { encodeBackup, readBackup } from '../../../../../src/node/backup/backup-file.ts';
import { BackupsClient } from '../../../../../src/operations/backup/backups-client.ts';
import { replayToPoint } from '../../../../../src/operations/backup/log/replay-to-point.ts';
import { startRestored } from '../../../../operations/backup/restored-node.ts';
import { openCluster, readingOf } from '../../../../operations/backup/scheduler-fixture.ts';
import { Shipping } from '../../../../operations/backup/shipping.ts';
import { storedBackup } from '../../../../support/stored-backup.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { until } from '../../../../support/until.ts';
import { type Ended, run } from '../../../run-cli.ts';

const restore = (source: string, ...more: readonly string[]): Promise<Ended> =>
  run(['backup', 'restore', source, join(temporaryDirectory(), 'data'), '--json', ...more]);
const failure = (status: number, text: string): object => ({ status, stderr: expect.stringContaining(text) });
const backupsIn = (directory: string): readonly string[] =>
  readdirSync(directory)
    .filter((name) => name.endsWith('.backup'))
    .toSorted();

/** Copies a backup under another cluster number, as a switch to version 14 has left it. Returns the file's name. */
async function copyAs(
  directory: string,
  file: string,
  clusterNumber: number,
  revision?: number,
): Promise<string> {
  const { header, records } = await readBackup(storedBackup(join(directory, file)));
  const tree = RecordTree.untracked({ codec: msgpackCodec, openRecordsMax: 1 });
  for await (const part of records())
    for (const { key, encoded, bytes } of part) tree.load(key, encoded, bytes, 0);
  tree.track();
  const name = `kvorum-test-main-0000000${clusterNumber}-20250101T000000Z.backup`;
  const changed = { ...header, clusterNumber, revision: revision ?? header.revision, takenMs: 1 };
  await pipeline(
    encodeBackup(() => ({ header: changed, view: tree.view() })),
    createWriteStream(join(directory, name)),
  );
  return name;
}

test('the backup of a reinstalled cluster hides no earlier one, even if that cannot be read', async () => {
  const [directory, lost, empty] = [temporaryDirectory(), await openCluster(1), await openCluster(1)];
  const at = ({ cluster }: typeof lost) => ({ endpoints: [cluster.address(1)] });
  await lost.client.kv.put('users/ann', 'paid');
  await run(['backup', 'run', '--once', '--to', directory], at(lost));
  const { revision } = (await new BackupsClient(lost.client).list()).good[0]!;
  const [file = ''] = backupsIn(directory);
  const name = `test/${file.split('-')[3]}`;
  await run(['backup', 'run', '--once', '--to', directory], at(empty));
  const rollBack = ['backup', 'restore', directory, '--latest', '--prefix', 'users/', '--json'];
  const [refused, drill, chosen, own, wrong] = await Promise.all([
    restore(directory, '--latest'),
    run(['backup', 'drill', directory, '--check']),
    restore(directory, '--latest', '--from-cluster', name),
    run([...rollBack, '--exact', '--yes'], at(lost)),
    restore(join(directory, file), '--latest', '--from-cluster', name),
  ]);
  expect([refused, drill, wrong]).toMatchObject([
    failure(2, 'AMBIGUOUS_HISTORY'),
    failure(2, '--from-cluster'),
    failure(2, 'BAD_USAGE'),
  ]);
  expect(drill.stderr).toMatch(
    new RegExp(
      `${name}  1 backup, the newest with .*B at revision ${revision}; from .* until .*; no recorded parent`,
    ),
  );
  expect([chosen, own].map(({ stdout }) => JSON.parse(stdout))).toMatchObject([
    { revision },
    { removed: 0, unchanged: 1 },
  ]);
  expect(JSON.parse((await run([...rollBack, '--from-cluster', name], at(empty))).stdout)).toMatchObject({
    restored: 1,
  });
  writeFileSync(join(directory, file), 'damaged');
  expect(await restore(directory, '--latest')).toMatchObject(failure(2, 'none readable'));
});

test('a restored cluster undoes a window before and across its fork, but none that only its parent had', async () => {
  const [directory, { client }] = [temporaryDirectory(), await openCluster(1)];
  for (const key of ['k/a', 'k/b']) await client.kv.put(key, 'good');
  const old = new Shipping(client, directory);
  await old.based(1);
  const revision = await old.put('k/a', 'bad');
  const abandoned = await old.put('k/c', 'only in the parent');
  await old.stop();
  const point = { target: { revision, wallMs: Infinity }, isLatest: false, modules: [] };
  await using restored = await startRestored(
    (await replayToPoint(directory, point, readingOf())).replay.encode(),
  );
  const shipping = new Shipping(restored.client, directory);
  await shipping.based(2);
  const last = await shipping.put('k/b', 'bad');
  const undo = (revisions: string): Promise<Ended> =>
    run(['backup', 'undo', '--prefix', 'k/', '--revisions', revisions, '--yes', '--json'], {
      endpoints: [restored.node.address],
    });
  expect(await undo(`${abandoned}`)).toMatchObject(failure(1, "not in this cluster's history"));
  expect((await undo(`${revision}`)).stdout).toContain('"reverted":1,"removed":0,"unchanged":0');
  expect((await undo(`${revision}-${last}`)).stdout).toContain('"reverted":1,"removed":0,"unchanged":1');
  await shipping.stop();
  expect(await restore(directory, '--latest')).toMatchObject({ status: 0, stderr: '' });
});

test('a backup under a former number counts only if the records name it, or it is adopted', async () => {
  const [directory, { cluster, client }] = [temporaryDirectory(), await openCluster(1)];
  const backup = (...words: readonly string[]): Promise<Ended> =>
    run(['backup', ...words], { endpoints: [cluster.address(1)] });
  const once = ['run', '--once', '--to', directory, '--keep-last', '9'];
  await client.kv.put('secret', '');
  await backup(...once);
  const [own = ''] = backupsIn(directory);
  const [named, adopted, foreign] = [
    await copyAs(directory, own, 1),
    await copyAs(directory, own, 2),
    await copyAs(directory, own, 3, 1_000),
  ];
  const report = { plan: 'main', slotMs: 0, tookMs: 1, host: 'a', place: directory, revision: 1 };
  await new BackupsClient(client).report({
    ...report,
    file: named,
    bytes: statSync(join(directory, named)).size,
  });
  await client.kv.delete('secret');
  await client.past.erase();
  await until('the erasure', async () => (await client.past.erasures()).erasures[0]);
  await backup(...once);
  const warnings = await Promise.all(
    [named, adopted].map((file) => restore(join(directory, file), '--dry-run')),
  );
  expect(warnings.map(({ stderr }) => stderr.includes('before the erasure'))).toEqual([true, false]);
  const prune = [
    'prune',
    '--keep-last',
    '1',
    '--keep-daily',
    '0',
    '--keep-weekly',
    '0',
    '--keep-monthly',
    '0',
    '--json',
  ];
  expect(JSON.parse((await backup(...prune, '--dry-run')).stdout).gone).toEqual([own, named]);
  expect(await backup(...once, '--adopt', 'test/00000003')).toMatchObject(
    failure(2, 'is from another cluster'),
  );
  expect(await backup(...once, '--adopt', 'other/00000002')).toMatchObject(
    failure(2, "this cluster's id is test"),
  );
  expect(await backup(...once, '--adopt', 'test/00000002')).toMatchObject({ status: 0 });
  const { stderr } = await restore(directory, '--latest');
  expect(stderr.match(/test\/[0-9a-f]{8}/g)?.toSorted()).toEqual([
    'test/00000003',
    `test/${own.split('-')[3]}`,
  ]);
  await backup(...prune, '--yes');
  expect(backupsIn(directory)).toEqual([foreign, expect.stringContaining(own.split('-')[3]!)]);
});
