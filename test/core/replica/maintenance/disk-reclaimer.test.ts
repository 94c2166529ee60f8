import { expect, test } from 'vitest';
import { DELETED_RECORDS } from '../../../../src/core/machine/store/history/mvcc-requests.ts';
import type { DiskCapacity } from '../../../../src/core/replica/shared/input.ts';
import { type ReplicaCluster, started, type TestNode } from '../replica-cluster.ts';

const VALUE = new Uint8Array(20_000);
const KEYS = Array.from({ length: 20 }, (_, at) => `file/${at}`);
const LEASE = '00000007';

type Send = (machine: string, body: unknown) => void;

function sender(cluster: ReplicaCluster): Send {
  const id = cluster.open();
  let sequence = 0;
  return (machine, body) => {
    const reply = cluster.command(machine, body, { id, sequence: ++sequence, ackedBelow: sequence });
    expect(reply).toMatchObject({ kind: 'result' });
  };
}

function setSpace(cluster: ReplicaCluster, node: TestNode, diskSpace: DiskCapacity, bytes: number): void {
  cluster.give(node, { kind: 'free-space', bytes, reserveBytes: 50_000 }, { kind: 'disk-space', diskSpace });
}

const follower = (cluster: ReplicaCluster): TestNode =>
  [...cluster.nodes.values()].find((node) => node !== cluster.leader)!;

const storedKeys = ({ stored }: TestNode, space: string): number =>
  [...stored.records.keys()].filter((key) => key.startsWith(`${space}/`)).length;

/** Returns the largest number of deleted values that the node's disk holds at any time in the next 1.5 s. */
function mostDeletedValues(cluster: ReplicaCluster, node: TestNode): number {
  let most = 0;
  for (let tick = 0; tick < 150; tick++) {
    cluster.tick(1);
    most = Math.max(most, storedKeys(node, DELETED_RECORDS));
  }
  return most;
}

test.for([
  ['deleted', 'leader', {}],
  ['deleted', 'follower', {}],
  ['expired by their TTL', 'leader', { ttlMs: 1_000 }],
  ['expired by their TTL', 'follower', { ttlMs: 1_000 }],
  ['expired with their lease', 'leader', { lease: LEASE }],
  ['expired with their lease', 'follower', { lease: LEASE }],
] as const)(
  'values that are %s are not stored again by a %s without space for them',
  ([how, role, expiry]) => {
    const cluster = started();
    const send = sender(cluster);
    send('kvorum-lease', { kind: 'grant', id: LEASE, ttlMs: 1_000 });
    for (const key of KEYS) send('kv', { kind: 'put', key, value: VALUE, ...expiry });
    cluster.tick(10);
    const node = role === 'leader' ? cluster.leader : follower(cluster);
    expect(storedKeys(node, 'kv')).toBe(KEYS.length);
    setSpace(cluster, node, 'tight', 60_000);
    if (how === 'deleted') send('kv', { kind: 'delete-prefix', prefix: 'file/' });
    expect(mostDeletedValues(cluster, node)).toBe(0);
    expect(storedKeys(node, 'kv')).toBe(0);
  },
);

test.for([
  ['low', 1_000_000],
  ['tight', 390_000],
] as const)(
  'deleted values stay in the history while they fit, and leave it once any disk is %s with %i bytes free',
  ([diskSpace, bytes]) => {
    const cluster = started();
    const send = sender(cluster);
    for (const key of KEYS.slice(0, 5)) send('kv', { kind: 'put', key, value: VALUE });
    const node = follower(cluster);
    setSpace(cluster, node, 'tight', 1_000_000);
    send('kv', { kind: 'delete-prefix', prefix: 'file/' });
    expect(mostDeletedValues(cluster, node)).toBe(5);
    setSpace(cluster, node, diskSpace, bytes);
    cluster.tick(100);
    expect(storedKeys(node, DELETED_RECORDS)).toBe(0);
  },
);

test('a node with a low disk collects its garbage without client commands, and then leaves the log alone', () => {
  const cluster = started();
  const send = sender(cluster);
  for (const key of KEYS) {
    send('kv', { kind: 'put', key, value: new Uint8Array(100) });
    cluster.tick(3);
  }
  const node = follower(cluster);
  setSpace(cluster, node, 'low', 40_000);
  cluster.tick(1);
  expect(node.replica.records.ages.isCollecting).toBe(true);
  cluster.tick(300);
  expect(node.replica.records.ages.isCollecting).toBe(false);
  const { appliedIndex } = node.replica.status();
  cluster.tick(100);
  expect(node.replica.status().appliedIndex).toBe(appliedIndex);
});
