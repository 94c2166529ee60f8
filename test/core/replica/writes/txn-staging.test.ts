import { expect, test } from 'vitest';
import { backup } from '../../../../src/core/machine/features/backup/backup.ts';
import { packBatch } from '../../../../src/core/machine/root/batch/batch-requests.ts';
import { hasStagedChunks } from '../../../../src/core/machine/root/txn/txn-chunks.ts';
import { TXN } from '../../../../src/core/machine/root/txn/txn-requests.ts';
import { auth } from '../../../../src/core/machine/store/auth/auth.ts';
import type { Message } from '../../../../src/core/raft/message.ts';
import type { CommandInput } from '../../../../src/core/replica/shared/input.ts';
import type { ReplicaReply } from '../../../../src/core/replica/shared/output.ts';
import { PRIVATE_KEYS_STORE_KEY } from '../../../../src/lib/base/gateway-store-keys.ts';
import { recordsOf, ReplayedLog } from '../../machine/features/backup/replayed-log.ts';
import { members, put, ReplicaCluster, type TestNode } from '../replica-cluster.ts';

const PUTS = 30;
const idOf = ({ replica }: TestNode): number => replica.status().id;
const putsOf = (prefix: string) =>
  Array.from({ length: PUTS }, (_, at) => {
    return { kind: 'put', key: `${prefix}/${at}`, value: new Uint8Array(100).fill(at) } as const;
  });
/** A transaction of about eight chunks. */
const large = (prefix: string): object => ({
  kind: 'txn',
  compare: [],
  success: putsOf(prefix),
  failure: [],
});
const keysOn = ({ replica }: TestNode, prefix: string): number =>
  replica.records.space('kv').count(`${prefix}/`, `${prefix}0`);

/** Two clients that have both written, and a network that delivers one round trip at a time. */
class Writers {
  readonly cluster: ReplicaCluster;
  readonly bulk: number;
  readonly other: number;
  leader: TestNode;
  #sent: Message[] = [];
  #last = 1_000;

  constructor() {
    this.cluster = new ReplicaCluster();
    for (const id of members) {
      this.cluster.node(id).machines = [auth, backup];
      this.cluster.node(id).restart();
      this.cluster.introduce(id);
    }
    this.cluster.tick(60);
    this.leader = this.cluster.leader;
    this.bulk = this.cluster.open();
    this.other = this.cluster.open();
    this.send(this.other, 'kv', put('first'));
    this.settle();
  }

  get nodes(): readonly TestNode[] {
    return [...this.cluster.nodes.values()];
  }

  get revision(): number {
    return this.leader.replica.status().revision;
  }

  send(
    id: number | undefined,
    machine: string,
    body: unknown,
    more: Partial<CommandInput> = {},
  ): CommandInput {
    const caller = ++this.#last;
    const session = id === undefined ? undefined : { id, sequence: caller - 1_000, ackedBelow: 1 };
    const input = {
      kind: 'command',
      caller,
      command: { machine, session, body },
      by: 'internal',
      ...more,
    } as const;
    this.#sent.push(...this.cluster.turn(this.leader, input));
    return input;
  }

  /** Sends a command again, under the same sequence number. */
  resend({ command }: CommandInput): CommandInput {
    return this.send(undefined, command.machine, command.body, { command });
  }

  roundTrips(count: number): void {
    for (let hop = 0; hop < 2 * count; hop++) {
      this.#sent = this.#sent
        .filter(({ from, to }) => !this.cluster.cut.has(from) && !this.cluster.cut.has(to))
        .flatMap((message) => this.cluster.turn(this.cluster.node(message.to), { kind: 'message', message }));
    }
  }

