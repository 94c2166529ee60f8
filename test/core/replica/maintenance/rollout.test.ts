import { expect, test } from 'vitest';
import type { AnyMachine } from '../../../../src/core/machine/framework/machine.ts';
import { readEnabledMachines } from '../../../../src/core/machine/framework/root-records.ts';
import { createRoot } from '../../../../src/core/machine/root/root.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { PROTOCOL_VERSION } from '../../../../src/lib/base/version.ts';
import { members, put, started, ReplicaCluster } from '../replica-cluster.ts';

/** A state machine that stores each command. */
const plainNotes: AnyMachine = {
  name: 'notes',
  parseCommand: (value) => ({ kind: 'parsed', value }),
  parseQuery: (value) => ({ kind: 'parsed', value }),
  apply: (records, command) => {
    records.put('note', command);
    return { result: null, events: [] };
  },
  query: () => null,
};

/** Like `plainNotes`, but also puts a record automatically whenever any entry is applied. */
const notes: AnyMachine = {
  ...plainNotes,
  expire: (records, at) => {
    records.put('expired', at.timeMs);
    return [];
  },
};

function restart(cluster: ReplicaCluster, id: NodeId, machines: readonly AnyMachine[]): void {
  const node = cluster.node(id);
  node.machines = machines;
  node.restart();
  cluster.introduce(id);
  cluster.tick(60);
}

/** Returns a function that sends commands in a new session. */
function sender(
  cluster: ReplicaCluster,
): (machine: string, body: unknown) => ReturnType<ReplicaCluster['command']> {
  const id = cluster.open();
  let sequence = 0;
  return (machine, body) => {
    sequence++;
    return cluster.command(machine, body, { id, sequence, ackedBelow: sequence });
  };
}

const enabled = (cluster: ReplicaCluster): readonly (readonly string[])[] =>
  members.map((id) => readEnabledMachines(cluster.node(id).replica.records));

test('a state machine accepts commands once every member runs it, even if a member fails later', () => {
  const cluster = started();
  for (const id of members) restart(cluster, id, []);
  const send = sender(cluster);
  const part = { kind: 'command', machine: 'notes', body: 'x' };
  const txn = { kind: 'txn', compare: [], success: [part], failure: [] };
  const first = cluster.leader.replica.status().id;
  const [second = 0, third = 0] = members.filter((id) => id !== first);
  restart(cluster, first, [notes]);
  cluster.give(cluster.node(first), { kind: 'tick' });
  while (cluster.leader.replica.status().id !== first) {
    cluster.ask(cluster.leader, (caller) => ({ kind: 'transfer', caller, to: first }));
    cluster.tick(20);
  }
  for (const missing of [[second, third], [third]]) {
    const refused = send('notes', 'x');
    expect(refused).toMatchObject({ kind: 'error', code: 'UNKNOWN_MACHINE' });
    for (const id of missing) {
      expect(refused).toHaveProperty('message', expect.stringContaining(`node ${id} does not run it`));
    }
    expect(send('kvorum-txn', txn)).toMatchObject({ kind: 'error', code: 'UNKNOWN_MACHINE' });
    expect(send('kv', put('k'))).toMatchObject({ kind: 'result' });
    expect(cluster.leader.replica.records.space('notes').size).toBe(0);
    restart(cluster, missing[0]!, [notes]);
  }
  for (const names of enabled(cluster)) expect(names).toContain('notes');
  cluster.cut.add(third);
  cluster.tick(60);
  expect(send('notes', 'x')).toMatchObject({ kind: 'result' });
  expect(send('kvorum-txn', txn)).toMatchObject({ kind: 'result', result: { succeeded: true } });
});

