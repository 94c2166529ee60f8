import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { StoreEvent } from '../../../../src/core/machine/framework/command.ts';
import { readRootState } from '../../../../src/core/machine/framework/root-records.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import { historySource } from '../../../../src/core/replica/reads/history-source.ts';
import { WatchHub } from '../../../../src/core/replica/reads/watch-hub.ts';
import { Permissions } from '../../../../src/core/replica/shared/permissions.ts';
import { builtInMachines } from '../../../../src/node/built-in-machines.ts';
import { PACKING } from '../../../node/storage/contract/stored-records.ts';
import { cases } from '../../../support/cases.ts';
import { all, Store } from '../../machine/store.ts';

/** The watches of a store, and what each has received. */
class Watches {
  readonly hub: WatchHub;
  readonly events: StoreEvent[][] = [];
  readonly reached: number[] = [];
  /** For each watch that has ended, the compacted revision. */
  readonly ended = new Map<number, number | undefined>();
  readonly #history;

  constructor(store: Store, watchBytesPerTurnMax: number) {
    this.hub = new WatchHub({ watchesMax: 1_000, watchBytesPerTurnMax });
    this.#history = historySource(() => store.tree, new Permissions());
  }

  open(key: string, fromRevision: number, previous = false): void {
    const selection = { machine: 'kv', key, prefix: true, previous, progress: true };
    this.reached.push(fromRevision - 1);
    this.hub.open(
      { kind: 'watch', watch: this.events.push([]) - 1, selection, fromRevision, by: 'internal' },
      this.#history,
    );
  }

