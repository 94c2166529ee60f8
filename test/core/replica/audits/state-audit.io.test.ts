import { expect, test } from 'vitest';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import { StateAudit, type StateHash } from '../../../../src/core/replica/audits/state-audit.ts';
import { msgpackCodec } from '../../../../src/lib/codec/msgpack-codec.ts';
import { put, ReplicaCluster } from '../replica-cluster.ts';

const records = (count: number): RecordTree =>
  new RecordTree(Array.from({ length: count }, (_, at) => [`kv/${at}`, { value: at }]));

function hashOf(audit: StateAudit, tree: RecordTree, index: number): StateHash {
  audit.begin(tree.sweep(msgpackCodec), index);
  for (;;) {
    const hash = audit.step(100);
    if (hash !== undefined) return hash;
  }
}

/** Number of steps that an audit of 512 records with this value takes. */
function steps(value: unknown): number {
  const audit = new StateAudit(1);
  const tree = new RecordTree(Array.from({ length: 512 }, (_, at) => [`kv/${at}`, value]));
  audit.begin(tree.sweep(msgpackCodec), 5);
  let count = 1;
  for (; audit.step(512) === undefined; count++) expect(audit.isUnderWay).toBe(true);
  expect(audit.isUnderWay).toBe(false);
  return count;
}

test('equal states have equal hashes, and one changed record changes the hash', () => {
  const audit = new StateAudit(1);
  const tree = records(1000);
  const before = hashOf(audit, tree, 5);
  expect(hashOf(audit, records(1000), 6).hash).toEqual(before.hash);
  tree.put('kv/500', { value: 501 });
  expect(hashOf(audit, tree, 7).hash).not.toEqual(before.hash);
  expect(hashOf(audit, records(999), 8).hash).not.toEqual(before.hash);
  expect(hashOf(audit, records(0), 9).hash).not.toEqual(before.hash);
});

test('a hash covers the state as it was when hashing started', () => {
  const audit = new StateAudit(1);
  const tree = records(1000);
  const before = hashOf(audit, tree, 5);
  audit.begin(tree.sweep(msgpackCodec), 6);
  expect(audit.step(64)).toBeUndefined();
  tree.put('kv/999', { value: 'other' });
  let hash: StateHash | undefined;
  while (hash === undefined) hash = audit.step(64);
  expect(hash.hash).toEqual(before.hash);
});

test('hashing large records takes more steps', () => {
  expect(steps(new Uint8Array(8))).toBe(1);
  expect(steps(new Uint8Array(8192))).toBeGreaterThan(16);
});

test('a node that differs from a majority is reported until a later audit matches', () => {
  const audit = new StateAudit(1);
  const [same, other] = [Uint8Array.of(1), Uint8Array.of(2)];
  audit.addHash(1, { index: 10, hash: same });
  audit.addHash(3, { index: 10, hash: other });
  expect(audit.divergences([1, 2, 3])).toEqual([]);
  audit.addHash(2, { index: 10, hash: same });
  expect(audit.divergences([1, 2, 3])).toEqual([{ node: 3, index: 10 }]);
  audit.addHash(1, { index: 20, hash: other });
  audit.addHash(2, { index: 20, hash: same });
  audit.addHash(3, { index: 20, hash: same });
  expect(audit.divergences([1, 2, 3])).toEqual([{ node: 1, index: 20 }]);
});

/** Returns the number of audits that a cluster requests in this many ticks, with a write in each tick. */
function auditsOf(keys: number, ticks: number): number {
  const cluster = new ReplicaCluster([]);
  cluster.tick(60);
  const id = cluster.open();
  let sequence = 0;
  const write = (key: number): void => {
    sequence++;
    cluster.command('kv', put(`key-${key}`), { id, sequence, ackedBelow: sequence });
  };
  for (let key = 0; key < keys; key++) write(key);
  const { lastIndex } = cluster.leader.replica.status();
  for (let tick = 0; tick < ticks; tick++) {
    write(0);
    cluster.tick(1);
  }
  return cluster.leader.replica.status().lastIndex - lastIndex - ticks;
}

test('large states are compared less often than small ones', () => {
  expect(auditsOf(64, 600)).toBeGreaterThan(20);
  const large = auditsOf(640, 600);
  expect(large).toBeGreaterThanOrEqual(4);
  expect(large).toBeLessThan(10);
});
