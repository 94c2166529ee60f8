import { expect, test } from 'vitest';
import type { Entry } from '../../../src/core/raft/entry.ts';
import { rebaseDamagedLog } from '../../../src/node/disk/damaged-log.ts';
import type { LogContents } from '../../../src/node/storage/log-storage.ts';

const entry = (index: number, term: number): Entry => ({
  index,
  term,
  kind: 'command',
  data: new Uint8Array(),
});

/** Entries 4 to 12, after a base at 3; entries 6, 7 and 10 are lost. */
const LOG: LogContents = {
  hardState: { term: 5, vote: 2 },
  base: { index: 3, term: 1 },
  entries: [entry(4, 1), entry(5, 2)],
  damage: {
    first: 6,
    anchor: { index: 12, term: 4 },
    beyond: [entry(8, 2), entry(9, 3), entry(11, 4), entry(12, 4)],
    terms: [
      { index: 5, term: 2 },
      { index: 9, term: 3 },
      { index: 10, term: 4 },
    ],
    what: 'a file',
  },
};

test('a gap in the log after the stored state remains', () => {
  expect(rebaseDamagedLog(LOG, { index: 5, term: 2 })).toEqual({ contents: LOG, rebase: undefined });
});

test('a gap in the log shrinks if the stored state covers part of it', () => {
  const { hardState, damage } = LOG;
  for (const applied of [
    { index: 6, term: 2 },
    { index: 7, term: 2 },
    { index: 8, term: 2 },
  ]) {
    expect(rebaseDamagedLog(LOG, applied)).toEqual({
      contents: {
        hardState,
        base: applied,
        entries:
          applied.index === 6 ? [] : [entry(8, 2), entry(9, 3)].filter(({ index }) => index > applied.index),
        damage: {
          ...damage,
          first: applied.index === 6 ? 7 : 10,
          beyond: damage?.beyond.slice(applied.index === 6 ? 0 : 2),
        },
      },
      rebase: applied,
    });
  }
});

test('a gap in the log that the stored state covers completely is closed', () => {
  const { hardState } = LOG;
  const applied = { index: 10, term: 4 };
  expect(rebaseDamagedLog(LOG, applied)).toEqual({
    contents: { hardState, base: applied, entries: [entry(11, 4), entry(12, 4)] },
    rebase: applied,
  });
  const last = { index: 12, term: 4 };
  expect(rebaseDamagedLog(LOG, last).contents).toEqual({ hardState, base: last, entries: [] });
});

test('a stored state that does not match the log leaves the gap unchanged', () => {
  for (const applied of [
    { index: 10, term: 3 },
    { index: 13, term: 4 },
  ]) {
    expect(rebaseDamagedLog(LOG, applied)).toEqual({ contents: LOG, rebase: undefined });
  }
});

test('if the term at the end of the state was lost, the node refuses to start', () => {
  const damage = { ...LOG.damage!, terms: [{ index: 10, term: 4 }] };
  expect(() => rebaseDamagedLog({ ...LOG, damage }, { index: 7, term: 2 })).toThrow('a file');
});
