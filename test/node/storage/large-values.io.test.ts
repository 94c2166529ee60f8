import {
  cp,
  type FileHandle,
  open,
  readdir,
  readFile,
  rm,
  stat,
  truncate,
  writeFile,
} from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { StateContents } from '../../../src/node/storage/state-storage.ts';
import { LevelState } from '../../../src/node/storage/state/level-state.ts';
import { StateDatabase } from '../../../src/node/storage/state/state-database.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { held, PACKING, recordsOf, StoredRecords } from './contract/stored-records.ts';

const MIB = 1024 * 1024;

const stateIn = (directory: string): LevelState => new LevelState({ directory, packing: PACKING });

const value = (fill: number, length: number = MIB): Uint8Array => new Uint8Array(length).fill(fill);

/** Replaces byte arrays with their length and checksum, since comparing all bytes takes long. */
function summarized(found: unknown): unknown {
  if (found instanceof Uint8Array) return `${found.length} bytes, ${crc32(found)}`;
  if (Array.isArray(found)) return found.map(summarized);
  if (typeof found !== 'object' || found === null) return found;
  return Object.fromEntries(Object.entries(found).map(([name, field]) => [name, summarized(field)]));
}

interface Found {
  readonly records: unknown;
  readonly setAside: StateContents['setAside'];
}

async function contentsOf(directory: string): Promise<Found> {
  const state = stateIn(directory);
  const { tree, setAside } = await state.open();
  await state.close();
  return { records: summarized(recordsOf(tree)), setAside };
}

async function filesIn(directory: string, generation = 1): Promise<readonly string[]> {
  const names = await readdir(join(directory, `state-${generation}`));
  return names.filter((name) => name.startsWith('large-')).toSorted();
}

async function bytesIn(directory: string): Promise<number> {
  const files = await filesIn(directory);
  const sizes = await Promise.all(files.map((name) => stat(join(directory, 'state-1', name))));
  return sizes.reduce((sum, { size }) => sum + size, 0);
}

/** Writes each group of changes as one entry. */
async function writeAll(
  state: LevelState,
  writes: readonly ReturnType<StoredRecords['change']>[][],
): Promise<void> {
  let index = 0;
  for (const changes of writes) await state.write(changes, { index: ++index, term: 1 });
}

test('a value that two records contain is stored once', async () => {
  const directory = temporaryDirectory();
  const stored = new StoredRecords();
  const state = stateIn(directory);
  await state.open();
  const bytes = value(7);
  const shared = [
    { ...stored.change('h/1', ['put', { value: bytes }]), bytes: bytes.length },
    { ...stored.change('k/a', [1, bytes, 'end']), bytes: bytes.length },
  ];
  await writeAll(state, [shared]);
  expect(await bytesIn(directory)).toBe(MIB);
  await state.write([stored.change('k/a', undefined)], { index: 2, term: 1 });
  await state.sync();
  await state.close();
  expect((await contentsOf(directory)).records).toStrictEqual(
    summarized([['h/1', ['put', { value: bytes }]]]),
  );
});

test('a long state write is synced in steps, so that it does not delay the syncs of the log', async () => {
  const directory = temporaryDirectory();
  const stored = new StoredRecords();
  const state = stateIn(directory);
  await state.open();
  const handle = await open(directory);
  const datasync = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'datasync');
  onTestFinished(() => datasync.mockRestore());
  await handle.close();
  const records = Array.from({ length: 8 }, (_, at) => [`k/${at}`, value(at)] as const);
  await writeAll(state, [records.map(([key, bytes]) => stored.change(key, bytes))]);
  expect(datasync).toHaveBeenCalledTimes(4);
  await state.close();
  expect((await contentsOf(directory)).records).toStrictEqual(summarized(records));
});

test('a large value can be replaced by a small one, and a small one by a large one', async () => {
  const directory = temporaryDirectory();
  const stored = new StoredRecords();
  const state = stateIn(directory);
  await state.open();
  await writeAll(state, [
    [stored.change('k/a', value(1)), stored.change('k/b', value(2, 10)), stored.change('k/c', value(3))],
    [stored.change('k/a', value(4, 10)), stored.change('k/b', value(5)), stored.change('k/c', undefined)],
  ]);
  await state.close();
  const records = [['k/a', value(4, 10)], ['k/b', value(5)]]; // prettier-ignore
  expect(await contentsOf(directory)).toStrictEqual({
    records: summarized(records),
    setAside: undefined,
  });
});

