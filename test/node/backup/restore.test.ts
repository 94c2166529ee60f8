import { expect, test } from 'vitest';
import { NO_CONFIGURATION } from '../../../src/core/raft/configuration.ts';
import type { Entry } from '../../../src/core/raft/entry.ts';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import { fit, restore } from '../../../src/node/disk/restore.ts';
import type { LogContents } from '../../../src/node/storage/log-storage.ts';
import { MemoryLog } from '../memory-storages.ts';

const entry = (index: number, term: number): Entry => ({
  index,
  term,
  kind: 'command',
  data: new Uint8Array(),
});

/** Entries 4 to 6, after a base at 3. */
const LOG: LogContents = {
  hardState: { term: 5, vote: 2 },
  base: { index: 3, term: 1 },
  entries: [entry(4, 1), entry(5, 2), entry(6, 4)],
};

test('a stored state that ends within the log matches it', () => {
  expect(fit(LOG, { index: 3, term: 1 })).toEqual({ kind: 'fits' });
  expect(fit(LOG, { index: 5, term: 2 })).toEqual({ kind: 'fits' });
  expect(fit(LOG, { index: 6, term: 4 })).toEqual({ kind: 'fits' });
  expect(fit(LOG, { index: 0, term: 0 })).toEqual({ kind: 'fits' });
});

test('a stored state beyond the end of the log, or with another term, resets the log', () => {
  const reset = { kind: 'reset', hardState: LOG.hardState };
  expect(fit(LOG, { index: 7, term: 4 })).toEqual(reset);
  expect(fit(LOG, { index: 6, term: 5 })).toEqual(reset);
  expect(fit(LOG, { index: 100, term: 5 })).toEqual(reset);
});

test('a node adopts the later term of its stored state without a vote', () => {
  expect(fit(LOG, { index: 7, term: 9 })).toEqual({ kind: 'reset', hardState: { term: 9, vote: undefined } });
});

test("the log's reset is on disk before the node starts", async () => {
  const log = new MemoryLog();
  await log.write({ id: 1, hardState: { term: 5, vote: 2 }, entries: [entry(1, 1), entry(2, 5)] });
  const state = { tree: new RecordTree(), applied: { index: 9, term: 5 }, setAside: undefined };
  const restored = await restore(log, await log.open(), state, NO_CONFIGURATION);
  expect(restored).toMatchObject({
    base: { index: 9, term: 5 },
    entries: [],
    applied: { index: 9, term: 5 },
    configuration: NO_CONFIGURATION,
  });
  expect(await log.open()).toEqual({
    hardState: { term: 5, vote: 2 },
    base: { index: 9, term: 5 },
    entries: [],
  });
});