  /** Returns the work of reading in this turn. */
  turn(): number {
    const before = this.#history.readWork;
    for (const output of this.hub.deliver(this.#history)) {
      if (output.kind === 'ended') this.ended.set(output.watch, output.compactedRevision);
      if (output.kind !== 'events') continue;
      for (const watch of output.watches) {
        if (output.after !== this.reached[watch]) throw new Error(`watch ${watch} has a gap`);
        this.reached[watch] = output.revision;
        this.events[watch]!.push(...output.events);
      }
    }
    return this.#history.readWork - before;
  }

  drain(): number[] {
    const work = [this.turn()];
    while (this.hub.hasMore) work.push(this.turn());
    return work;
  }
}

function newStore(): Store {
  const store = new Store(builtInMachines());
  store.tree = new RecordTree([], PACKING);
  return store.upgrade();
}

/** Puts keys in one revision, or in one each. Each value is different. */
function putKeys(store: Store, prefix: string, count: number, { isAtomic = false, bytes = 0 } = {}): void {
  const puts = Array.from({ length: count }, (_, at) => ({
    kind: 'put',
    key: prefix + ((at * 7_919) % count),
    value: Buffer.from(`${store.revision} ${at}`.padEnd(bytes)),
  }));
  if (isAtomic) store.run('kvorum-txn', { kind: 'txn', success: puts });
  else for (const put of puts) store.run('kv', put);
}

const sum = (numbers: number[]) => numbers.reduce((left, right) => left + right, 0);
const textOf = (bytes?: Uint8Array) => bytes && Buffer.from(bytes).toString().trimEnd();
const describe = ({ revision, kind, key, value }: StoreEvent) => {
  const change = value as { value?: Uint8Array; version: number; previous?: { value: Uint8Array } };
  return [revision, kind, key, change.version, textOf(change.value), textOf(change.previous?.value)].join();
};

const prefix = fc.constantFrom('a', 'b', '\xe4\xff');
const size = fc.constantFrom([1, 0], [3, 0], [70, 0], [2, 20_000], [40, 12_000], [200, 100]);
const step = fc.oneof(
  { weight: 8, arbitrary: fc.record({ put: prefix, size, isAtomic: fc.boolean() }) },
  { weight: 2, arbitrary: fc.record({ remove: prefix }) },
  {
    weight: 3,
    arbitrary: fc.record({
      open: fc.oneof(prefix, fc.constant('')),
      share: fc.nat(10),
      previous: fc.boolean(),
    }),
  },
  { weight: 6, arbitrary: fc.record({ turns: fc.integer({ min: 1, max: 6 }) }) },
  { weight: 2, arbitrary: fc.record({ watch: fc.nat(3), isPaused: fc.boolean() }) },
  fc.record({ compact: fc.nat(5) }),
  fc.record({ snapshot: fc.constant(true) }),
);

test('a lagging watch yields the events of one that kept up, under any budget, compaction and snapshots', async () => {
  const budget = fc.constantFrom(1, 700, 20_000, 2 ** 20);
  await fc.assert(
    fc.property(fc.array(step, { minLength: 25, maxLength: 40 }), budget, (steps, bytesMax) => {
      const store = newStore();
      const [live, lagging] = [new Watches(store, 2 ** 30), new Watches(store, bytesMax)];
      for (const previous of [false, true]) live.open('', 1, previous);
      const opened: { key: string; from: number; previous: boolean }[] = [];
      const revisionAt = (tenths: number) => {
        const { compactedRevision, revision } = readRootState(store.tree);
        return compactedRevision + 1 + Math.floor(((revision - compactedRevision) * tenths) / 10);
      };
      for (const each of steps) {
        live.drain();
        if ('put' in each) putKeys(store, each.put, each.size[0], { ...each, bytes: each.size[1] });
        if ('remove' in each) store.run('kv', { kind: 'delete-prefix', prefix: each.remove });
        if ('turns' in each) for (let left = each.turns; left > 0; left--) lagging.turn();
        if ('watch' in each) lagging.hub.pause(each.watch, each.isPaused);
        if ('compact' in each)
          store.run('kvorum-past', { kind: 'compact', revision: revisionAt(each.compact) });
        if ('snapshot' in each) store.tree = new RecordTree(all(store.tree), PACKING);
        if (!('open' in each)) continue;
        opened.push({ key: each.open, from: revisionAt(each.share), previous: each.previous });
        lagging.open(each.open, revisionAt(each.share), each.previous);
      }
      for (const watch of opened.keys()) lagging.hub.pause(watch, false);
      for (const watches of [live, lagging]) watches.drain();
      for (const [watch, { key, from, previous }] of opened.entries()) {
        const to = lagging.reached[watch]!;
        if (lagging.ended.has(watch)) expect(lagging.ended.get(watch)).toBeGreaterThan(to);
        else expect(to).toBe(store.revision);
        const due = live.events[Number(previous)]!.filter(
          (event) => event.key.startsWith(key) && event.revision >= from && event.revision <= to,
        );
        expect(lagging.events[watch]!.map(describe)).toEqual(due.map(describe));
      }
    }),
    { numRuns: cases(45) },
  );
});

test.each([false, true])(
  'a replay does bounded work for each event and turn (transactions: %s)',
  (isAtomic) => {
    const store = newStore();
    for (let version = 0; version < 12; version++) putKeys(store, 'k', 1_000, { isAtomic });
    store.run('kv', { kind: 'delete-prefix', prefix: 'k' });
    const watches = new Watches(store, 2 ** 18);
    watches.open('k', 1, true);
    const work = watches.drain();
    expect(watches.events[0]).toHaveLength(13_000);
    expect(sum(work)).toBeLessThan(12 * 13_000);
    expect(Math.max(...work)).toBeLessThan(5_000);
  },
);

test('a read at an earlier revision does not decode a large revision for each key', () => {
  const store = newStore();
  for (let version = 0; version < 8; version++) putKeys(store, 'k', 1_000, { isAtomic: true });
  const before = store.tree.readWork;
  const { entries } = store.ask<{ entries: { value: Uint8Array }[] }>('kv', {
    kind: 'range',
    from: 'k',
    revision: 2,
    limit: 1_000,
  });
  expect(entries.filter(({ value }) => textOf(value)!.startsWith('1 '))).toHaveLength(1_000);
  expect(store.tree.readWork - before).toBeLessThan(3 * 8_000);
});

test('a watch that is slightly behind does not wait for a long replay', () => {
  const store = newStore();
  putKeys(store, 'k', 5_000);
  const watches = new Watches(store, 20_000);
  watches.open('k', 1);
  watches.open('k', store.revision - 5);
  for (let turn = 0; turn < 3; turn++) watches.turn();
  expect(watches.reached[1]).toBe(store.revision);
  expect(watches.reached[0]).toBeLessThan(1_000);
});

test('watches at 50 positions catch up with writers that exceed the shared budget', () => {
  const store = newStore();
  for (let round = 0; round < 30; round++) putKeys(store, `${round % 5}/`, 100);
  const watches = new Watches(store, 2 ** 16);
  for (let at = 0; at < 50; at++) watches.open(`${at % 5}/${at}`, 1 + 50 * at);
  expect(watches.turn()).toBeLessThan(600);
  for (let round = 0; round < 60; round++) {
    putKeys(store, `${round % 5}/`, 100);
    watches.turn();
  }
  expect(new Set(watches.reached)).toEqual(new Set([store.revision]));
});

test.each([
  ['no watch', 'other'],
  ['another watch', 'large'],
])('idle watches stay up to date beside large values that %s receives', (_, key) => {
  const store = newStore();
  const watches = new Watches(store, 2 ** 20);
  for (let at = 0; at < 500; at++) watches.open(`tenant/${at}/`, 1);
  watches.open(key, 1);
  watches.drain();
  putKeys(store, 'large', 200, { bytes: 100_000 });
  putKeys(store, 'tenant/0/', 1);
  watches.turn();
  expect(new Set(watches.reached.slice(1, 500))).toEqual(new Set([store.revision]));
  watches.drain();
  expect(watches.events.flat()).toHaveLength(key === 'large' ? 201 : 1);
});
