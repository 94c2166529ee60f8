import { expect, test } from 'vitest';
import { command, defineMachine } from '../../../../src/core/machine/framework/define-machine.ts';
import { readRootState } from '../../../../src/core/machine/framework/root-records.ts';
import type { Raft } from '../../../../src/core/raft/raft.ts';
import { SpaceReclaimer } from '../../../../src/core/replica/maintenance/space-reclaimer.ts';
import type { ReplicaStatus } from '../../../../src/core/replica/shared/status.ts';
import { builtInMachines } from '../../../../src/node/built-in-machines.ts';
import { Store } from '../../machine/store.ts';
import { members, type ReplicaCluster, started } from '../replica-cluster.ts';

/** About 50 of these values fill the store. */
const VALUE = new Uint8Array(20_000);

/** Returns a function that sends commands in a session, and returns the code of the error, if there is one. */
function sender(cluster: ReplicaCluster, { ttlMs = 60_000, acknowledges = true } = {}): Send {
  const opened = cluster.command('sessions', { kind: 'open', ttlMs });
  if (opened.kind !== 'result') throw new Error(opened.message);
  const { id } = opened.result as { readonly id: number };
  let sequence = 0;
  return (body) => {
    sequence++;
    const reply = cluster.command('kv', body, { id, sequence, ackedBelow: acknowledges ? sequence : 1 });
    cluster.tick(1);
    return reply.kind === 'error' ? reply.code : undefined;
  };
}

type Send = (body: unknown) => string | undefined;

const put = (key: string): unknown => ({ kind: 'put', key, value: VALUE });

function fill(send: Send, name: string): number {
  let count = 0;
  while (send(put(`${name}${count}`)) === undefined) count++;
  return count;
}

function statuses(cluster: ReplicaCluster): readonly ReplicaStatus[] {
  cluster.tick(10);
  return members.map((id) => cluster.node(id).replica.status());
}

test('a nearly full store compacts old events on every node at the same entry', () => {
  const cluster = started();
  const { leader } = cluster;
  const send = sender(cluster);
  const selection = { machine: 'kv', key: '', prefix: true };
  cluster.give(leader, { kind: 'watch', watch: 1, selection, fromRevision: undefined, by: 'internal' });
  cluster.give(leader, { kind: 'watch-pause', watch: 1 });
  for (let at = 0; at < 200; at++) expect(send(put('k'))).toBeUndefined();
  for (const { stateBytes, compactedRevision } of statuses(cluster)) {
    expect(stateBytes).toBeLessThan(1_050_000);
    expect(compactedRevision).toBeGreaterThan(100);
    expect(compactedRevision).toBe(leader.replica.status().compactedRevision);
  }
  cluster.give(leader, { kind: 'watch-resume', watch: 1 });
  expect(leader.watches.at(-1)).toMatchObject({ kind: 'ended', code: 'REVISION_COMPACTED' });
});

test('a new client can delete keys in a full store, and each deletion frees space for a put', () => {
  const cluster = started();
  const writer = sender(cluster);
  expect(fill(writer, 'k')).toBeGreaterThan(45);
  for (const { stateShare } of statuses(cluster)) expect(stateShare).toBeGreaterThan(1);
  for (let at = 0; at < 20; at++) {
    const cleaner = sender(cluster);
    expect(cleaner(put('other'))).toBe('NO_SPACE');
    expect(cleaner({ kind: 'delete', key: `k${at}` })).toBeUndefined();
    expect(writer(put(`again${at}`))).toBeUndefined();
  }
});

test('a full store removes the cached replies of lost clients, but not of active ones', () => {
  const cluster = started();
  const clients = [3_000, 60_000].map((ttlMs) => sender(cluster, { ttlMs, acknowledges: false }));
  for (const send of clients) {
    for (let at = 0; at < 15; at++) expect(send({ ...(put('k') as object), previous: true })).toBeUndefined();
  }
  const writer = sender(cluster);
  expect(fill(writer, 'k')).toBeLessThan(30);
  cluster.tick(160);
  expect(fill(writer, 'more')).toBeGreaterThan(10);
  expect(clients.map((send) => send({ kind: 'delete', key: 'k' }))).toEqual(['SESSION_EXPIRED', undefined]);
});

