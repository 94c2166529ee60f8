import { expect, test } from 'vitest';
import type { Message } from '../../../../src/core/raft/message.ts';
import type { Input } from '../../../../src/core/replica/shared/input.ts';
import type { ReplicaReply } from '../../../../src/core/replica/shared/output.ts';
import { put, started, type ReplicaCluster, type TestNode } from '../replica-cluster.ts';

const idOf = ({ replica }: TestNode): number => replica.status().id;
const successorOf = (cluster: ReplicaCluster): TestNode =>
  [...cluster.nodes.values()].find((node) => node !== cluster.leader)!;

/** Sends a put to a node. Returns a function that reads the node's replies to it. */
function ask(
  cluster: ReplicaCluster,
  node: TestNode,
  session: number,
  sequence: number,
): () => readonly ReplicaReply[] {
  return cluster.ask(node, (caller) => ({
    kind: 'command',
    caller,
    command: { machine: 'kv', session: { id: session, sequence, ackedBelow: 1 }, body: put('a') },
    by: 'internal',
  }));
}

/** Delivers messages and their responses, until one is `timeout-now`. Returns that one. */
function untilTimeoutNow(cluster: ReplicaCluster, messages: readonly Message[]): Message | undefined {
  const call = messages.find(({ kind }) => kind === 'timeout-now');
  if (call !== undefined || messages.length === 0) return call;
  const next = messages.flatMap((message) =>
    cluster.turn(cluster.node(message.to), { kind: 'message', message }),
  );
  return untilTimeoutNow(cluster, next);
}

test('a leader transfers the leadership on request, and replies with the next leader', () => {
  const cluster = started();
  const to = successorOf(cluster);
  const old = cluster.leader;
  const replies = cluster.ask(old, (caller) => ({ kind: 'transfer', caller, to: idOf(to) }));
  expect(replies()).toMatchObject([{ kind: 'result', result: idOf(to) }]);
  expect(cluster.leader).toBe(to);
  const twice = cluster.ask(to, (caller) => ({ kind: 'transfer', caller, to: idOf(to) }));
  expect(twice()).toMatchObject([{ kind: 'result', result: idOf(to) }]);
  expect(cluster.leader).toBe(to);
  const again = cluster.ask(cluster.leader, (caller) => ({ kind: 'transfer', caller, to: undefined }));
  expect(again()).toMatchObject([{ kind: 'result' }]);
});

test('an impossible or failed transfer returns an error, and the leader stays', () => {
  const cluster = started();
  const { leader } = cluster;
  const follower = successorOf(cluster);
  const elsewhere = cluster.ask(follower, (caller) => ({ kind: 'transfer', caller, to: undefined }));
  expect(elsewhere()).toMatchObject([{ code: 'NOT_LEADER', leader: idOf(leader) }]);
  const nobody = cluster.ask(leader, (caller) => ({ kind: 'transfer', caller, to: 9 }));
  expect(nobody()).toMatchObject([{ code: 'MEMBER_UNKNOWN' }]);
  cluster.cut.add(idOf(follower));
  const replies = cluster.ask(leader, (caller) => ({ kind: 'transfer', caller, to: idOf(follower) }));
  expect(replies()).toEqual([]);
  cluster.tick(11);
  expect(replies()).toMatchObject([{ code: 'TRANSFER_FAILED' }]);
  expect(cluster.leader).toBe(leader);
});

test('commands during a transfer wait, and are applied here if the transfer fails', () => {
  const cluster = started();
  const session = cluster.open();
  const { leader } = cluster;
  const follower = successorOf(cluster);
  cluster.cut.add(idOf(follower));
  cluster.ask(leader, (caller) => ({ kind: 'transfer', caller, to: idOf(follower) }));
  const replies = ask(cluster, leader, session, 1);
  expect(replies()).toEqual([]);
  cluster.tick(12);
  expect(replies()).toMatchObject([{ kind: 'result', revision: 2 }]);
});

test('no command fails in a transfer, since each is applied or safely sent to the next leader', () => {
  const cluster = started();
  const session = cluster.open();
  const old = cluster.leader;
  const to = successorOf(cluster);
  // One command is in the log, but not committed, when the transfer begins.
  const command = (caller: number, sequence: number): Input => ({
    kind: 'command',
    caller,
    command: { machine: 'kv', session: { id: session, sequence, ackedBelow: 1 }, body: put(`k${sequence}`) },
    by: 'internal',
  });
  const first = cluster.turn(old, command(901, 1));
  const begun = cluster.turn(old, { kind: 'transfer', caller: 902, to: idOf(to) }, command(903, 2));
  expect(begun).toMatchObject([{ kind: 'applied-request', to: idOf(to) }]);
  // The target gets no `timeout-now` until the first command is committed and has its reply.
  const call = untilTimeoutNow(cluster, [...first, ...begun]);
  expect(old.replies.filter(({ caller }) => caller > 900)).toMatchObject([{ kind: 'result', caller: 901 }]);
  expect(call).toMatchObject({ to: idOf(to) });
  // During the election, the old leader votes and briefly knows no leader. A command that arrives then has to wait.
  const requests = cluster.turn(to, { kind: 'message', message: call! });
  const votes = requests.flatMap((message) =>
    cluster.turn(cluster.node(message.to), { kind: 'message', message }),
  );
  expect(old.replica.status()).toMatchObject({ role: 'follower', leader: undefined });
  cluster.turn(old, command(904, 3));
  expect(old.replies.some(({ caller }) => caller > 902)).toBe(false);
  let messages = votes;
  while (messages.length > 0) {
    messages = messages.flatMap((message) =>
      cluster.turn(cluster.node(message.to), { kind: 'message', message }),
    );
  }
  expect(cluster.leader).toBe(to);
  expect(old.replies.filter(({ caller }) => caller > 901)).toEqual([
    expect.objectContaining({ caller: 903, code: 'NOT_LEADER', leader: idOf(to) }),
    expect.objectContaining({ caller: 904, code: 'NOT_LEADER', leader: idOf(to) }),
    expect.objectContaining({ caller: 902, kind: 'result', result: idOf(to) }),
  ]);
});

test('commands that wait after a failed transfer get an error in time', () => {
  const cluster = started();
  const session = cluster.open();
  const old = cluster.leader;
  const to = successorOf(cluster);
  const sent = cluster.turn(old, { kind: 'transfer', caller: 901, to: idOf(to) });
  const call = untilTimeoutNow(cluster, sent);
  const requests = cluster.turn(to, { kind: 'message', message: call! });
  // The target dies before it learns that it is elected.
  for (const message of requests) cluster.turn(cluster.node(message.to), { kind: 'message', message });
  for (const { replica } of cluster.nodes.values()) cluster.cut.add(replica.status().id);
  const replies = ask(cluster, old, session, 1);
  expect(replies()).toEqual([]);
  cluster.tick(11);
  expect(replies()).toMatchObject([{ code: 'NO_LEADER' }]);
  cluster.tick(30);
  expect(old.replies.filter(({ caller }) => caller === 901)).toMatchObject([{ code: 'TRANSFER_FAILED' }]);
});