test('a file without live values is deleted once its replacement is synced', async () => {
  const directory = temporaryDirectory();
  const stored = new StoredRecords();
  const state = stateIn(directory);
  await state.open();
  await writeAll(state, [[stored.change('k/a', value(1))]]);
  await state.close();
  const again = stateIn(directory);
  await again.open();
  await again.write([stored.change('k/a', value(2))], { index: 2, term: 1 });
  expect(await filesIn(directory)).toStrictEqual(['large-1.values', 'large-2.values']);
  await again.sync();
  expect(await filesIn(directory)).toStrictEqual(['large-2.values']);
  await again.close();
  expect((await contentsOf(directory)).records).toStrictEqual(summarized([['k/a', value(2)]]));
});

test('the files of a snapshot are deleted too if the disk was full while it was staged', async () => {
  const directory = temporaryDirectory();
  const stored = new StoredRecords();
  const state = stateIn(directory);
  await state.open();
  await state.stage([stored.staged('k/a', value(1))]);
  const full = Object.assign(new Error('full'), { code: 'ENOSPC' });
  const stage = vi.spyOn(StateDatabase.prototype, 'stage').mockRejectedValueOnce(full);
  onTestFinished(() => stage.mockRestore());
  await state.stage([stored.staged('k/b', value(2))]);
  await state.replace({ index: 1, term: 1 });
  expect(await filesIn(directory, 2)).toStrictEqual(['large-1.values', 'large-2.values']);
  await state.write([stored.change('k/a', undefined)], { index: 2, term: 1 });
  await state.sync();
  expect(await filesIn(directory, 2)).toStrictEqual(['large-2.values']);
  await state.close();
  expect((await contentsOf(directory)).records).toStrictEqual(summarized([['k/b', value(2)]]));
});

test('a full file without live values is reused', async () => {
  const directory = temporaryDirectory();
  const stored = new StoredRecords();
  const state = stateIn(directory);
  await state.open();
  const inode = async (file: number): Promise<number> =>
    (await stat(join(directory, 'state-1', `large-${file}.values`))).ino;
  const write = async (index: number, length: number): Promise<void> => {
    const changes = [1, 2, 3, 4, 5, 6].map((key) => stored.change(`k/${key}`, value(index + key, length)));
    await state.write(changes, { index, term: 1 });
  };
  await write(1, 12 * MIB);
  const first = await inode(1);
  await write(2, 12 * MIB);
  await state.sync();
  await write(3, MIB);
  expect(await filesIn(directory)).toStrictEqual(['large-2.values', 'large-3.values']);
  expect(await inode(3)).toBe(first);
  await state.close();
  const records = [1, 2, 3, 4, 5, 6].map((key) => [`k/${key}`, value(3 + key)]);
  expect(await contentsOf(directory)).toStrictEqual({ records: summarized(records), setAside: undefined });
});

test('files with large values take little more than twice the space of the live values', async () => {
  const directory = temporaryDirectory();
  const stored = new StoredRecords();
  const state = stateIn(directory);
  await state.open();
  const expected = new Map<string, Uint8Array>();
  const put = (key: string, fill: number, length: number): ReturnType<StoredRecords['change']> => {
    expected.set(key, value(fill, length));
    return stored.change(key, value(fill, length));
  };
  // Each round adds one permanent value, and replaces all others.
  for (let index = 1; index <= 12; index++) {
    const stays = put(`k/stays-${index}`, index, MIB);
    const goes = [1, 2, 3].map((at) => put(`k/goes-${at}`, index + at, 12 * MIB));
    await state.write([stays, ...goes], { index, term: 1 });
    await state.sync();
    const needed = [...expected.values()].reduce((sum, { length }) => sum + length, 0);
    expect(await bytesIn(directory)).toBeLessThanOrEqual(2 * needed + 3 * 64 * MIB);
  }
  expect(await filesIn(directory)).not.toContain('large-1.values');
  await state.close();
  const { records, setAside } = await contentsOf(directory);
  expect(setAside).toBeUndefined();
  expect(records).toStrictEqual(
    summarized([...expected].toSorted(([left], [right]) => (left < right ? -1 : 1))),
  );
});

