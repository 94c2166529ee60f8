/** A tree whose values a storage offloads, relocates and deletes at any time reads like a map. */

import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import {
  documentPrefix,
  writeCollection,
} from '../../../src/core/machine/features/collection/collection-records.ts';
import { COLLECTIONS } from '../../../src/core/machine/features/collection/collection-requests.ts';
import { collections } from '../../../src/core/machine/features/collection/collection.ts';
import { encodeKey, INDEX_END } from '../../../src/core/machine/features/collection/index-keys.ts';
import { planCommand } from '../../../src/core/machine/root/plan-reads.ts';
import { TXN } from '../../../src/core/machine/root/txn/txn-requests.ts';
import { UnreadableValueError } from '../../../src/core/records/cold-values.ts';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import type { RecordView } from '../../../src/core/records/record-view.ts';
import { KeySearch } from '../../../src/core/replica/audits/key-search.ts';
import { msgpackCodec } from '../../../src/lib/codec/msgpack-codec.ts';
import { SimulatedValues } from '../../../src/testing/simulation/disk/simulated-values.ts';
import { StateDisk } from '../../../src/testing/simulation/disk/state-disk.ts';

const PACKING = { codec: msgpackCodec, openRecordsMax: 2 };
const keyOf = (number: number): string => `kvorum-collection/d${number}`;
const hashOf = (tree: RecordTree): unknown => tree.sweep(msgpackCodec).step(Infinity);
const hashesOf = (tree: RecordTree): unknown =>
  new KeySearch(1, COLLECTIONS, tree.space(COLLECTIONS).view(), msgpackCodec).walk(100);

class Node {
  readonly disk = new StateDisk();
  readonly model = new Map<string, string>();
  readonly tree: RecordTree;
  /** Completes the open batches, oldest first. */
  readonly #pending: (() => void)[] = [];
  #index = 0;
  #isPurging = false;
  #view: { readonly view: RecordView; readonly model: Map<string, string> } | undefined;

  constructor(drawFault = (): 'error' | undefined => undefined) {
    this.disk.values = new SimulatedValues(20, {
      afterPrefetch: (run) => run(),
      drawFault,
      countCoverage: () => {},
    });
    this.tree = this.disk.read(PACKING);
    this.tree.track();
  }

  put(number: number, length: number): void {
    const value = `${++this.#index}`.padEnd(length, '.');
    this.tree.put(keyOf(number), value);
    this.model.set(keyOf(number), value);
  }

  delete(number: number): void {
    this.tree.delete(keyOf(number));
    this.model.delete(keyOf(number));
  }

  deleteRows(from: number, limit: number, isUndone: boolean): void {
    const space = this.tree.space(COLLECTIONS);
    this.tree.savepoint();
    for (const row of space.rows(`d${from}`, undefined, limit)) space.deleteRow(row);
    if (isUndone) return this.tree.rollback();
    this.tree.release();
    const keys = [...this.model.keys()].filter((each) => each >= keyOf(from)).sort();
    for (const each of keys.slice(0, limit)) this.model.delete(each);
  }

  /** Changes a record and rolls that back. A batch may complete in between, as under the time limit. */
  rollBack(number: number, completes: boolean): void {
    this.tree.savepoint();
    this.tree.put(keyOf(number), 'undone');
    if (completes) this.complete();
    this.tree.rollback();
  }

  write(): void {
    if (this.#isPurging) return;
    const applied = { index: ++this.#index, term: 1 };
    this.disk.write({ changes: this.tree.takeForStorage(applied.index), applied });
    const upTo = this.disk.startSync();
    this.#pending.push(() => this.disk.synced(upTo));
  }

  purge(): void {
    if (this.#isPurging) return;
    this.write();
    const finish = this.disk.purge(this.tree.takeStored()!, this.#index);
    this.#isPurging = true;
    this.#pending.push(() => ((this.#isPurging = false), finish()));
  }

  complete(): void {
    this.#pending.shift()?.();
  }

  completeAll(): void {
    while (this.#pending.length > 0) this.complete();
  }

  compact(): void {
    for (let tick = 0; tick < 30; tick++) this.tree.compact();
  }

  toggleView(): void {
    const open = this.#view;
    this.#view = open === undefined ? { view: this.tree.view(), model: new Map(this.model) } : undefined;
    if (open !== undefined) expect(new Map(open.view.range('', undefined))).toEqual(open.model);
    open?.view.close();
  }

  check(): void {
    expect(new Map(this.tree.range('', undefined))).toEqual(this.model);
    expect(hashOf(this.tree)).toEqual(hashOf(new RecordTree(this.model, PACKING)));
  }
}

const key = fc.nat(5);
const step = fc.oneof(
  { weight: 5, arbitrary: fc.tuple(fc.constant('put'), key, fc.constantFrom(5, 30, 300, 20_000)) },
  { weight: 5, arbitrary: fc.tuple(fc.constant('write')) },
  { weight: 4, arbitrary: fc.tuple(fc.constant('complete')) },
  fc.tuple(fc.constant('delete'), key),
  fc.tuple(fc.constant('deleteRows'), key, fc.nat(3), fc.boolean()),
  fc.tuple(fc.constant('rollBack'), key, fc.boolean()),
  fc.tuple(fc.constantFrom('purge', 'compact', 'toggleView', 'check')),
);

test('reads, views and audits give the same results, whenever values are offloaded', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 100, maxLength: 300 }), (steps) => {
      const node = new Node();
      for (const [name, ...values] of steps) Reflect.apply(node[name], node, values);
      node.completeAll();
      node.check();
      for (const key of node.model.keys()) node.tree.delete(key);
      expect([node.tree.coldBytes, node.tree.coldEncodedBytes]).toEqual([0, 0]);
    }),
    { numRuns: 150 },
  );
});

