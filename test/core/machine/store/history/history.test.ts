import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { StoreEvent } from '../../../../../src/core/machine/framework/command.ts';
import { HISTORY_REVISIONS_RETAINED } from '../../../../../src/core/machine/framework/limits.ts';
import { readRootState, writeRootState } from '../../../../../src/core/machine/framework/root-records.ts';
import { appendHistory, skipRevisions } from '../../../../../src/core/machine/store/history/history.ts';
import { newRevision } from '../../../../../src/core/machine/store/history/revision-record.ts';
import { createKv } from '../../../../../src/core/machine/store/kv/kv.ts';
import { RecordTree } from '../../../../../src/core/records/record-tree.ts';
import { sizeOf } from '../../../../../src/core/records/size-of.ts';
import { msgpackCodec } from '../../../../../src/lib/codec/msgpack-codec.ts';
import { eventsFrom } from '../../../../support/events-from.ts';
import { all, Store } from '../../store.ts';

const events = fc.array(
  fc.record({ kind: fc.constant('put'), key: fc.constantFrom('a', 'b'), value: fc.nat() }),
  {
    minLength: 1,
    maxLength: 4,
  },
);

const packings = fc.constantFrom(undefined, { codec: msgpackCodec, openRecordsMax: 2 });

test('the history retains the latest revisions within its limits, each complete and in order', async () => {
  const limits = fc.record({
    revisionsMax: fc.integer({ min: 1, max: 60 }),
    bytesMax: fc.integer({ min: 100, max: 6000 }),
  });
  await fc.assert(
    fc.property(
      fc.array(events, { maxLength: 100 }),
      limits,
      fc.nat(400),
      packings,
      (list, limits, bytesMax, packing) => {
        const tree = new RecordTree([], packing);
        const expected: StoreEvent[] = [];
        for (const batch of list) {
          const state = appendHistory(tree, readRootState(tree), newRevision('kv', batch), limits);
          writeRootState(tree, state);
          expected.push(...batch.map((event) => ({ ...event, machine: 'kv', revision: state.revision })));
        }
        const { revision, compactedRevision, historyBytes } = readRootState(tree);
        expect(revision).toBe(list.length);
        expect(revision - compactedRevision).toBeLessThanOrEqual(limits.revisionsMax);
        expect(historyBytes).toBeLessThanOrEqual(limits.bytesMax);
        const retained = all(tree).filter(([key]) => key.startsWith('history/'));
        const held = retained.reduce((sum, [, record]) => sum + (record as readonly unknown[]).length, 0);
        expect(held).toBeGreaterThanOrEqual(revision - compactedRevision);
        expect(held).toBeLessThan(revision - compactedRevision + Math.max(2, limits.revisionsMax / 16));
        expect(retained.reduce((sum, [, record]) => sum + sizeOf(record), 0)).toBe(historyBytes);
        for (let from = compactedRevision + 1; from <= revision + 1; from++) {
          const read: StoreEvent[] = [];
          let next = from;
          while (next <= revision) {
            const part = eventsFrom(tree, next, bytesMax);
            expect(part[0]?.revision).toBe(next);
            read.push(...part);
            next = (part.at(-1)?.revision ?? Infinity) + 1;
          }
          expect(read).toEqual(expected.filter((event) => event.revision >= from));
        }
      },
    ),
  );
});

test('a compacted revision cannot be read, and a future one is empty', () => {
  const tree = new RecordTree();
  for (let at = 0; at < 5; at++) {
    const batch = [{ kind: 'put', key: 'a', value: at }];
    const limits = { revisionsMax: 2, bytesMax: 1000 };
    writeRootState(tree, appendHistory(tree, readRootState(tree), newRevision('kv', batch), limits));
  }
  expect(() => eventsFrom(tree, 3, 100)).toThrow('kept');
  expect(eventsFrom(tree, 6, 100)).toEqual([]);
});

test('the store retains as many revisions as the release guarantees', () => {
  const store = new Store([createKv()]);
  const put = store.root.parseCommand('kv', { kind: 'put', key: 'a', value: new Uint8Array(1) });
  const id = store.open();
  for (let sequence = 1; sequence <= HISTORY_REVISIONS_RETAINED + 10; sequence++) {
    store.timeMs += 1;
    store.applyRaw('kv', put.kind === 'parsed' ? put.value : undefined, {
      id,
      sequence,
      ackedBelow: sequence,
    });
  }
  expect(readRootState(store.tree).compactedRevision).toBe(10);
  expect(eventsFrom(store.tree, 11, Infinity).length).toBe(HISTORY_REVISIONS_RETAINED);
});

test('skipping revisions removes all earlier events, and later events are retained', () => {
  const tree = new RecordTree();
  const append = (value: number): void => {
    const added = newRevision('kv', [{ kind: 'put', key: 'a', value }]);
    writeRootState(tree, appendHistory(tree, readRootState(tree), added));
  };
  for (let value = 1; value <= 50; value++) append(value);
  writeRootState(tree, skipRevisions(tree, readRootState(tree), 1000));
  expect(readRootState(tree)).toMatchObject({ revision: 1050, compactedRevision: 1050, historyBytes: 0 });
  expect(eventsFrom(tree, 1051, 1000)).toEqual([]);
  append(51);
  expect(eventsFrom(tree, 1051, 1000)).toMatchObject([{ revision: 1051, value: 51 }]);
});
