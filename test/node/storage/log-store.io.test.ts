/** The short tests of `LogStore`. Each opened log starts a thread, so the others are in `log-store.long.test.ts`. */

import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Entry } from '../../../src/core/raft/entry.ts';
import type { LogWrite } from '../../../src/core/raft/log-writer.ts';
import { LogStore } from '../../../src/node/storage/log/log-store.ts';
import { SHARED_BODY_BYTES_MAX } from '../../../src/node/storage/log/shared-writes.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { command } from './log-fixture.ts';

const SEGMENT_BYTES = 64 * 1024;

const entry = (index: number): Entry => command(index, 1, 300);

test('writes of both threads are durable in order, with sizes on both sides of the shared memory', async () => {
  const directory = temporaryDirectory();
  let frames = 0;
  const log = new LogStore({ directory, segmentBytes: 16 * SEGMENT_BYTES, onWritten: () => frames++ });
  const posted = vi.spyOn(Worker.prototype, 'postMessage');
  onTestFinished(() => posted.mockRestore());
  log.setPreallocation('one');
  await log.open();
  for (const spares of ['one', 'many'] as const) log.setPreallocation(spares);
  expect(posted.mock.calls.map(([{ kind, spares }]) => spares ?? kind)).toEqual(['one', 'open', 'many']);
  const entries: Entry[] = [];
  const next = (bytes: number): LogWrite => {
    entries.push(command(entries.length + 1, 1, bytes));
    return { id: entries.length, entries: entries.slice(-1) };
  };
  const sizes = [0, 300, SHARED_BODY_BYTES_MAX - 100, SHARED_BODY_BYTES_MAX, 2 * SHARED_BODY_BYTES_MAX];
  for (const bytes of sizes) {
    await log.write(next(bytes));
    expect(log.writeSync(next(bytes))).toBe(true);
  }
  expect(frames).toBe(entries.length);
  const purging = log.purge(1);
  expect(log.writeSync({ id: 0, entries: [entry(entries.length + 1)] })).toBe(false);
  expect(await purging).toEqual({ isDone: false, compactTo: entries.length });
  const writes = [...sizes, ...sizes].map(next);
  const settled: number[] = [];
  const pending = writes.map((write) => log.write(write).then(() => settled.push(write.id)));
  await Promise.all([...pending, log.close()]);
  expect(settled).toEqual(writes.map(({ id }) => id));
  await expect(log.write({ id: 0, entries: [] })).rejects.toMatchObject({ code: 'CLOSED' });
  await expect(log.purge(0)).rejects.toMatchObject({ code: 'CLOSED' });
  const again = new LogStore({ directory, create: false });
  const contents = await again.open();
  await again.close();
  expect(contents).toEqual({ hardState: { term: 0 }, base: { index: 0, term: 0 }, entries });
});

test('a missing log is refused if it must exist, and its lock is released', async () => {
  const directory = temporaryDirectory();
  for (let times = 0; times < 2; times++)
    await expect(new LogStore({ directory, create: false }).open()).rejects.toMatchObject({
      code: 'AMNESIA',
    });
});

test('a synchronous write is refused if it is large, starts a new term, or finds the disk busy', async () => {
  const directory = temporaryDirectory();
  const log = new LogStore({ directory, segmentBytes: 16 * 1024 * 1024 });
  await log.open();
  await log.write({ id: 1, hardState: { term: 1, vote: 1 }, entries: [entry(1)] });
  const isTaken = (write: Omit<LogWrite, 'id'>): boolean => log.writeSync({ id: 2, ...write });
  const large = { ...entry(2), data: new Uint8Array(5 * 1024 * 1024) };
  expect(isTaken({ entries: [] })).toBe(false);
  expect(isTaken({ entries: [large] })).toBe(false);
  expect(isTaken({ entries: [{ ...entry(2), term: 2 }] })).toBe(false);
  expect(isTaken({ entries: [entry(2)], hardState: { term: 2, vote: 1 } })).toBe(false);
  expect(isTaken({ entries: [entry(2)], compactTo: 1 })).toBe(false);
  const other = log.write({ id: 2, entries: [entry(2)] });
  expect(isTaken({ entries: [entry(3)] })).toBe(false);
  await other;
  expect(isTaken({ entries: [entry(3), entry(4)] })).toBe(true);
  await log.close();
  expect(isTaken({ entries: [entry(5)] })).toBe(false);
});

test('corruption is reported with its file, its offset and the entries around it', async () => {
  const directory = temporaryDirectory();
  const log = new LogStore({ directory, segmentBytes: SEGMENT_BYTES });
  await log.open();
  for (let index = 1; index <= 3; index++) await log.write({ id: index, entries: [entry(index)] });
  await log.close();
  const path = join(directory, 'log-00000001.segment');
  const file = await open(path, 'r+');
  await file.write(Uint8Array.of(0xff), 0, 1, 512 + 512 + 200);
  await file.close();
  for (let times = 0; times < 2; times++) {
    const damaged = new LogStore({ directory, segmentBytes: SEGMENT_BYTES });
    expect(await damaged.open()).toStrictEqual({
      hardState: { term: 0, vote: undefined },
      base: { index: 0, term: 0 },
      entries: [entry(1)],
      damage: {
        first: 2,
        anchor: { index: 3, term: 1 },
        beyond: [entry(3)],
        terms: [
          { index: 0, term: 0 },
          { index: 1, term: 1 },
        ],
        what: `${path}: damaged at byte 1024: frame 2 fails its checksum`,
      },
    });
    await damaged.close();
  }
});

test('a write that would leave a gap in the log is rejected, and so are all later writes', async () => {
  const directory = temporaryDirectory();
  const log = new LogStore({ directory, segmentBytes: SEGMENT_BYTES });
  await log.open();
  const writes = [1, 3, 2].map((index, at) => log.write({ id: at + 1, entries: [entry(index)] }));
  const settled = await Promise.allSettled(writes);
  expect(settled.slice(1).map(({ status }) => status)).toStrictEqual(['rejected', 'rejected']);
  await expect(log.write({ id: 4, entries: [] })).rejects.toThrow('the log can take entry 3');
  await log.close();
});