test('nodes with low disk space compact old events, and still accept deletions', () => {
  const cluster = started();
  const send = sender(cluster);
  for (let at = 0; at < 30; at++) expect(send(put('k'))).toBeUndefined();
  for (const node of cluster.nodes.values()) cluster.give(node, { kind: 'disk-space', diskSpace: 'low' });
  cluster.tick(100);
  const cleaner = sender(cluster);
  expect([cleaner(put('k')), cleaner({ kind: 'delete', key: 'k' })]).toEqual(['NO_SPACE', undefined]);
  for (const { stateBytes } of statuses(cluster)) expect(stateBytes).toBeLessThan(100_000);
});

test('no compaction is proposed for a store that has no events left', () => {
  const store = new Store(builtInMachines()).upgrade();
  store.tick({ historyBytesMax: 0, endSessions: [] });
  expect(readRootState(store.tree).compactedRevision).toBe(store.revision);
  for (let stateBytesMax = 100; stateBytesMax < 2_000; stateBytesMax += 50) {
    const limit = { bytes: stateBytesMax, diskBytes: undefined, countedBytes: () => store.tree.settledBytes };
    const reclaimer = new SpaceReclaimer(limit, { term: 1 } as Raft);
    expect(reclaimer.due(store.tree, store.timeMs, 'ample')).toBeUndefined();
  }
});

test('a full store accepts what maintains existing work, until its reserve is used up', () => {
  const send = sender(started());
  fill(send, 'k');
  expect(fill(send, 'kvorum/gateway/')).toBe(5);
  expect(send({ kind: 'delete', key: 'k0' })).toBeUndefined();
  expect([send(put('k0')), send(put('kvorum/gateway/again'))]).toEqual(['NO_SPACE', undefined]);
});

test('a low disk accepts what maintains existing work, and keeps the rest of its reserve for deletions', () => {
  const cluster = started();
  const results = [30, 20].map((bytes) => {
    for (const node of cluster.nodes.values())
      cluster.give(
        node,
        { kind: 'free-space', bytes, reserveBytes: 100 },
        { kind: 'disk-space', diskSpace: 'low' },
      );
    cluster.tick(100);
    return [put('k'), put('kvorum/gateway/k'), { kind: 'delete', key: 'k' }].map(sender(cluster));
  });
  expect(results).toEqual([
    ['NO_SPACE', undefined, undefined],
    ['NO_SPACE', 'NO_SPACE', undefined],
  ]);
});

const apply = (): { result: null } => ({ result: null });

const txn = (...kinds: readonly string[]): unknown => {
  const success = kinds.map((kind) => ({ kind: 'command', machine: 'own', body: { kind } }));
  return { kind: 'txn', compare: [], success, failure: [] };
};

test('logins, payments, registrations and marked custom commands may use the reserve, and new data may not', () => {
  const commands = {
    open: command({ fields: {}, apply }),
    pay: command({ fields: {}, apply, usesReserve: true }),
  };
  const { root } = new Store([...builtInMachines(), defineMachine({ name: 'own', commands, queries: {} })]);
  const uses = (machine: string, body: unknown): boolean =>
    root.usesReserve({ machine, body, session: undefined });
  for (const kind of ['start-session', 'record-payment', 'confirm-order'])
    expect(uses('shop', { kind })).toBe(true);
  for (const kind of ['register-user', 'place-order', 'checkout']) expect(uses('shop', { kind })).toBe(false);
  expect(uses('registry', { kind: 'register' })).toBe(true);
  expect(
    [{ schedule: '* * * * *' }, {}].map((more) => uses('kvorum-queue', { kind: 'send', ...more })),
  ).toEqual([true, false]);
  expect(['pay', 'open'].map((kind) => uses('own', { kind }))).toEqual([true, false]);
  expect([txn('pay'), txn('pay', 'open')].map((body) => uses('kvorum-txn', body))).toEqual([true, false]);
});