  settle(): void {
    while (this.#sent.length > 0) this.roundTrips(1);
    this.cluster.tick(3);
  }

  replyTo({ caller }: CommandInput): ReplicaReply | undefined {
    return this.nodes.flatMap(({ replies }) => replies).find((reply) => reply.caller === caller);
  }

  expectKeys(prefix: string, count: number): void {
    expect(this.nodes.map((node) => keysOn(node, prefix))).toEqual(this.nodes.map(() => count));
    expect(this.nodes.filter(({ replica }) => hasStagedChunks(replica.records))).toEqual([]);
  }
}

const FORMS = {
  operations: large('a'),
  'an atomic batch': { ...large('a'), success: [], puts: packBatch(putsOf('a')) },
};

test.each(Object.entries(FORMS))('a put of another client commits during a transaction of %s', (_, body) => {
  const writers = new Writers();
  const { revision } = writers;
  const txn = writers.send(writers.bulk, TXN, body);
  writers.roundTrips(2);
  const other = writers.send(writers.other, 'kv', put('other'));
  writers.roundTrips(1);
  expect(writers.replyTo(other)).toMatchObject({ kind: 'result', revision: revision + 1 });
  expect([writers.replyTo(txn), keysOn(writers.leader, 'a')]).toEqual([undefined, 0]);
  writers.settle();
  expect(writers.replyTo(txn)).toMatchObject({ kind: 'result', revision: revision + 2 });
  writers.expectKeys('a', PUTS);
});

test('a transaction is one entry if its client is the only writer', () => {
  const alone = new Writers();
  for (let step = 0; step < 3; step++) {
    alone.cluster.stop(30_000);
    alone.send(alone.bulk, 'kv', put('later'));
    alone.settle();
  }
  const txn = alone.send(alone.bulk, TXN, large('a'));
  alone.roundTrips(1);
  expect(alone.replyTo(txn)).toMatchObject({ kind: 'result' });
});

test('the commands of a session keep their order, and its keep-alive does not wait', () => {
  const writers = new Writers();
  const { bulk, other, revision } = writers;
  const inOrder = [
    writers.send(bulk, TXN, large('a')),
    writers.send(bulk, 'kv', put('between')),
    writers.send(other, TXN, large('b')),
    writers.send(bulk, TXN, large('c')),
    writers.send(bulk, 'kv', put('last')),
  ];
  const keepAlive = writers.send(undefined, 'sessions', { kind: 'keep-alive', id: bulk });
  const close = writers.send(undefined, 'sessions', { kind: 'close', id: bulk });
  writers.roundTrips(1);
  expect([writers.replyTo(keepAlive)?.kind, writers.replyTo(close)]).toEqual(['result', undefined]);
  writers.settle();
  expect(inOrder.map((input) => writers.replyTo(input))).toMatchObject(
    inOrder.map((_, at) => ({ kind: 'result', revision: revision + 1 + at })),
  );
  expect(writers.replyTo(close)).toMatchObject({ kind: 'result' });
  for (const prefix of 'abc') writers.expectKeys(prefix, PUTS);
});

test('a transaction that is resent during its staging takes effect once', () => {
  const writers = new Writers();
  const { revision } = writers;
  const txn = writers.send(writers.bulk, TXN, large('a'));
  writers.roundTrips(2);
  const retry = writers.resend(txn);
  writers.settle();
  expect(writers.replyTo(retry)).toEqual({ ...writers.replyTo(txn), caller: retry.caller });
  expect(writers.revision).toBe(revision + 1);
});

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'a failover after %i round trips applies all or nothing',
  (roundTrips) => {
    const writers = new Writers();
    const { cluster, leader, revision } = writers;
    const txn = writers.send(writers.bulk, TXN, large('a'));
    const later = writers.send(writers.bulk, 'kv', put('later'));
    writers.roundTrips(roundTrips);
    cluster.cut.add(idOf(leader));
    writers.settle();
    // Without ticks, the old leader appends no further chunks.
    for (let tick = 0; tick < 60; tick++) {
      cluster.stop(10);
      for (const node of writers.nodes) if (node !== leader) cluster.give(node, { kind: 'tick' });
    }
    cluster.cut.clear();
    cluster.tick(10);
    writers.leader = cluster.leader;
    expect(writers.leader).not.toBe(leader);
    const replies = [txn, later].map((input) => writers.replyTo(input));
    expect(replies).not.toContain(undefined);
    writers.expectKeys('a', replies[0]?.kind === 'result' ? PUTS : 0);
    const retries = [writers.resend(txn), writers.resend(later)];
    writers.settle();
    expect(retries.map((input) => writers.replyTo(input))).toMatchObject([
      { revision: revision + 1 },
      { revision: revision + 2 },
    ]);
    writers.expectKeys('a', PUTS);
  },
);

test('a leadership transfer redirects the transaction and the commands behind it', () => {
  const writers = new Writers();
  const inputs = [
    writers.send(writers.bulk, TXN, large('a')),
    writers.send(writers.bulk, 'kv', put('later')),
  ];
  writers.roundTrips(2);
  writers.cluster.ask(writers.leader, (caller) => ({ kind: 'transfer', caller, to: undefined }));
  writers.settle();
  const redirect = { code: 'NOT_LEADER', leader: idOf(writers.cluster.leader) };
  expect(inputs.map((input) => writers.replyTo(input))).toMatchObject([redirect, redirect]);
  writers.expectKeys('a', 0);
});

