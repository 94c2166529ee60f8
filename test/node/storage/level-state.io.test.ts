import { randomBytes } from 'node:crypto';
import { cp, mkdir, readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Level } from 'level';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Position } from '../../../src/core/raft/entry.ts';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import type { RecordEntry } from '../../../src/core/records/records.ts';
import type { StagedChange } from '../../../src/core/replica/shared/output.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import type { StateContents } from '../../../src/node/storage/state-storage.ts';
import { LevelState } from '../../../src/node/storage/state/level-state.ts';
import { BLOCK_BYTES } from '../../../src/node/storage/state/state-block.ts';
import { StateDatabase } from '../../../src/node/storage/state/state-database.ts';
import { StateDirectory } from '../../../src/node/storage/state/state-directory.ts';
import { BLOCK_PREFIX, blockKey, sealValue } from '../../../src/node/storage/state/state-value.ts';
import { inTemporaryDirectory, temporaryDirectory } from '../../support/temporary-directory.ts';
import { stateStorageContract } from './contract/state-storage.ts';
import { PACKING, recordsOf, StoredRecords } from './contract/stored-records.ts';
import { makeUnreadable } from './make-unreadable.ts';

const stateIn = (directory: string): LevelState => new LevelState({ directory, packing: PACKING });

stateStorageContract('LevelState', async () => {
  const directory = temporaryDirectory();
  return {
    state: () => stateIn(directory),
    remove: () => rm(directory, { recursive: true }),
  };
});

interface Found {
  readonly records: readonly RecordEntry<unknown>[];
  readonly applied: Position;
  readonly setAside: StateContents['setAside'];
}

async function contentsOf(directory: string): Promise<Found> {
  const state = stateIn(directory);
  const { tree, applied, setAside } = await state.open();
  await state.close();
  return { records: recordsOf(tree), applied, setAside };
}

/** Stores twenty records in generation 1, and ten of them again after a sync. */
async function fill(directory: string): Promise<void> {
  const stored = new StoredRecords();
  const state = stateIn(directory);
  await state.open();
  for (let index = 1; index <= 30; index++) {
    await state.write([stored.change(`m/k${index % 20}`, { index })], { index, term: 1 });
    if (index === 20) await state.sync();
  }
  await state.close();
}

async function rawDatabase(
  directory: string,
  change: (level: Level<string, Uint8Array>) => Promise<void>,
): Promise<void> {
  const level = new Level<string, Uint8Array>(join(directory, 'state-1'), { valueEncoding: 'view' });
  await level.open();
  await change(level);
  await level.close();
}

/** Adds a record that has a valid checksum, but was never part of the state. */
const add =
  (key: string) =>
  (level: Level<string, Uint8Array>): Promise<void> => {
    const value = sealValue(key, { value: msgpackCodec.encode(1), bytes: 9, stamp: 7 });
    return level.batch([{ type: 'put', key, value }], { sync: true });
  };

/** Copies the value of a block to `key`. */
const move =
  (from: number, key: string) =>
  async (level: Level<string, Uint8Array>): Promise<void> => {
    const value = Uint8Array.from((await level.get(blockKey(from))) ?? []);
    await level.batch([{ type: 'put', key, value }], { sync: true });
  };

const flip =
  (block: number) =>
  async (level: Level<string, Uint8Array>): Promise<void> => {
    const key = blockKey(block);
    const value = Uint8Array.from((await level.get(key)) ?? []);
    value.set([(value.at(-1) ?? 0) ^ 1], value.length - 1);
    await level.batch([{ type: 'put', key, value }], { sync: true });
  };

const lose =
  (key: string) =>
  (level: Level<string, Uint8Array>): Promise<void> =>
    level.batch([{ type: 'del', key }], { sync: true });

