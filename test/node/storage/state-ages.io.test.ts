/** Tests that a state on disk retains all live data, and deletes obsolete data. */

import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { Level } from 'level';
import { expect, test } from 'vitest';
import type { RecordTree } from '../../../src/core/records/record-tree.ts';
import { sizeOf } from '../../../src/core/records/size-of.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { LevelState } from '../../../src/node/storage/state/level-state.ts';
import { decodeCheckpoint, type StateCheckpoint } from '../../../src/node/storage/state/state-checkpoint.ts';
import { sealValue } from '../../../src/node/storage/state/state-value.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { PACKING, recordsOf } from './contract/stored-records.ts';

const stateIn = (directory: string): LevelState => new LevelState({ directory, packing: PACKING });

async function rawDatabase(
  directory: string,
  inspect: (level: Level<string, Uint8Array>) => Promise<void>,
): Promise<void> {
  const level = new Level<string, Uint8Array>(join(directory, 'state-1'), { valueEncoding: 'view' });
  await level.open();
  await inspect(level);
  await level.close();
}

async function bytesIn(directory: string): Promise<number> {
  const names = await readdir(directory);
  const sizes = await Promise.all(names.map(async (name) => (await stat(join(directory, name))).size));
  return sizes.reduce((sum, size) => sum + size, 0);
}

/**
 * Returns the keys, lengths and first bytes of records that are filled with a single byte value. Comparing a million
 * bytes individually would take long.
 */
function filledWith(tree: RecordTree): unknown {
  return recordsOf(tree).map(([key, value]) => {
    const bytes = value as Uint8Array;
    expect(bytes.every((byte) => byte === bytes[0])).toBe(true);
    return [key, bytes.length, bytes[0]];
  });
}

test('obsolete blocks are deleted, and no record is lost, even across restarts', async () => {
  const directory = temporaryDirectory();
  let index = 0;
  let expected: unknown = [];
  for (let restart = 0; restart < 4; restart++) {
    const state = stateIn(directory);
    const { tree, setAside } = await state.open();
    expect([setAside, filledWith(tree)]).toStrictEqual([undefined, expected]);
    tree.track();
    for (let batch = 0; batch < 60; batch++) {
      index++;
      for (let at = 0; at < 20; at++)
        tree.put(`m/${(index * 20 + at) % 700}`, new Uint8Array(5000).fill(index));
      tree.delete(`m/${index % 700}`);
      tree.put(`m/large-${index % 3}`, new Uint8Array(100_000 * (index % 2)).fill(index));
      await state.write(tree.takeForStorage(index), { index, term: 1 });
      if (batch % 10 === 0) await state.sync();
    }
    await state.sync();
    expected = filledWith(tree);
    await state.close();
  }
  // The test wrote 240 batches of at least 100 KB, of which 3.5 MB are live.
  expect(await bytesIn(join(directory, 'state-1'))).toBeLessThan(24_000_000);
});

test('an emptied state can store new records, even across restarts', async () => {
  const directory = temporaryDirectory();
  let index = 0;
  let expected: unknown = [];
  // Number of batches that put records. If the second value is true, one more batch then deletes all records.
  for (const [puts, deletes] of [[20], [0, true], [0], [0], [6], [20], [0]] as const) {
    const state = stateIn(directory);
    const { tree, setAside } = await state.open();
    expect([setAside, filledWith(tree)]).toStrictEqual([undefined, expected]);
    tree.track();
    for (let batch = 0; batch < puts; batch++) {
      index++;
      if (batch === 0) tree.put('m/once', new Uint8Array(3000).fill(index));
      tree.put('m/k', new Uint8Array(3000).fill(index));
      await state.write(tree.takeForStorage(index), { index, term: 1 });
    }
    if (deletes === true) {
      index++;
      for (const key of ['m/k', 'm/once']) tree.delete(key);
      await state.write(tree.takeForStorage(index), { index, term: 1 });
    }
    expected = filledWith(tree);
    await state.close();
  }
});

function decodeFields(fields: readonly number[]): StateCheckpoint {
  return decodeCheckpoint(msgpackCodec, msgpackCodec.encode(fields));
}

test('a stored state mark of an earlier release can be read', () => {
  const mark = { applied: { index: 7, term: 1 }, count: 50, sum: 9 };
  expect(decodeFields([4, 7, 1, 50, 9, 12])).toStrictEqual({ ...mark, ages: [1, 12] });
  expect(decodeFields([5, 7, 1, 50, 9, 12, 30])).toStrictEqual({ ...mark, ages: [12, 30] });
  expect(() => decodeFields([6, 7, 1, 50, 9, 12])).toThrow('from another release');
});

test('a state of an early release can be read, and is converted to blocks', async () => {
  const directory = temporaryDirectory();
  const made = stateIn(directory);
  await made.open();
  await made.close();
  const values = Array.from({ length: 50 }, (_, at) => [`m/k${at + 10}`, { at }] as const);
  await rawDatabase(directory, async (level) => {
    const rows = values.map(([key, value], at) => {
      const stored = { value: msgpackCodec.encode(value), bytes: sizeOf(value), stamp: at + 1 };
      return { type: 'put', key: `r${key}`, value: sealValue(`r${key}`, stored) } as const;
    });
    const mark = msgpackCodec.encode([3, 7, 1, 50, (50 * 51) / 2]);
    const put = {
      type: 'put',
      key: 'm',
      value: sealValue('m', { value: mark, bytes: 0, stamp: 0 }),
    } as const;
    await level.batch([...rows, put], { sync: true });
  });
  const state = stateIn(directory);
  const { tree, applied, setAside } = await state.open();
  expect([applied, setAside, recordsOf(tree)]).toStrictEqual([{ index: 7, term: 1 }, undefined, values]);
  tree.track();
  for (let index = 8; index < 40; index++) {
    for (let at = 0; at < 5; at++) tree.put(`m/new-${at}`, { index });
    tree.delete(`m/k${index}`);
    await state.write(tree.takeForStorage(index), { index, term: 1 });
  }
  const expected = recordsOf(tree);
  await state.close();
  await rawDatabase(directory, async (level) => {
    expect(await level.keys({ gt: 'r' }).all()).toStrictEqual([]);
  });
  const again = stateIn(directory);
  const read = await again.open();
  expect([read.setAside, recordsOf(read.tree)]).toStrictEqual([undefined, expected]);
  await again.close();
});
