import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readRootState } from '../../../../../src/core/machine/framework/root-records.ts';
import { firstReadableRevision } from '../../../../../src/core/machine/store/history/epochs.ts';
import { MVCC } from '../../../../../src/core/machine/store/history/mvcc-requests.ts';
import { readEvents } from '../../../../../src/core/machine/store/history/read-events.ts';
import type { KvEntry } from '../../../../../src/core/machine/store/keys/kv-types.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { all, Store } from '../../store.ts';

const value = new Uint8Array([1]);
const key = fc.constantFrom('a', 'b', 'c');
const ahead = fc.oneof(fc.integer({ min: -5, max: 5 }), fc.constantFrom(40, 2 ** 33));
const steps = fc.oneof(
  fc.record({ kind: fc.constant('import'), key, deleted: fc.array(key, { maxLength: 1 }), ahead }),
  fc.record({ kind: fc.constantFrom('put', 'delete'), key }),
  fc.record({ kind: fc.constantFrom('send', 'wait', 'compact', 'trim') }),
);
type Step = typeof steps extends fc.Arbitrary<infer Each> ? Each : never;

/** What the store must contain: the keys at each revision that can be read, and the events. */
class Model {
  readonly keys = new Map<string, KvEntry>();
  readonly states = new Map<number, readonly KvEntry[]>();
  events: (readonly [revision: number, machine: string])[] = [];
  revision = 1;
  imported = 0;

  /** Applies a step, and returns the command for the store. */
  apply(step: Step, bytes: Uint8Array): readonly [string, object] | undefined {
    if (step.kind === 'send') {
      this.events.push([++this.revision, 'kvorum-queue']);
      return ['kvorum-queue', { kind: 'send', queue: `q${this.revision}`, body: value }];
    }
    if (!('key' in step)) return undefined;
    const { key } = step;
    if (step.kind === 'import') {
      const modRevision = Math.max(1, this.revision + step.ahead);
      const entry = { key, value: bytes, createRevision: 1, modRevision, version: 7 };
      this.imported = this.revision = Math.max(this.revision + 1, modRevision);
      for (const each of step.deleted) this.keys.delete(each);
      const isTaken = (this.keys.get(key)?.modRevision ?? 0) >= modRevision;
      this.keys.set(key, isTaken ? { ...entry, modRevision: this.revision } : entry);
      this.events = this.events.filter(([, machine]) => machine !== 'kv');
      return [MVCC, { kind: 'import', revision: 0, keys: [entry], deleted: step.deleted }];
    }
    const before = this.keys.get(key);
    if (step.kind === 'put' || this.keys.delete(key)) this.events.push([++this.revision, 'kv']);
    if (step.kind === 'delete') return ['kv', { kind: 'delete', key }];
    const { createRevision = this.revision, version = 0 } = before ?? {};
    this.keys.set(key, {
      key,
      value: bytes,
      createRevision,
      modRevision: this.revision,
      version: version + 1,
    });
    return ['kv', { kind: 'put', key, value: bytes }];
  }
}

function perform(store: Store, step: Step, command: readonly [string, object] | undefined): void {
  if (command !== undefined) store.run(...command);
  else if (step.kind === 'compact')
    store.run(MVCC, { kind: 'compact', revision: Math.max(1, store.revision - 3) });
  else if (step.kind === 'trim') store.tick({ historyBytesMax: 0, endSessions: [] });
  else {
    store.timeMs += 300;
    store.tick();
  }
}

function compare(store: Store, model: Model): void {
  expect(store.revision).toBe(model.revision);
  const { compactedRevision } = readRootState(store.tree);
  const first = Math.max(compactedRevision, model.imported);
  expect(firstReadableRevision(store.tree)).toBe(first);
  const read = (revision: number): unknown => store.ask('kv', { kind: 'range', prefix: '', revision });
  if (first > 1) expect(read(first - 1)).toMatchObject({ reason: 'compacted' });
  const retained = [...model.states].filter(([revision]) => revision >= first);
  expect(retained.map(([revision]) => read(revision))).toMatchObject(
    retained.map(([, entries]) => ({ entries })),
  );
  const { events, reached } = readEvents(
    store.tree,
    compactedRevision + 1,
    1e9,
    (machine) => machine !== 'root',
  );
  expect(reached).toBe(model.revision);
  const found = new Map(events.map(({ revision, machine }) => [revision, machine]));
  expect([...found]).toEqual(model.events.filter(([revision]) => revision > compactedRevision));
}

test('imports mix with other changes, compactions and restarts as the model says', async () => {
  await fc.assert(
    fc.property(
      fc.array(steps, { minLength: 10, maxLength: 40 }),
      fc.constantFrom(10, 1_000),
      (list, revisionsMax) => {
        const limits = { revisionsMax, bytesMax: 1e9, past: { ageMs: 800, bytesMax: 4_000 } };
        const store = new Store(builtInMachines(), limits).upgrade();
        const restarted = new Store(builtInMachines(), limits).upgrade();
        const model = new Model();
        for (const [at, step] of list.entries()) {
          const command = model.apply(step, new Uint8Array([at]));
          for (const each of [store, restarted]) perform(each, step, command);
          restarted.restart();
          model.states.set(
            model.revision,
            [...model.keys.values()].sort((a, b) => a.key.localeCompare(b.key)),
          );
          compare(restarted, model);
        }
        compare(store, model);
        expect(all(store.tree)).toEqual(all(restarted.tree));
      },
    ),
    { numRuns: 40 },
  );
});

test('an import begins only without user keys, or as a repetition that no client has written after', () => {
  const store = new Store(builtInMachines()).upgrade();
  const begins = (source: string, revision: number): boolean =>
    store.run<{ isAccepted: boolean }>(MVCC, { kind: 'begin-import', source, revision }).isAccepted;
  expect(begins('one', 50)).toBe(true);
  const keys = [{ key: 'z', value, createRevision: 5, modRevision: 60, version: 2 }];
  const batch = { kind: 'import', revision: 60, keys, deleted: [] };
  expect(store.outcome(MVCC, batch)).toMatchObject({ revision: 60 });
  store.run('kv', { kind: 'put', key: 'kvorum/own', value });
  expect([begins('two', 70), begins('one', 59), begins('one', 60)]).toEqual([false, false, true]);
  expect(store.run(MVCC, batch)).toEqual({ kind: 'imported', revision: 62, renumbered: 0 });
  store.run('kv', { kind: 'put', key: 'a', value });
  expect(begins('one', 70)).toBe(false);
});

test('a batch with a missing lease or an oversize value changes nothing', () => {
  const store = new Store(builtInMachines({ valueBytesMax: 4 })).upgrade();
  const entry = { key: 'a', value, createRevision: 5, modRevision: 6, version: 2 };
  const batch = (other: object): object => ({
    kind: 'import',
    revision: 9,
    keys: [entry, { ...entry, key: 'b', ...other }],
    deleted: [],
  });
  expect(store.run(MVCC, batch({ lease: '12345678' }))).toEqual({
    kind: 'import-refused',
    reason: 'lease-gone',
  });
  expect(store.root.parseCommand(MVCC, batch({ value: new Uint8Array(5) }))).toMatchObject({
    code: 'VALUE_TOO_LARGE',
  });
  expect([store.revision, store.tree.space('kv').size]).toEqual([1, 0]);
});