const damages: readonly (readonly [
  damage: string,
  reason: string,
  damaging: (level: Level<string, Uint8Array>) => Promise<void>,
])[] = [
  ['a wrong bit in a block', 'block 13 is corrupt', flip(13)],
  ['a lost record', '20 records were stored; the 19 that were found do not match them', lose(blockKey(11))],
  [
    'a lost change, under which an elder value comes back',
    '20 records were stored; the 20 that were found do not match them',
    lose(blockKey(30)),
  ],
  ['a record too many', '20 records were stored; the 21 that were found do not match them', add('rm/k20')],
  [
    'a record in the place of another',
    '20 records were stored; the 20 that were found do not match them',
    add('rm/k3'),
  ],
  ['a record in no space', 'the record "rk" belongs to no key space', add('rk')],
  ['a key that is no bytes', 'the record "rm/\u0100" is corrupt', add('rm/\u0100')],
  ['a key of another kind', 'the record "x" is corrupt', add('x')],
  ['a block under the key of another', 'block 14 is corrupt', move(3, blockKey(14))],
  ['a block under the key of a record', 'the record "rm/k4" is corrupt', move(3, 'rm/k4')],
  ['a lost mark', 'the marker of the last batch is missing', lose('m')],
  ['a wrong mark', 'the marker of the last batch is corrupt', move(3, 'm')],
];

test.each(damages)('the state is quarantined because of %s', async (_, reason, damage) => {
  const directory = temporaryDirectory();
  await fill(directory);
  await rawDatabase(directory, damage);
  const { records, applied, setAside } = await contentsOf(directory);
  expect({ records, applied }).toStrictEqual({ records: [], applied: { index: 0, term: 0 } });
  expect(setAside).toStrictEqual({ reason, directory: join(directory, 'set-aside-1') });
  expect((await stat(join(directory, 'set-aside-1'))).isDirectory()).toBe(true);
  expect((await contentsOf(directory)).setAside).toBeUndefined();
});

test('corrupt blocks are ignored if all their records were stored again', async () => {
  const directory = temporaryDirectory();
  await fill(directory);
  const { records } = await contentsOf(directory);
  await rm(directory, { recursive: true });
  await fill(directory);
  await rawDatabase(directory, flip(3));
  expect(await contentsOf(directory)).toStrictEqual({
    records,
    applied: { index: 30, term: 1 },
    setAside: undefined,
  });
  await rawDatabase(directory, async (level) => {
    const blocks = (await level.keys().all()).filter((key) => key.startsWith(BLOCK_PREFIX));
    expect(blocks.slice(-20)).toStrictEqual(Array.from({ length: 20 }, (_, at) => blockKey(11 + at)));
    expect(blocks).not.toContain(blockKey(3));
  });
});

test('a state with a corrupt table is quarantined', async () => {
  const directory = temporaryDirectory();
  await fill(directory);
  await contentsOf(directory);
  const tables = (await readdir(join(directory, 'state-1'))).filter((name) => name.endsWith('.ldb'));
  for (const name of tables) {
    const path = join(directory, 'state-1', name);
    const bytes = await readFile(path);
    await writeFile(path, bytes.fill(0x41, 0, Math.floor(bytes.length / 2)));
  }
  expect((await contentsOf(directory)).setAside?.directory).toBe(join(directory, 'set-aside-1'));
});

test('values of every length are unchanged after a restart', async () => {
  const directory = temporaryDirectory();
  const stored = new StoredRecords();
  const lengths = [0, 1, 1000, 16_382, 16_383, 20_000, BLOCK_BYTES - 20, BLOCK_BYTES, 3 * BLOCK_BYTES];
  const changes = Array.from({ length: 12 * lengths.length }, (_, at) =>
    stored.change(`m${at % 3}/k${at}`, new Uint8Array(lengths[at % lengths.length] ?? 0).fill(at)),
  );
  const state = stateIn(directory);
  await state.open();
  await state.write(changes, { index: 1, term: 1 });
  await state.close();
  for (let start = 0; start < 2; start++) {
    const found = new Map((await contentsOf(directory)).records);
    expect(found.size).toBe(changes.length);
    const wrong = changes.filter(
      ({ key, value }) => Buffer.compare(found.get(key) as Uint8Array, value as Uint8Array) !== 0,
    );
    expect(wrong.map(({ key }) => key)).toStrictEqual([]);
  }
});