test('the error names a member that does not respond', () => {
  const cluster = started();
  for (const id of members) restart(cluster, id, []);
  const send = sender(cluster);
  const { id } = cluster.leader.replica.status();
  const gone = members.find((other) => other !== id)!;
  cluster.cut.add(gone);
  for (const other of members) if (other !== gone) restart(cluster, other, [notes]);
  cluster.give(cluster.leader, { kind: 'peer-lost', peer: gone });
  expect(send('notes', 'x')).toMatchObject({ kind: 'error', code: 'TOO_BUSY' });
  cluster.tick(30);
  const refused = send('notes', 'x');
  expect(refused).toMatchObject({ kind: 'error', code: 'UNKNOWN_MACHINE' });
  expect(refused).toHaveProperty('message', expect.stringContaining(`node ${gone} does not respond`));
});

test('a state machine that has records from before the first cluster version counts as enabled', () => {
  const root = createRoot([plainNotes]);
  const tree = new RecordTree([['notes/a', 1]]);
  const raise = {
    machine: 'clock',
    body: { raiseTo: PROTOCOL_VERSION },
    session: undefined,
    timeMs: 0,
    wallMs: 0,
  };
  root.apply(tree, raise, { index: 1, term: 1 });
  expect(readEnabledMachines(tree)).toEqual(['notes']);
});

test('in a new cluster, a state machine accepts no commands until every member has responded', () => {
  const cluster = new ReplicaCluster();
  cluster.cut.add(3);
  for (const id of [1, 2]) {
    cluster.node(id).machines = [plainNotes];
    cluster.node(id).restart();
  }
  for (const [id, peer] of [
    [1, 2],
    [2, 1],
  ] as const)
    cluster.give(cluster.node(id), { kind: 'peer-version', peer, version: PROTOCOL_VERSION });
  while (cluster.leader === undefined) cluster.tick(1);
  const send = sender(cluster);
  expect(send('notes', 'x')).toMatchObject({ kind: 'error', code: 'TOO_BUSY' });
  cluster.tick(30);
  const refused = send('notes', 'x');
  expect(refused).toMatchObject({ kind: 'error', code: 'UNKNOWN_MACHINE' });
  expect(refused).toHaveProperty('message', expect.stringContaining('node 3 does not respond'));
  expect(send('kv', put('k'))).toMatchObject({ kind: 'result' });
});

test("a late response from before a member's restart does not block a state machine", () => {
  const cluster = started();
  const late = 3;
  for (const id of members) restart(cluster, id, id === late ? [] : [plainNotes]);
  while (cluster.leader.replica.status().id === late) {
    cluster.ask(cluster.leader, (caller) => ({ kind: 'transfer', caller, to: 1 }));
    cluster.tick(20);
  }
  cluster.tick(60);
  for (const names of enabled(cluster)) expect(names).not.toContain('notes');
  const { id: to, term } = cluster.leader.replica.status();
  cluster.node(late).machines = [plainNotes];
  cluster.node(late).restart();
  cluster.introduce(late);
  const message = { kind: 'machines', from: late, to, term, names: [], asks: false } as const;
  cluster.give(cluster.leader, { kind: 'message', message });
  cluster.tick(60);
  for (const names of enabled(cluster)) expect(names).toContain('notes');
});

test('after a snapshot, a node stops at the first command of an enabled state machine that it lacks', () => {
  const cluster = started();
  for (const id of members) restart(cluster, id, [plainNotes]);
  const send = sender(cluster);
  expect(send('notes', 'x')).toMatchObject({ kind: 'result' });
  for (let at = 0; at < 200; at++) send('kv', put(`k${at}`));
  cluster.tick(20);
  expect(cluster.leader.replica.status().firstIndex).toBeGreaterThan(100);
  const joined = cluster.join(4);
  const member = { id: 4, address: 'node-4', incarnation: '' };
  const change = { changes: [{ kind: 'add-learner', member }], moved: [], transition: 'auto' } as const;
  cluster.ask(cluster.leader, (caller) => ({ kind: 'change-members', caller, change }));
  for (let ticks = 0; ticks < 200 && joined.replica.applied.index === 0; ticks++) cluster.tick(1);
  expect(send('notes', 'y')).toMatchObject({ kind: 'result' });
  cluster.tick(4);
  expect(joined.replica.status().outdatedModule).toContain('notes, which this node does not run');
});