test('a new state with large values replaces the old one and its files', async () => {
  const directory = temporaryDirectory();
  const stored = new StoredRecords();
  const state = stateIn(directory);
  await state.open();
  await writeAll(state, [[stored.change('k/old', value(1))]]);
  const next = new StoredRecords();
  await state.stage([next.staged('k/a', value(2)), next.staged('k/b', 3)]);
  await state.stage([next.staged('k/c', [value(4), value(5)])]);
  await state.replace({ index: 9, term: 2 });
  expect(await filesIn(directory, 2)).toStrictEqual(['large-1.values']);
  await state.write([next.change('k/a', value(6))], { index: 10, term: 2 });
  await state.close();
  const records = [['k/a', value(6)], ['k/b', 3], ['k/c', [value(4), value(5)]]]; // prettier-ignore
  expect(await contentsOf(directory)).toStrictEqual({ records: summarized(records), setAside: undefined });
});

const damages: readonly (readonly [string, (path: string) => Promise<void>])[] = [
  [
    'has a wrong bit',
    (path) => readFile(path).then((bytes) => writeFile(path, bytes.fill(0xff, MIB + 5, MIB + 6))),
  ],
  ['is cut off', (path) => truncate(path, 2 * MIB - 1)],
  ['is missing', (path) => rm(path)],
];

test.each(damages)('if a file with large values %s, the state is quarantined', async (_, damage) => {
  const directory = temporaryDirectory();
  const stored = new StoredRecords();
  const state = stateIn(directory);
  await state.open();
  await writeAll(state, [[stored.change('k/a', value(1)), stored.change('k/b', value(2))]]);
  await state.close();
  await cp(directory, `${directory}-sound`, { recursive: true });
  await damage(join(directory, 'state-1', 'large-1.values'));
  const { records, setAside } = await contentsOf(directory);
  expect(records).toStrictEqual([]);
  expect(setAside?.reason).toMatch(/^the record "rk\/[ab]" is corrupt$/);
  const sound = await contentsOf(`${directory}-sound`);
  await rm(`${directory}-sound`, { recursive: true });
  expect(sound.setAside).toBeUndefined();
});

test('on a small disk, deleted values free their space at the next sync', async () => {
  const directory = temporaryDirectory();
  const stored = new StoredRecords();
  const state = stateIn(directory);
  await state.open();
  const names = Array.from({ length: 8 }, (_, at) => `kv/${at}`);
  const puts = held(...names.map((name, at) => stored.change(name, value(at))));
  await state.write(puts, { index: 1, term: 1 });
  await state.write(held(...names.map((name) => stored.change(name, undefined))), { index: 2, term: 1 });
  await state.sync();
  expect(await bytesIn(directory)).toBeGreaterThan(7 * MIB);
  state.setPreallocation('none');
  await state.sync();
  expect(await bytesIn(directory)).toBeLessThan(MIB);
  await state.close();
  expect((await contentsOf(directory)).records).toEqual([]);
});

test('garbage collection frees deleted values that share a file with live ones, if those fit the disk', async () => {
  const directory = temporaryDirectory();
  const stored = new StoredRecords();
  const state = stateIn(directory);
  await state.open();
  const names = Array.from({ length: 4 }, (_, at) => `kv/${at}`);
  await state.write(held(...names.map((name, at) => stored.change(name, value(at)))), { index: 1, term: 1 });
  await state.write(held(stored.change('kv/1', undefined)), { index: 2, term: 1 });
  state.setPreallocation('none');
  const collected = [];
  for (const freeMiB of [2, 4, 4]) collected.push(await state.collectGarbage(freeMiB * MIB));
  expect(collected).toEqual([false, true, false]);
  expect(await bytesIn(directory)).toBe(3 * MIB);
  await state.close();
  const records = summarized([0, 2, 3].map((at) => [`kv/${at}`, value(at)]));
  expect(await contentsOf(directory)).toEqual({ records, setAside: undefined });
});