test.runIf(process.platform === 'linux')('the memory for reading a large state is released', async () => {
  const directory = temporaryDirectory();
  const stored = new StoredRecords();
  const state = stateIn(directory);
  await state.open();
  const batches = 200;
  for (let index = 1; index <= batches; index++) {
    await state.write([stored.change(`m/k${index}`, randomBytes(50_000))], { index, term: 1 });
  }
  await state.sync();
  await state.close();
  const database = await StateDatabase.open(join(directory, 'state-1'), msgpackCodec);
  const tree = RecordTree.untracked(PACKING);
  await database.read(tree);
  const maps = await readFile('/proc/self/maps', 'utf8');
  await database.close();
  expect(tree.size).toBe(batches);
  expect(maps.split('\n').filter((line) => line.includes(directory))).toStrictEqual([]);
});

test('a corrupt byte never leads to wrong records', async () => {
  const directory = temporaryDirectory();
  const sound = join(directory, 'sound');
  await fill(sound);
  const { records } = await contentsOf(sound);
  const names = (await readdir(join(sound, 'state-1'))).filter((name) => !/^(LOG|LOCK)/.test(name));
  let setAsides = 0;
  let round = 0;
  for (const name of names) {
    const bytes = await readFile(join(sound, 'state-1', name));
    for (let at = 3; at < bytes.length; at += Math.max(1, Math.floor(bytes.length / 4))) {
      const damaged = join(directory, `damaged-${round++}`);
      await cp(sound, damaged, { recursive: true });
      // Simulates an interrupted start: a child process then reads the state first, since LevelDB may abort.
      await writeFile(join(damaged, 'opening'), '');
      const wrong = Uint8Array.from(bytes);
      wrong[at] = (wrong[at] ?? 0) ^ 0x41;
      await writeFile(join(damaged, 'state-1', name), wrong);
      const found = await contentsOf(damaged);
      if (found.setAside === undefined) expect(found.records).toStrictEqual(records);
      else setAsides += 1;
      await rm(damaged, { recursive: true });
    }
  }
  expect(setAsides).toBeGreaterThan(0);
});

test('an interrupted start preserves an intact state', async () => {
  const directory = temporaryDirectory();
  await fill(directory);
  const before = await contentsOf(directory);
  await writeFile(join(directory, 'opening'), '');
  expect(await contentsOf(directory)).toStrictEqual(before);
  expect(await readdir(directory)).toStrictEqual(['current', 'state-1']);
});

test('an interrupted replacement preserves the old state', async () => {
  const directory = temporaryDirectory();
  await fill(directory);
  const before = await contentsOf(directory);
  await cp(join(directory, 'state-1'), join(directory, 'state-2'), { recursive: true });
  await writeFile(join(directory, 'current.draft'), 'state-');
  expect(await contentsOf(directory)).toStrictEqual(before);
  expect(await readdir(directory)).not.toContain('state-2');
});

test('a corrupt or missing pointer is reported, and the database is retained', async () => {
  const directory = temporaryDirectory();
  await fill(directory);
  await writeFile(join(directory, 'current'), 'state-');
  expect((await contentsOf(directory)).setAside?.reason).toBe('current is damaged');
  await rm(join(directory, 'current'));
  expect((await contentsOf(directory)).setAside?.reason).toBe('current is missing');
  await rm(join(directory, 'state-1'), { recursive: true });
  expect((await contentsOf(directory)).setAside?.reason).toBe('state-1 is missing');
});

test('without its pointer, a database is not deleted in favour of a staged one', async () => {
  const directory = temporaryDirectory();
  await fill(directory);
  await mkdir(join(directory, 'state-2'));
  await rm(join(directory, 'current'));
  const { setAside } = await contentsOf(directory);
  expect(await readdir(setAside!.directory)).toContain('CURRENT');
});