test('the staging continues after a failed leadership transfer', () => {
  const writers = new Writers();
  const { cluster, leader } = writers;
  const to = idOf(writers.nodes.find((node) => node !== leader)!);
  cluster.cut.add(to);
  const txn = writers.send(writers.bulk, TXN, large('a'));
  writers.roundTrips(2);
  cluster.ask(leader, (caller) => ({ kind: 'transfer', caller, to }));
  writers.settle();
  expect(writers.replyTo(txn)).toBeUndefined();
  cluster.tick(11);
  expect([writers.replyTo(txn)?.kind, keysOn(leader, 'a')]).toEqual(['result', PUTS]);
});

test('a transaction whose deadline passes is refused, and the next one gets none of its chunks', () => {
  const writers = new Writers();
  const late = writers.send(writers.bulk, TXN, large('a'), { deadlineMs: writers.cluster.nowMs + 100 });
  const next = writers.send(writers.other, TXN, { ...large('b'), success: putsOf('b').slice(0, 6) });
  writers.roundTrips(4);
  writers.cluster.stop(100);
  writers.roundTrips(1);
  expect(writers.replyTo(late)).toMatchObject({ code: 'TOO_BUSY' });
  writers.settle();
  expect(writers.replyTo(next)).toMatchObject({ kind: 'result' });
  writers.expectKeys('a', 0);
  writers.expectKeys('b', 6);
});

test('staging takes at most half of the time until the deadline', () => {
  const writers = new Writers();
  const txn = writers.send(writers.bulk, TXN, large('a'), { deadlineMs: writers.cluster.nowMs + 100 });
  writers.cluster.stop(50);
  writers.roundTrips(2);
  expect(writers.replyTo(txn)).toMatchObject({ kind: 'result' });
});

test('the waiting commands are refused if the disk fills up meanwhile', () => {
  const writers = new Writers();
  const inputs = [
    writers.send(writers.bulk, TXN, large('a')),
    writers.send(writers.bulk, 'kv', put('later')),
  ];
  writers.roundTrips(2);
  writers.cluster.turn(writers.leader, { kind: 'disk-space', diskSpace: 'full' });
  writers.roundTrips(10);
  expect(inputs.map((input) => writers.replyTo(input))).toMatchObject([
    { code: 'NO_SPACE' },
    { code: 'NO_SPACE' },
  ]);
});

test('staged chunks do not count toward the size limit of the store', () => {
  const writers = new Writers();
  const { stateShare } = writers.leader.replica;
  writers.send(writers.bulk, TXN, large('a'));
  writers.roundTrips(4);
  expect(hasStagedChunks(writers.leader.replica.records)).toBe(true);
  expect(writers.leader.replica.stateShare).toBe(stateShare);
});

test('a backlog of transactions, of one session or of many, waits for 500 ms at most', () => {
  const writers = new Writers();
  const { cluster, bulk, revision } = writers;
  const sessions = [bulk, bulk, bulk, ...Array.from({ length: 5 }, () => cluster.open())];
  const txns = sessions.map((session, at) => writers.send(session, TXN, large(`t${at}`)));
  writers.roundTrips(3);
  expect(writers.revision).toBe(revision);
  cluster.stop(500);
  writers.roundTrips(2);
  expect(txns.map((txn) => writers.replyTo(txn))).toMatchObject(
    txns.map((_, at) => ({ revision: revision + 1 + at })),
  );
  writers.settle();
  for (const at of txns.keys()) writers.expectKeys(`t${at}`, PUTS);
});

test('a chunk follows at each tick, even if none is committed', () => {
  const writers = new Writers();
  const txn = writers.send(writers.bulk, TXN, large('a'));
  const sent = Array.from({ length: 8 }, () => writers.cluster.turn(writers.leader, { kind: 'tick' })).flat();
  const entries = sent.flatMap((message) => (message.kind === 'append-request' ? message.entries : []));
  expect(entries.at(-1)?.index).toBeGreaterThan(writers.leader.replica.applied.index + 6);
  writers.settle();
  expect(writers.replyTo(txn)).toMatchObject({ kind: 'result' });
});

test('the commands behind a transaction count toward pendingCommandsMax', () => {
  const writers = new Writers();
  writers.send(writers.bulk, TXN, large('a'));
  const later = Array.from({ length: 100 }, () => writers.send(writers.bulk, 'kv', put('later')));
  expect(later.flatMap((input) => writers.replyTo(input) ?? [])).toMatchObject([{ code: 'TOO_BUSY' }]);
});

test('a node that restarts between two chunks applies the transaction from its stored state', () => {
  const writers = new Writers();
  const follower = writers.nodes.find((node) => node !== writers.leader)!;
  writers.send(writers.bulk, TXN, large('a'));
  writers.roundTrips(4);
  for (let tick = 0; tick < 3; tick++) writers.cluster.turn(follower, { kind: 'tick' });
  follower.restart();
  expect(hasStagedChunks(follower.replica.records)).toBe(true);
  writers.cluster.introduce(idOf(follower));
  writers.settle();
  writers.cluster.tick(10);
  writers.expectKeys('a', PUTS);
});

