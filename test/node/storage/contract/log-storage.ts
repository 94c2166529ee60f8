import { expect, test } from 'vitest';
import type { Entry } from '../../../../src/core/raft/entry.ts';
import type { LogStorage } from '../../../../src/node/storage/log-storage.ts';

/** Backing store for the logs of one storage implementation. Each test starts with an empty one. */
export interface LogBackend {
  /** Creates an unopened log on the data that the previous log left. */
  log(): LogStorage;
  remove(): Promise<void>;
}

function entry(index: number, term = 1, bytes = 50): Entry {
  return { index, term, kind: 'command', data: new Uint8Array(bytes).fill(index % 256) };
}

/** Contract tests for the guarantees of every LogStorage. */
export function logStorageContract(name: string, createBackend: () => Promise<LogBackend>): void {
  const contract = (claim: string, body: (backend: LogBackend) => Promise<void>): void => {
    test(`${name}: ${claim}`, async () => {
      const backend = await createBackend();
      try {
        await body(backend);
      } finally {
        await backend.remove();
      }
    });
  };

  contract('a new log is empty, and stays so', async (backend) => {
    for (let times = 0; times < 2; times++) {
      const log = backend.log();
      expect(await log.open()).toStrictEqual({
        hardState: { term: 0, vote: undefined },
        base: { index: 0, term: 0 },
        entries: [],
      });
      await log.close();
    }
  });

  contract('what was written comes back, in the order of the calls', async (backend) => {
    const log = backend.log();
    await log.open();
    const noop: Entry = { index: 3, term: 2, kind: 'noop', data: new Uint8Array() };
    const members: Entry = { ...entry(6, 2, 300), kind: 'configuration' };
    await Promise.all([
      log.write({ id: 1, hardState: { term: 1, vote: 2 }, entries: [entry(1), entry(2)] }),
      log.write({ id: 2, hardState: { term: 2, vote: undefined }, entries: [noop] }),
      log.write({ id: 3, entries: [entry(4, 2, 100_000), entry(5, 2, 0), members] }),
    ]);
    await log.close();
    const again = backend.log();
    expect(await again.open()).toStrictEqual({
      hardState: { term: 2, vote: undefined },
      base: { index: 0, term: 0 },
      entries: [entry(1), entry(2), noop, entry(4, 2, 100_000), entry(5, 2, 0), members],
    });
    await again.close();
  });

  contract('a write that is made at once stands behind those before it', async (backend) => {
    const log = backend.log();
    await log.open();
    await log.write({ id: 1, hardState: { term: 1, vote: 2 }, entries: [entry(1)] });
    for (let index = 2; index <= 400; index++) {
      const write = { id: index, entries: [entry(index)] };
      if (index % 100 === 0 || !log.writeSync(write)) await log.write(write);
    }
    await log.close();
    const again = backend.log();
    const { hardState, entries } = await again.open();
    expect(hardState).toStrictEqual({ term: 1, vote: 2 });
    expect(entries).toStrictEqual(Array.from({ length: 400 }, (_, at) => entry(at + 1)));
    await again.close();
  });

  contract('writes settle in order, also when they overlap', async (backend) => {
    const log = backend.log();
    await log.open();
    const settled: number[] = [];
    const writes = Array.from({ length: 100 }, async (_, at) => {
      await log.write({ id: at + 1, entries: [entry(at + 1)] });
      settled.push(at + 1);
    });
    await Promise.all(writes);
    expect(settled).toStrictEqual(Array.from({ length: 100 }, (_, at) => at + 1));
    await log.close();
  });

  contract('a truncation voids the end, and other entries take its place', async (backend) => {
    const log = backend.log();
    await log.open();
    await log.write({ id: 1, hardState: { term: 1, vote: 1 }, entries: [1, 2, 3, 4].map((at) => entry(at)) });
    await log.write({
      id: 2,
      hardState: { term: 2, vote: undefined },
      truncateFrom: 3,
      entries: [entry(3, 2)],
    });
    await log.close();
    const again = backend.log();
    expect((await again.open()).entries).toStrictEqual([entry(1), entry(2), entry(3, 2)]);
    await again.close();
  });

  contract('a reset leaves nothing, and the log goes on behind it', async (backend) => {
    const log = backend.log();
    await log.open();
    await log.write({ id: 1, entries: [entry(1), entry(2)] });
    await log.write({ id: 2, reset: { index: 100, term: 7 }, entries: [entry(101, 7)] });
    await log.close();
    const again = backend.log();
    const { base, entries } = await again.open();
    expect({ base, entries }).toStrictEqual({ base: { index: 100, term: 7 }, entries: [entry(101, 7)] });
    await again.write({ id: 1, entries: [entry(102, 7)] });
    await again.close();
  });

  contract(
    'compaction moves the base at most to what was compacted, and loses nothing behind',
    async (backend) => {
      const log = backend.log();
      await log.open();
      await log.write({ id: 1, entries: Array.from({ length: 20 }, (_, at) => entry(at + 1)) });
      await log.write({ id: 2, compactTo: 12, entries: [entry(21)] });
      await log.close();
      const again = backend.log();
      const { base, entries } = await again.open();
      expect(base.index).toBeLessThanOrEqual(12);
      const retained = Array.from({ length: 21 - base.index }, (_, at) => entry(base.index + 1 + at));
      expect(entries).toStrictEqual(retained);
      await again.close();
    },
  );

  contract('a closed log takes nothing, and closing waits for what was begun', async (backend) => {
    const log = backend.log();
    await log.open();
    const write = log.write({ id: 1, entries: [entry(1)] });
    await log.close();
    await write;
    await expect(log.write({ id: 2, entries: [entry(2)] })).rejects.toMatchObject({ code: 'CLOSED' });
    const again = backend.log();
    expect((await again.open()).entries).toStrictEqual([entry(1)]);
    await again.close();
  });
}