async function changeFiles(
  database: string,
  names: RegExp,
  change: (path: string) => Promise<void>,
): Promise<void> {
  for (const name of await readdir(database)) if (names.test(name)) await change(join(database, name));
}

test.each<[string, RegExp, (path: string) => Promise<void>]>([
  ['CURRENT is missing', /^CURRENT/, rm],
  ['CURRENT is empty', /^CURRENT/, truncate],
  ['the manifest is missing', /^MANIFEST/, rm],
  ['the manifest is empty', /^MANIFEST/, truncate],
  ['a table is missing', /ldb$/, rm],
  ['a table is empty', /ldb$/, truncate],
  ['a table is truncated', /ldb$/, (path) => truncate(path, 100)],
])('the state is quarantined if %s', async (_, names, damage) => {
  const directory = temporaryDirectory();
  await fill(directory);
  await changeFiles(join(directory, 'state-1'), names, damage);
  expect((await contentsOf(directory)).setAside?.directory).toBe(join(directory, 'set-aside-1'));
});

test.each([/^CURRENT/, /^MANIFEST/, /ldb$/])('an error in reading %s quarantines nothing', async (names) => {
  const directory = temporaryDirectory();
  await fill(directory);
  const before = await contentsOf(directory);
  const repair = await makeUnreadable(join(directory, 'state-1'), names);
  await expect(contentsOf(directory)).rejects.toMatchObject({ code: 'DISK_FAILED' });
  await repair();
  expect(await contentsOf(directory)).toStrictEqual(before);
});

test('a state in the format of a later release is refused, and stays in place', async () => {
  const directory = temporaryDirectory();
  await fill(directory);
  const mark = sealValue('m', { value: msgpackCodec.encode([99]), bytes: 0, stamp: 0 });
  await rawDatabase(directory, (level) => level.put('m', mark));
  await expect(contentsOf(directory)).rejects.toMatchObject({ code: 'DIRECTORY_MISMATCH' });
  expect(await readdir(directory)).not.toContain('set-aside-1');
});

test("a received snapshot survives an error in reading LevelDB's log", async () => {
  const directory = temporaryDirectory();
  const state = stateIn(directory);
  await state.open();
  await state.replace({ index: 7, term: 1 });
  await state.close();
  await makeUnreadable(join(directory, 'state-2'), /log$/);
  expect(await contentsOf(directory)).toMatchObject({ applied: { index: 7 }, setAside: undefined });
});

test('only one state can be open in a directory', async () => {
  const directory = temporaryDirectory();
  const state = stateIn(directory);
  await state.open();
  await expect(stateIn(directory).open()).rejects.toMatchObject({ code: 'DIRECTORY_LOCKED' });
  await state.close();
});

test('after a value that cannot be encoded, the state accepts no writes and keeps its data', async () => {
  const directory = temporaryDirectory();
  const stored = new StoredRecords();
  const state = stateIn(directory);
  await state.open();
  await state.write([stored.change('m/a', 1)], { index: 1, term: 1 });
  await expect(state.write([stored.change('m/b', 10n)], { index: 2, term: 1 })).rejects.toThrow(RangeError);
  await expect(state.write([], { index: 3, term: 1 })).rejects.toMatchObject({ code: 'DISK_FAILED' });
  await state.close();
  expect(await contentsOf(directory)).toMatchObject({
    records: [['m/a', 1]],
    applied: { index: 1, term: 1 },
  });
});

const noSpace = (): Error => new Error('IO error: 000007.log: No space left on device');

const change = (stored: StoredRecords, at: number): StagedChange => stored.staged(`m/k${at}`, at);

