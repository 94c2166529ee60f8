/** Deletion by rows leaves the records that a plain model of keys and tombstones predicts, byte for byte. */

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { TXN } from '../../../../../src/core/machine/root/txn/txn-requests.ts';
import { DELETED_RECORDS, MVCC } from '../../../../../src/core/machine/store/history/mvcc-requests.ts';
import { compactTombstones } from '../../../../../src/core/machine/store/history/tombstones.ts';
import type { KvRow } from '../../../../../src/core/machine/store/keys/kv-records.ts';
import { LEASES } from '../../../../../src/core/machine/store/keys/lease-requests.ts';
import { RecordTree } from '../../../../../src/core/records/record-tree.ts';
import type { RecordView } from '../../../../../src/core/records/record-view.ts';
import { orderedKey } from '../../../../../src/lib/base/binary-string.ts';
import { msgpackCodec } from '../../../../../src/lib/codec/msgpack-codec.ts';
import { builtInMachines } from '../../../../../src/node/built-in-machines.ts';
import { StateDisk } from '../../../../../src/testing/simulation/disk/state-disk.ts';
import { cases } from '../../../../support/cases.ts';
import { Store } from '../../store.ts';

const PACKING = { codec: msgpackCodec, openRecordsMax: 2 };
const LEASE = 'lease\xe9\0a';
const MODELLED = ['kv/', `${MVCC}/k/`, `${DELETED_RECORDS}/`];
const TTL_MS = 1_000;

const lineOf = (key: string, bytes: Uint8Array): string => `${key} ${msgpackCodec.checksum(bytes)}`;

function drain(view: RecordView): readonly string[] {
  const lines = Array.from(view.encoded('', msgpackCodec), ([key, bytes]) => lineOf(key, bytes));
  view.close();
  return lines.filter((line) => MODELLED.some((prefix) => line.startsWith(prefix)));
}

class Model {
  readonly #store = new Store(builtInMachines({ valueBytesMax: 100_000 }));
  readonly #disk = new StateDisk();
  readonly #keys = new Map<string, KvRow>();
  readonly #deletedAt = new Map<string, number>();
  #tombstones: { readonly revision: number; readonly key: string; readonly row: KvRow }[] = [];
  readonly #snapshots: [view: RecordView, expected: readonly string[]][] = [];

  constructor() {
    this.#load();
    this.#store.upgrade();
    this.#grant();
  }

  /** @param shape - the number of keys, their versions, and the size of their values */
  put(
    prefix: string,
    shape: readonly [number, number, number],
    options: { lease?: string; ttlMs?: number },
  ): void {
    const [keys, versions, bytes] = shape;
    const expiry = options.lease ?? (options.ttlMs && this.#store.timeMs + options.ttlMs);
    for (let at = 0; at < keys * versions; at++) {
      const [key, value] = [prefix + (at % keys), new Uint8Array(bytes).fill(at)];
      this.#store.run('kv', { kind: 'put', key, value, ...options });
      const { revision } = this.#store;
      const [created = revision, , before = 0] = this.#keys.get(key) ?? [];
      const version = Math.abs(before) + 1;
      this.#keys.set(
        key,
        expiry === undefined
          ? [created, revision, version, value]
          : [created, revision, -version, value, expiry],
      );
      this.#deletedAt.delete(key);
    }
  }

  deletePrefix(prefix: string): void {
    this.#store.run('kv', { kind: 'delete-prefix', prefix });
    for (const [key, row] of this.#keys) if (key.startsWith(prefix)) this.#delete(key, row);
  }

  rollBack(prefix: string): void {
    const refused = { kind: 'put', key: 'z', value: new Uint8Array(), lease: 'missing!' };
    const success = [{ kind: 'delete-prefix', prefix }, refused];
    expect(this.#store.run(TXN, { kind: 'txn', compare: [], success, failure: [] })).toMatchObject({
      kind: 'refused',
    });
  }

  revoke(): void {
    this.#store.run(LEASES, { kind: 'revoke', id: LEASE });
    this.#expire(LEASE);
    this.#grant();
  }

