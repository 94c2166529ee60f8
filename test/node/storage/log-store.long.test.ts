import { constants } from 'node:fs';
import { copyFile, mkdir, open, readdir, readFile, readlink, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { Entry } from '../../../src/core/raft/entry.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import type { LogWriteTimes } from '../../../src/node/storage/log/log-messages.ts';
import { LogStore } from '../../../src/node/storage/log/log-store.ts';
import { nodeFileSystem } from '../../../src/node/storage/log/node-file-system.ts';
import { findSeal } from '../../../src/node/storage/log/seal.ts';
import { inTemporaryDirectory, temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { logStorageContract } from './contract/log-storage.ts';
import { LogModel, nextWrite } from './log-model.ts';

const SEGMENT_BYTES = 64 * 1024;

logStorageContract('LogStore', async () => {
  const directory = temporaryDirectory();
  return {
    log: () => new LogStore({ directory, segmentBytes: SEGMENT_BYTES }),
    remove: () => rm(directory, { recursive: true }),
  };
});

function entry(index: number): Entry {
  return { index, term: 1, kind: 'command', data: new Uint8Array(300).fill(index % 256) };
}

test('overlapping writes to many segments can be read back, and compacted files are deleted', async () => {
  const directory = temporaryDirectory();
  const random = new SeededRandom(11);
  const model = new LogModel();
  const log = new LogStore({ directory, segmentBytes: SEGMENT_BYTES, frameBytesMax: 32 * 1024 });
  await log.open();
  const writes: Promise<void>[] = [];
  for (let id = 1; id <= 2000; id++) {
    const write = nextWrite(model, id, random);
    model.apply(write);
    writes.push(log.write(write));
    if (id % 50 === 0) await Promise.all(writes);
  }
  await Promise.all(writes);
  await log.close();
  const again = new LogStore({ directory, segmentBytes: SEGMENT_BYTES });
  expect(await again.open()).toStrictEqual(model.contents());
  await again.close();
  expect((await readdir(directory)).length).toBeLessThan(8);
});

test('synchronous writes between other writes can be read back', async () => {
  for (const seed of [21, 22, 23]) {
    await inTemporaryDirectory(async (directory) => {
      const random = new SeededRandom(seed);
      const model = new LogModel();
      let atOnce = 0;
      for (let id = 1; id <= 900;) {
        const log = new LogStore({ directory, segmentBytes: SEGMENT_BYTES });
        expect(await log.open()).toStrictEqual(model.contents());
        for (const end = id + random.integer(1, 600); id < end; id++) {
          const isPlain = random.chance(0.9);
          const { index, term } = model.last;
          const last = Math.max(term, model.hardState.term);
          const write = isPlain
            ? { id, entries: [{ ...entry(index + 1), term: last }] }
            : nextWrite(model, id, random);
          model.apply(write);
          if (log.writeSync(write)) atOnce++;
          else await log.write(write);
          // A pause lets `DirectWriter` seal its last frame.
          if (random.chance(0.005)) await sleep(random.integer(0, 150));
        }
        await log.close();
      }
      expect(atOnce).toBeGreaterThan(500);
    });
  }
});

test('synchronous writes are sealed, so corruption of the last frame is detected', async () => {
  const directory = temporaryDirectory();
  const log = new LogStore({ directory, segmentBytes: SEGMENT_BYTES });
  await log.open();
  await log.write({ id: 1, entries: [entry(1)] });
  expect([2, 3].map((index) => log.writeSync({ id: index, entries: [entry(index)] }))).toStrictEqual([
    true,
    true,
  ]);
  await until(
    'the last frame is sealed',
    () => findSeal(nodeFileSystem, directory)?.frame === 3 || undefined,
  );
  const copy = `${directory}-copy`;
  // Copy the files as they would be if the process exited now, without its lock.
  await mkdir(copy);
  for (const name of ['log-00000001.segment', 'seal'])
    await copyFile(join(directory, name), join(copy, name));
  await log.close();
  const file = await open(join(copy, 'log-00000001.segment'), 'r+');
  await file.write(Uint8Array.of(0xff), 0, 1, 512 + 2 * 512 + 200);
  await file.close();
  const damaged = new LogStore({ directory: copy, segmentBytes: SEGMENT_BYTES });
  expect((await damaged.open()).damage).toMatchObject({ first: 3, anchor: { index: 3, term: 1 } });
  await damaged.close();
  await rm(copy, { recursive: true });
});

/** Returns the flags of each descriptor with which this process has the file open; see `open(2)`. */
async function openFlags(path: string): Promise<readonly number[]> {
  const flags: number[] = [];
  for (const descriptor of await readdir('/proc/self/fd')) {
    if ((await readlink(`/proc/self/fd/${descriptor}`).catch(() => '')) !== path) continue;
    const info = await readFile(`/proc/self/fdinfo/${descriptor}`, 'utf8');
    flags.push(Number.parseInt(/^flags:\s*(\d+)$/m.exec(info)?.[1] ?? '', 8));
  }
  return flags;
}

test.skipIf(process.platform !== 'linux')(
  'the file for synchronous writes is opened with O_DSYNC',
  async () => {
    const directory = temporaryDirectory();
    const log = new LogStore({ directory, segmentBytes: SEGMENT_BYTES });
    await log.open();
    await log.write({ id: 1, entries: [entry(1)] });
    const syncing = async (): Promise<number> => {
      const flags = await openFlags(join(directory, 'log-00000001.segment'));
      return flags.filter((each) => (each & constants.O_DSYNC) !== 0).length;
    };
    expect(await syncing()).toBe(0);
    expect(log.writeSync({ id: 2, entries: [entry(2)] })).toBe(true);
    expect(await syncing()).toBe(1);
    await log.close();
  },
);

test('an entry of 5 MB and a list of 20,000 entries can be read back', async () => {
  const directory = temporaryDirectory();
  const log = new LogStore({ directory, segmentBytes: 1024 * 1024 });
  await log.open();
  const large: Entry = { index: 1, term: 1, kind: 'command', data: new Uint8Array(5_000_000).fill(5) };
  const rest = Array.from({ length: 20_000 }, (_, at) => entry(at + 2));
  await log.write({ id: 1, entries: [large] });
  await log.write({ id: 2, entries: rest });
  await log.close();
  const again = new LogStore({ directory, segmentBytes: 1024 * 1024 });
  const { entries } = await again.open();
  expect(entries.length).toBe(20_001);
  const differs = [large, ...rest].findIndex(({ index, data }, at) => {
    const found = entries[at];
    return found?.index !== index || Buffer.compare(found.data, data) !== 0;
  });
  expect(differs).toBe(-1);
  await again.close();
});

test('writes of every length can be read back in order', async () => {
  const directory = temporaryDirectory();
  const random = new SeededRandom(12);
  const sizes = [0, 1, 300, 9000, 70_000, 200_000];
  const entries = Array.from({ length: 600 }, (_, at): Entry => {
    const bytes = sizes[random.integer(0, sizes.length - 1)] ?? 0;
    return { index: at + 1, term: 1, kind: 'command', data: new Uint8Array(bytes).fill(at % 256) };
  });
  const times: LogWriteTimes[] = [];
  const log = new LogStore({ directory, segmentBytes: 1024 * 1024, onWritten: (each) => times.push(each) });
  await log.open();
  const settled: number[] = [];
  const writes = entries.map((each) =>
    log.write({ id: each.index, entries: [each] }).then(() => settled.push(each.index)),
  );
  await Promise.all(writes);
  expect(settled).toStrictEqual(entries.map(({ index }) => index));
  expect(times.length).toBeGreaterThan(0);
  await log.close();
  const again = new LogStore({ directory, segmentBytes: 1024 * 1024 });
  const { entries: found } = await again.open();
  await again.close();
  expect(found.length).toBe(entries.length);
  for (const [at, { index, data }] of entries.entries()) {
    expect(found[at]?.index).toBe(index);
    expect(Buffer.compare(found[at]?.data ?? new Uint8Array(), data)).toBe(0);
  }
});

test('a large value that was written synchronously can be read back', async () => {
  const directory = temporaryDirectory();
  const log = new LogStore({ directory });
  await log.open();
  await log.write({ id: 1, entries: [entry(1)] });
  const data = Uint8Array.from({ length: 1024 * 1024 + 7 }, (_, at) => at % 251);
  expect(log.writeSync({ id: 2, entries: [{ ...entry(2), data }] })).toBe(true);
  await log.close();
  const again = new LogStore({ directory });
  const { entries, damage } = await again.open();
  expect(damage).toBeUndefined();
  expect(Buffer.compare(entries[1]?.data ?? new Uint8Array(0), data)).toBe(0);
  await again.close();
});

test('only one log can be open in a directory', async () => {
  const directory = temporaryDirectory();
  const log = new LogStore({ directory, segmentBytes: SEGMENT_BYTES });
  await log.open();
  const second = new LogStore({ directory, segmentBytes: SEGMENT_BYTES });
  await expect(second.open()).rejects.toMatchObject({ code: 'DIRECTORY_LOCKED' });
  await log.close();
  const third = new LogStore({ directory, segmentBytes: SEGMENT_BYTES });
  await third.open();
  await third.close();
});

test('a disk error is reported with a code', async () => {
  const directory = temporaryDirectory();
  await writeFile(join(directory, 'file'), '');
  const inFile = new LogStore({ directory: join(directory, 'file', 'log') });
  await expect(inFile.open()).rejects.toMatchObject({ code: 'DISK_FAILED' });
  const gone = new LogStore({ directory: join(directory, 'log'), create: false });
  await expect(gone.open()).rejects.toMatchObject({ code: 'AMNESIA' });
});

test('only the owner can read the files of the log', async () => {
  const parent = temporaryDirectory();
  const directory = join(parent, 'log');
  const log = new LogStore({ directory, segmentBytes: SEGMENT_BYTES });
  await log.open();
  expect((await stat(directory)).mode & 0o777).toBe(0o700);
  for (const name of await readdir(directory)) {
    expect((await stat(join(directory, name))).mode & 0o777).toBe(0o600);
  }
  await log.close();
});