/** Steps at which the disk is full once, while a new state is built and replaces the old state. */
const shortages: readonly (readonly [string, () => void])[] = [
  ['making its database', () => vi.spyOn(StateDatabase, 'create').mockRejectedValueOnce(noSpace())],
  ['a batch', () => vi.spyOn(StateDatabase.prototype, 'stage').mockRejectedValueOnce(noSpace())],
  [
    'a batch that was written all the same',
    () => {
      const { stage } = StateDatabase.prototype;
      vi.spyOn(StateDatabase.prototype, 'stage').mockImplementationOnce(async function (
        this: StateDatabase,
        changes,
      ) {
        await stage.call(this, changes);
        throw noSpace();
      });
    },
  ],
  [
    'its last sync',
    () => {
      const { sync } = StateDatabase.prototype;
      let failed = false;
      vi.spyOn(StateDatabase.prototype, 'sync').mockImplementation(function (
        this: StateDatabase,
        checkpoint,
      ) {
        if (failed || checkpoint.count === 0) return sync.call(this, checkpoint);
        failed = true;
        return Promise.reject(noSpace());
      });
    },
  ],
  ['the switch', () => vi.spyOn(StateDirectory.prototype, 'switchTo').mockRejectedValueOnce(noSpace())],
];

test.each(shortages)(
  'a new state is complete even if the disk is temporarily full during %s',
  async (_, strike) => {
    onTestFinished(() => void vi.restoreAllMocks());
    await inTemporaryDirectory(async (directory) => {
      const stored = new StoredRecords();
      const state = stateIn(directory);
      await state.open();
      await state.write([stored.change('m/old', 1)], { index: 1, term: 1 });
      strike();
      const next = new StoredRecords();
      await state.stage([change(next, 1), change(next, 2)]);
      await state.stage([change(next, 3)]);
      await state.replace({ index: 9, term: 2 });
      await state.write([next.change('m/k4', 4)], { index: 10, term: 2 });
      await state.close();
      const { records, applied } = await contentsOf(directory);
      expect(records).toStrictEqual([1, 2, 3, 4].map((at) => [`m/k${at}`, at]));
      expect(applied).toStrictEqual({ index: 10, term: 2 });
    });
  },
);

test('after a full disk, the state continues without a second copy of its records in memory', async () => {
  const directory = temporaryDirectory();
  const [stored, state] = [new StoredRecords(), stateIn(directory)];
  await state.open();
  const write = (index: number): Promise<void> =>
    state.write([stored.change(`m/k${index}`, new Uint8Array(index % 2 === 0 ? 10 : 200_000))], {
      index,
      term: 1,
    });
  for (let index = 1; index <= 4; index++) await write(index);
  const trees = vi.spyOn(RecordTree, 'untracked');
  vi.spyOn(StateDatabase.prototype, 'write').mockRejectedValueOnce(
    Object.assign(new Error('full'), { code: 'ENOSPC' }),
  );
  onTestFinished(() => void vi.restoreAllMocks());
  for (let index = 5; index <= 8; index++) await write(index);
  expect(trees).not.toHaveBeenCalled();
  await state.sync();
  await state.close();
  const { records, applied, setAside } = await contentsOf(directory);
  expect([records.length, applied.index, setAside]).toEqual([8, 8, undefined]);
});

test('a switch that fails after a full disk is not repeated with an empty state', async () => {
  const directory = temporaryDirectory();
  const state = stateIn(directory);
  await state.open();
  await state.write([new StoredRecords().change('m/old', 1)], { index: 1, term: 1 });
  await state.stage([change(new StoredRecords(), 1)]);
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(StateDirectory.prototype, 'switchTo')
    .mockRejectedValueOnce(noSpace())
    .mockRejectedValueOnce(Object.assign(new Error('I/O error'), { code: 'EIO' }));
  const failure = await state.replace({ index: 9, term: 2 }).catch((error: unknown) => error);
  await state.close();
  expect(await contentsOf(directory)).toMatchObject({ records: [['m/old', 1]], applied: { index: 1 } });
  expect(failure).toBeInstanceOf(Error);
});