test('a backup between two chunks has none of the transaction, and a log replay completes it', async () => {
  const writers = new Writers();
  const { revision } = writers;
  writers.send(writers.bulk, TXN, large('a'));
  writers.roundTrips(4);
  const log = await ReplayedLog.begin(writers.leader.replica);
  writers.settle();
  log.ship(writers.leader.replica);
  expect([...(await log.restore([], { revision })).keys()].filter((key) => key.startsWith('kv/a'))).toEqual(
    [],
  );
  expect(await log.restore([])).toEqual(recordsOf(writers.leader.replica));
  writers.expectKeys('a', PUTS);
});

const SECRET = 's'.repeat(43);
const PUT_SIGNING_KEY = {
  kind: 'put',
  key: PRIVATE_KEYS_STORE_KEY,
  value: Buffer.from(`1 ${SECRET}`),
} as const;
const ROTATE_SECRET = { kind: 'rotate-secret', secret: Buffer.from(SECRET.slice(0, 32)) };

test.each([
  ['a signing key', { success: [PUT_SIGNING_KEY, ...putsOf('a')] }],
  ['a signing key in a batch', { success: [], puts: packBatch([...putsOf('a'), PUT_SIGNING_KEY]) }],
  [
    "the cluster's secret",
    { success: [{ kind: 'command', machine: auth.name, body: ROTATE_SECRET }, ...putsOf('a')] },
  ],
])('the shipped log lacks %s that a large transaction writes', async (_, fields) => {
  const { writers, root } = withUser('on');
  const log = await ReplayedLog.begin(writers.leader.replica);
  const txn = writers.send(root, TXN, { ...large('a'), ...fields }, { by: { ...ANN, user: 'root' } });
  writers.settle();
  expect(writers.replyTo(txn)).toMatchObject({ kind: 'result' });
  writers.expectKeys('a', PUTS);
  log.ship(writers.leader.replica);
  expect(Buffer.concat(log.chunks.map(({ bytes }) => bytes)).includes(SECRET.slice(0, 16))).toBe(false);
});

const ANN = { user: 'ann', address: '127.0.0.1' };

function withUser(mode: string) {
  const writers = new Writers();
  for (const body of [
    { kind: 'put-role', name: 'writer', rights: [{ machine: 'kv', may: 'write', from: 'a/', to: 'a0' }] },
    { kind: 'put-user', name: 'root', roles: ['admin'], password: 'hash', secret: new Uint8Array(32) },
    { kind: 'put-user', name: 'ann', roles: ['writer'] },
    { kind: 'put-user', name: 'server', roles: ['writer'] },
    { kind: 'set-mode', mode },
  ])
    writers.send(writers.other, auth.name, body);
  const open = (user: string): number => {
    const input = writers.send(
      undefined,
      'sessions',
      { kind: 'open', ttlMs: 60_000 },
      { by: { ...ANN, user } },
    );
    writers.settle();
    return (writers.replyTo(input) as { result: { id: number } }).result.id;
  };
  return { writers, ann: open('ann'), root: open('root') };
}

test('no chunk of a denied transaction enters the log', () => {
  const { writers, ann } = withUser('on');
  const { lastIndex } = writers.leader.replica.status();
  expect(writers.replyTo(writers.send(ann, TXN, large('b'), { by: ANN }))).toMatchObject({ code: 'DENIED' });
  expect(writers.leader.replica.status().lastIndex).toBe(lastIndex);
});

test.each(['ann', 'server'])(
  'a transaction is denied if %s loses the permission during its staging',
  (user) => {
    const { writers, ann, root } = withUser('on');
    const txn = writers.send(ann, TXN, large('a'), { by: { ...ANN, via: 'server' } });
    writers.roundTrips(2);
    expect(writers.replyTo(txn)).toBeUndefined();
    writers.send(root, auth.name, { kind: 'revoke', user, role: 'writer' });
    writers.settle();
    expect(writers.replyTo(txn)).toMatchObject({ code: 'DENIED' });
    writers.expectKeys('a', 0);
  },
);

test('an observed denial of a staged transaction counts once', () => {
  const { writers, ann } = withUser('observe');
  writers.send(ann, TXN, large('b'), { by: ANN });
  writers.settle();
  expect(writers.leader.replica.permissions.observed).toMatchObject([{ user: 'ann', count: 1 }]);
  writers.expectKeys('b', PUTS);
});