  passTtl(): void {
    this.#store.timeMs += TTL_MS;
    this.#store.tick();
    this.#expire(this.#store.timeMs);
  }

  compact(age: number): void {
    const upTo = Math.max(0, this.#store.revision - age);
    compactTombstones(this.#store.tree, upTo);
    this.#tombstones = this.#tombstones.filter(({ revision }) => revision > upTo);
    for (const [key, revision] of this.#deletedAt) if (revision <= upTo) this.#deletedAt.delete(key);
  }

  shrink(): void {
    for (let tick = 0; tick < 30; tick++) this.#store.tree.compact();
  }

  openSnapshot(): void {
    const records = [
      ...Array.from(this.#keys, ([key, row]) => [`kv/${key}`, row] as const),
      ...Array.from(this.#deletedAt, ([key, revision]) => [`${MVCC}/k/${key}`, revision] as const),
      ...this.#tombstones.map(
        ({ revision, key, row }) => [`${DELETED_RECORDS}/${orderedKey(revision)}${key}`, row] as const,
      ),
    ];
    const { tree } = this.#store;
    this.#snapshots.push([
      tree.view(),
      records.map(([key, value]) => lineOf(key, msgpackCodec.encode(value))).sort(),
    ]);
    expect(new RecordTree(tree.range('', undefined)).bytes).toBe(tree.bytes);
  }

  closeSnapshots(): void {
    for (const [view, expected] of this.#snapshots.splice(0)) expect(drain(view)).toEqual(expected);
  }

  write(): void {
    const { tree, index } = this.#store;
    this.#disk.write({ changes: tree.takeForStorage(index), applied: { index, term: 1 } });
    this.#disk.synced(this.#disk.startSync());
  }

  restart(): void {
    this.write();
    this.#load();
  }

  #load(): void {
    this.#store.tree = this.#disk.read(PACKING);
    this.#store.tree.track();
  }

  #grant(): void {
    this.#store.run(LEASES, { kind: 'grant', id: LEASE, ttlMs: 1_000 * TTL_MS });
  }

  #expire(ended: string | number): void {
    for (const [key, row] of this.#keys) if (row[4] === ended) this.#delete(key, row);
  }

  #delete(key: string, row: KvRow): void {
    const { revision } = this.#store;
    this.#keys.delete(key);
    this.#deletedAt.set(key, revision);
    this.#tombstones.push({ revision, key, row });
  }
}

const prefix = fc.constantFrom('a/', 'a/1', '\xe9\xff\0', 'kvorum/jobs/q/', 'p'.repeat(300));
const small = fc.constantFrom(
  [1, 1, 0],
  [1, 40, 300],
  [1, 130, 5],
  [2, 1, 16_340],
  [2, 1, 16_360],
  [1, 1, 20_000],
);
const put = fc.oneof(
  fc.tuple(fc.constant('put'), prefix, small, fc.constantFrom({}, { lease: LEASE }, { ttlMs: TTL_MS })),
  fc.tuple(fc.constant('put'), prefix, fc.constant([200, 1, 5]), fc.constantFrom({}, { lease: LEASE })),
);
const step = fc.oneof(
  put,
  fc.tuple(fc.constantFrom('deletePrefix', 'rollBack'), prefix),
  fc.tuple(fc.constantFrom('revoke', 'passTtl', 'compact'), fc.constantFrom(0, 1, 200)),
  fc.tuple(fc.constantFrom('openSnapshot', 'closeSnapshots', 'shrink', 'write', 'restart')),
);

test('range deletions, revocations, expiry and compaction follow the model through rollbacks, snapshots and restarts', async () => {
  const property = fc.property(fc.array(step, { minLength: 40, maxLength: 80 }), (steps) => {
    const model = new Model();
    for (const [name, ...values] of steps) Reflect.apply(model[name], model, values);
    model.openSnapshot();
    model.restart();
    model.openSnapshot();
    model.closeSnapshots();
  });
  await fc.assert(property, { numRuns: cases(30), endOnFailure: true });
});