function filled(count: number, drawFault?: () => 'error'): Node {
  const node = new Node(drawFault);
  for (let number = 0; number < count; number++) node.put(number, 1_000);
  node.write();
  node.completeAll();
  return node;
}

test('stored values leave memory, and a change counts them out again', () => {
  const node = filled(5_000);
  node.compact();
  expect(node.tree.coldBytes).toBeGreaterThan(0.95 * node.tree.bytes);
  expect(node.tree.memoryBytes).toBeLessThan(0.25 * node.tree.bytes);
  for (let number = 0; number < 5_000; number++) node.delete(number);
  expect(node.tree.coldBytes).toBe(0);
});

test('records that compaction would move during a purge follow their values', () => {
  const node = filled(5_000);
  for (let number = 0; number < 5_000; number++) if (number % 10 !== 0) node.delete(number);
  node.write();
  node.completeAll();
  node.purge();
  // The purge reads a record before it changes.
  for (let number = 0; number < 5_000; number += 10) node.rollBack(number, false);
  node.compact();
  node.completeAll();
  node.check();
});

test('a value that an open purge holds is not offloaded by an earlier write', () => {
  const node = new Node();
  node.put(0, 300);
  node.purge();
  node.rollBack(0, false);
  node.completeAll();
  node.check();
});

test('garbage collection counts the cold values that it rewrites', () => {
  const node = filled(1_000);
  node.tree.ages.adjust({ isLow: true, freeBytes: Infinity, deletedBytesMin: 1 });
  const changes = node.tree.takeForStorage(9_999);
  expect(changes.length).toBe(1_000);
  expect(Reflect.get(changes, 'bytesBehind')).toBeGreaterThan(1_000_000);
});

test('a tree remembers a failed read, even if its error is caught', () => {
  const node = filled(1, () => 'error');
  node.tree.requireReadable();
  node.disk.values!.isInTurn = true;
  expect(() => node.tree.get(keyOf(0))).toThrow(UnreadableValueError);
  expect(() => node.tree.requireReadable()).toThrow(UnreadableValueError);
});

test('the plan of a transaction is bounded, whatever it claims to compare', () => {
  const tree = new RecordTree([], PACKING);
  const records = tree.space(COLLECTIONS);
  const collection = { name: 'a', id: 1, key: 'id', indexes: [] };
  writeCollection(records, collection);
  for (let id = 0; id < 1_000; id++) records.put(documentPrefix(collection) + encodeKey(id), [1, '{}']);
  const index = { name: '', on: ['id'], unique: true, collation: 'binary' };
  const comparison = {
    target: 'documents',
    collection: 'a',
    index,
    from: '',
    to: INDEX_END,
    count: 1e6,
    revision: 1,
  };
  const plan = tree.planReads();
  const add = vi.spyOn(plan, 'add');
  const body = {
    kind: 'txn',
    compare: Array.from({ length: 1_000 }, () => comparison),
    success: [],
    failure: [],
  };
  planCommand({ plan, tree, builtIn: new Map([[COLLECTIONS, collections]]) }, { machine: TXN, body });
  expect(add).toHaveBeenCalledTimes(50_000);
});

test('the search for a differing key reads no cold value', () => {
  const node = filled(3, () => 'error');
  node.disk.values!.isInTurn = true;
  expect(hashesOf(node.tree)).toEqual(hashesOf(new RecordTree(node.model, PACKING)));
});
