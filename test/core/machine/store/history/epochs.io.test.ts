import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readRootState } from '../../../../../src/core/machine/framework/root-records.ts';
import {
  firstReadableRevision,
  retainedSinceMs,
} from '../../../../../src/core/machine/store/history/epochs.ts';
import type { KvRecord } from '../../../../../src/core/machine/store/keys/kv-types.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { all, Store } from '../../store.ts';

type State = ReadonlyMap<string, KvRecord>;

const names = ['a', 'ab', 'b', 'c'];
const keys = fc.constantFrom(...names);
const values = fc.uint8Array({ maxLength: 40 });
const steps = fc.oneof(
  { weight: 8, arbitrary: fc.record({ kind: fc.constant('put'), key: keys, value: values }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('delete'), key: keys }) },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant('delete-prefix'), prefix: fc.constantFrom('a', '') }),
  },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('wait'), ms: fc.nat(400) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('compact'), back: fc.nat(20) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('make-room'), bytes: fc.nat(2000) }) },
  { weight: 1, arbitrary: fc.constant({ kind: 'restart' }) },
  { weight: 1, arbitrary: fc.constant({ kind: 'erase' }) },
);

function current(store: Store, revision?: number): State {
  const result = store.ask<{ entries: readonly (KvRecord & { key: string })[] }>('kv', {
    kind: 'range',
    prefix: '',
    ...(revision !== undefined && { revision }),
  });
  return new Map(result.entries.map(({ key, ...record }) => [key, record]));
}

function perform(store: Store, step: { kind: string; [field: string]: unknown }): void {
  switch (step.kind) {
    case 'wait':
      store.timeMs += step['ms'] as number;
      return store.tick();
    case 'restart':
      return store.restart();
    case 'erase':
      store.run('kvorum-past', step);
      return store.tick();
    case 'make-room':
      return store.tick({ historyBytesMax: step['bytes'], endSessions: [] });
    case 'compact': {
      const revision = Math.max(1, store.revision - (step['back'] as number));
      store.run('kvorum-past', { kind: 'compact', revision });
      return;
    }
    default:
      store.run('kv', step);
  }
}

test('every key can be read at each revision that the store retains', async () => {
  const limits = fc.record({
    ageMs: fc.integer({ min: 50, max: 3000 }),
    bytesMax: fc.integer({ min: 500, max: 8000 }),
  });
  await fc.assert(
    fc.property(fc.array(steps, { minLength: 20, maxLength: 200 }), limits, (list, past) => {
      const store = new Store(builtInMachines(), { revisionsMax: 10, bytesMax: 1e9, past }).upgrade();
      const states: State[] = [new Map(), new Map()];
      for (const step of list) {
        perform(store, step);
        states[store.revision] = current(store);
        const first = firstReadableRevision(store.tree);
        expect(first).toBeGreaterThanOrEqual(readRootState(store.tree).compactedRevision);
        // One comparison for all revisions, since each `expect` call takes as long as reading a revision.
        const from = Math.max(1, first);
        const found = Array.from({ length: store.revision + 1 - from }, (_, at) => current(store, from + at));
        expect(found).toEqual(states.slice(from));
      }
      const { compactedRevision, historyBytes, revision } = readRootState(store.tree);
      const retained = all(store.tree).filter(([key]) => key.startsWith('kvorum-old/'));
      expect(retained.length).toBeLessThanOrEqual((revision - compactedRevision + 64) * names.length);
      expect(historyBytes).toBeGreaterThanOrEqual(0);
    }),
  );
});

test('a new store starts at revision 1, and the first change to a key gets revision 2', () => {
  const store = new Store(builtInMachines()).upgrade();
  expect(store.revision).toBe(1);
  expect(store.run('kv', { kind: 'put', key: 'a', value: new Uint8Array() })).toMatchObject({ revision: 2 });
});

test('no event is compacted before its retention period has passed', () => {
  const past = { ageMs: 800, bytesMax: 1e9 };
  const store = new Store(builtInMachines(), { revisionsMax: 1, bytesMax: 1e9, past }).upgrade();
  const put = (): unknown => store.run('kv', { kind: 'put', key: 'a', value: new Uint8Array() });
  put();
  const { revision, timeMs } = store;
  while (store.timeMs < timeMs + past.ageMs - 10) {
    store.timeMs += 10;
    put();
    store.tick();
  }
  expect(readRootState(store.tree).compactedRevision).toBeLessThan(revision);
});

test('all outdated history is eventually compacted, in small steps', () => {
  const past = { ageMs: 80, bytesMax: 1e9 };
  const store = new Store(builtInMachines(), { revisionsMax: 10, bytesMax: 1e9, past }).upgrade();
  for (let at = 0; at < 3000; at++) {
    store.run('kv', {
      kind: at % 3 === 2 ? 'delete' : 'put',
      key: `k${at % 7}`,
      ...(at % 3 === 2 ? {} : { value: new Uint8Array(9) }),
    });
    if (at % 100 === 0) {
      store.timeMs += 10;
      store.tick();
    }
  }
  let entries = 0;
  for (let dueMs = store.root.nextDeadlineMs(store.tree); dueMs !== undefined && entries < 200; entries++) {
    store.timeMs = Math.max(store.timeMs, dueMs);
    store.tick();
    const nextMs = store.root.nextDeadlineMs(store.tree);
    if (nextMs !== undefined && nextMs > store.timeMs + 100_000) break;
    dueMs = nextMs;
  }
  expect(entries).toBeLessThan(100);
  const { revision, compactedRevision } = readRootState(store.tree);
  expect(revision - compactedRevision).toBe(10);
  expect(retainedSinceMs(store.tree)).toBeGreaterThan(1200);
  const old = all(store.tree).filter(
    ([key]) => key.startsWith('kvorum-old/') || key.startsWith('kvorum-past/k/'),
  );
  expect(old.length).toBeLessThan(100);
});
