import { copyFileSync, existsSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { expect, test } from 'vitest';
import { findNewestInDirectory } from '../../../../../src/operations/backup/find-backup.ts';
import { listDestination } from '../../../../../src/operations/backup/list-destination.ts';
import { Inventory } from '../../../../../src/operations/backup/plan/inventory.ts';
import { DiskStorage } from '../../../../../src/operations/backup/storage/disk-storage.ts';
import {
  backupsIn,
  directoryTarget,
  keepLast,
  createScheduler,
  FastForwardClock,
  openCluster,
  readingOf,
} from '../../../../operations/backup/scheduler-fixture.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';
import { type Ended, run } from '../../../run-cli.ts';

const [KEY, OTHER_KEY] = [await generateX25519Identity(), await generateX25519Identity()];
const PUBLIC = await identityToRecipient(KEY);
const SECRET = 'ann@example.org';

async function expectAll(
  cases: readonly (readonly [Promise<Ended>, status: number, text: string])[],
): Promise<void> {
  for (const [ended, status, text] of cases)
    expect(await ended).toMatchObject({ status, stderr: expect.stringContaining(text) });
}

test('every backup command works with encrypted backups, and explains a missing or wrong key', async () => {
  const { cluster, client } = await openCluster(1);
  await client.kv.put('user/ann', SECRET.repeat(20_000));
  const cwd = temporaryDirectory();
  const backup = (line: string, ...more: string[]): Promise<Ended> =>
    run(['backup', ...line.split(' '), ...more], { endpoints: [cluster.address(1)], cwd });
  for (const [name, text] of Object.entries({ key: KEY, other: OTHER_KEY, public: PUBLIC }))
    writeFileSync(join(cwd, name), text);

  await expectAll([
    [backup(`save a.backup.age --recipient ${PUBLIC}`), 0, 'saved and encrypted'],
    [backup('run --once --to . --recipients-file public'), 0, '.backup.age, '],
    [backup('run --once --plan b --recipients-file public --pipe', 'dd status=none of=piped'), 0, 'good'],
    [backup(`save never --recipient ${KEY}`), 2, '--recipient is a private key'],
  ]);
  expect(existsSync(join(cwd, 'never'))).toBe(false);
  for (const name of readdirSync(cwd)) expect(readFileSync(join(cwd, name)).includes(SECRET)).toBe(false);

  copyFileSync(join(cwd, 'piped'), join(cwd, 'cut'));
  truncateSync(join(cwd, 'cut'), 200_000);
  await client.kv.delete('user/ann');
  await expectAll([
    [backup('verify piped --identity other --identity key'), 0, 'whole'],
    [backup('drill --to . --check --identity key'), 0, '.backup.age works'],
    [backup('restore a.backup.age new --identity key'), 0, 'restored revision'],
    [backup('restore a.backup.age --prefix user/ --identity key'), 0, 'restored 1 key'],
    [backup('drill --to . --check'), 2, 'is encrypted (IDENTITY_MISSING)'],
    [backup('verify piped --identity other'), 5, 'piped is encrypted to other keys (IDENTITY_MISMATCH)'],
    [backup('restore cut half --identity key'), 5, 'truncated or corrupt (BACKUP_CORRUPT)'],
  ]);
  expect(await client.kv.count({ prefix: 'user/' })).toBe(1);
  expect(existsSync(join(cwd, 'half', 'state'))).toBe(false);

  await expectAll([
    [backup('save a.backup.age'), 2, 'would not be encrypted'],
    [backup('save piped'), 2, 'add --force'],
  ]);
  await expectAll([[backup('save a.backup.age --recipients-file public'), 0, 'saved and encrypted']]);
});

test('without a private key, a plan prunes its own backups, encrypted or not, and no other file', async () => {
  const directory = temporaryDirectory();
  const [own, other] = await Promise.all([openCluster(1), openCluster(1)]);
  const clock = new FastForwardClock('2026-03-09T12:00Z');
  const take = async ({ client }: typeof own, recipients: readonly string[]): Promise<string> => {
    const { scheduler, events } = createScheduler(
      client,
      directoryTarget(client, directory, recipients),
      clock,
      {
        retention: keepLast(2),
      },
    );
    clock.set(clock.nowMs() + 3_600_000);
    const report = await scheduler.runOnce(new AbortController().signal);
    expect(events.filter(({ kind }) => kind !== 'pruned')).toMatchObject([{ kind: 'good' }]);
    return report?.file ?? '';
  };
  const foreign = await take(other, [PUBLIC]);
  expect(await take(own, [])).toMatch(/Z\.backup$/);
  const first = await take(own, [PUBLIC]);
  const noBackup = first.replace('2026', '2020');
  writeFileSync(join(directory, noBackup), 'mine');
  const unrecorded = 'kvorum-test-main-20200101T020000Z.backup.age';
  copyFileSync(join(directory, first), join(directory, unrecorded));
  const kept = [await take(own, [PUBLIC]), await take(own, [PUBLIC])];
  expect(new Set(backupsIn(directory))).toEqual(new Set([foreign, noBackup, unrecorded, ...kept]));
  const [newest] = await listDestination(new Inventory(new DiskStorage(), directory), [KEY], () => undefined);
  expect(await findNewestInDirectory(directory, readingOf(undefined, [KEY]), newest?.cluster)).toBe(
    join(directory, kept[1] ?? ''),
  );
});

test('after a change of keys, --latest with only the old key refuses instead of restoring an older backup', async () => {
  const { cluster, client } = await openCluster(1);
  const [cwd, directory] = [temporaryDirectory(), temporaryDirectory()];
  const backup = (line: string): Promise<Ended> =>
    run(['backup', ...line.split(' ')], { endpoints: [cluster.address(1)], cwd });
  for (const [name, key] of Object.entries({ old: OTHER_KEY, new: KEY })) {
    writeFileSync(join(cwd, name), key);
    await client.kv.put('a', name);
    await backup(`run --once --to ${directory} --keep-last 2 --recipient ${await identityToRecipient(key)}`);
  }
  await expectAll([
    [backup(`restore ${directory} one --latest --identity old`), 5, 'may be later than the others'],
    [backup(`restore ${directory} two --latest --identity new`), 0, 'restored revision'],
  ]);
});
