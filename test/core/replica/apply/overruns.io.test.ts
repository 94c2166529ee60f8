import { expect, onTestFinished, test, vi } from 'vitest';
import { command, defineMachine } from '../../../../src/core/machine/framework/define-machine.ts';
import type { AnyMachine } from '../../../../src/core/machine/framework/machine.ts';
import { StateInterruptedError, TimeLimit } from '../../../../src/core/machine/root/time-limit/time-limit.ts';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import type { Input } from '../../../../src/core/replica/shared/input.ts';
import type { ReplicaReply } from '../../../../src/core/replica/shared/output.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { VmWatchdog } from '../../../../src/lib/process/vm-watchdog.ts';
import { decodeLogChunks, encodeLogChunk } from '../../../../src/node/backup/log-chunk.ts';
import { ReplayedLog } from '../../machine/features/backup/replayed-log.ts';
import { members, put, ReplicaCluster, type TestNode } from '../replica-cluster.ts';

const idOf = (node: TestNode): NodeId => node.replica.status().id;

/** Three replicas with a state machine that, once armed, hangs on the nodes in `hanging`. */
class Parcels {
  readonly cluster = new ReplicaCluster();
  readonly hanging = new Set<NodeId>();
  /** Number of hangs after which a node finishes the code, as if its host had stalled until then. */
  readonly pauses = new Map<NodeId, number>();
  /** Whether any node runs code under its watchdog. */
  isWatched = false;
  /** Number of runs of the watchdog, by node. Each starts a thread. */
  readonly runs = new Map<NodeId, number>();
  /** Time that each `split` takes on the watchdog's clock. */
  splitMs = 0;
  #nowMs = 0;
  #timeoutMs = 0;
  readonly #others: readonly AnyMachine[];
  readonly #session: number;
  #sequence = 0;

  constructor(...others: readonly AnyMachine[]) {
    this.#others = others;
    for (const id of members) this.setUp(id);
    this.cluster.tick(60);
    this.#session = this.cluster.open();
  }

  setUp(id: NodeId): void {
    const node = this.cluster.node(id);
    const vm = new VmWatchdog();
    node.machines = [this.#machine(id), ...this.#others];
    node.timeLimit = () =>
      new TimeLimit(2, {
        run: (timeoutMs, work) => {
          this.#timeoutMs = timeoutMs;
          this.runs.set(id, (this.runs.get(id) ?? 0) + 1);
          this.isWatched = true;
          const isDone = vm.run(this.hanging.has(id) ? 200 : 600_000, work);
          this.isWatched = false;
          return isDone;
        },
        nowMs: () => this.#nowMs,
        cpuMs: () => (this.pauses.has(id) ? 0 : performance.now()),
      });
    this.restart(id);
  }

  restart(id: NodeId): void {
    this.cluster.node(id).restart();
    this.cluster.introduce(id);
  }

  #machine(id: NodeId): AnyMachine {
    const hang = (): void => {
      const left = this.pauses.get(id) ?? Infinity;
      if (!this.hanging.has(id) || left === 0) return;
      if (left < Infinity) this.pauses.set(id, left - 1);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    };
    return defineMachine({
      name: 'parcels',
      commands: {
        arm: command({ fields: {}, apply: (records) => ({ result: records.put('armed', true) ?? null }) }),
        remind: command({
          fields: {},
          apply: (records, _, at) => ({ result: records.put('due', at.timeMs + 50) ?? null }),
        }),
        // The store's code reads the getter, so this is an access to a record that takes a second.
        store: command({
          fields: {},
          apply: (records) => {
            const isSlow = records.get('armed') === true && this.#timeoutMs < 1_000;
            records.put('large', {
              get part() {
                if (isSlow) hang();
                return 1;
              },
            });
            return { result: null };
          },
        }),
        split: command({
          fields: {},
          apply: (records) => {
            records.put('splits', (records.get<number>('splits') ?? 0) + 1);
            this.#nowMs += this.splitMs;
            if (records.get('armed') === true) hang();
            return { result: null };
          },
        }),
      },
      queries: {},
      nextDeadlineMs: (records) => records.get<number>('due'),
      expire: (records) => {
        records.delete('due');
        hang();
        return [];
      },
    });
  }

  input(caller: number, machine: string, body: unknown): Input {
    const session = { id: this.#session, sequence: ++this.#sequence, ackedBelow: 1 };
    return { kind: 'command', caller, command: { machine, session, body }, by: 'internal' };
  }

  send(machine: string, body: unknown): ReplicaReply | undefined {
    return this.cluster.ask(this.cluster.leader, (caller) => this.input(caller, machine, body))()[0];
  }

  /** Sends a `split` that passes the dry run, since it is armed in the same batch. Returns its index. */
  stall(...hanging: readonly NodeId[]): number {
    const { leader } = this.cluster;
    for (const id of hanging) this.hanging.add(id);
    const index = leader.replica.status().lastIndex + 2;
    this.cluster.give(
      leader,
      this.input(-1, 'parcels', { kind: 'arm' }),
      this.input(-2, 'parcels', { kind: 'split' }),
    );
    this.cluster.tick(4);
    return index;
  }

  get leader(): TestNode {
    const leads = (): TestNode | undefined =>
      [...this.cluster.nodes.values()].find(
        (node) => !this.cluster.cut.has(idOf(node)) && node.replica.status().role === 'leader',
      );
    for (let ticks = 0; ticks < 200 && leads() === undefined; ticks++) this.cluster.tick(1);
    this.cluster.tick(4);
    return leads()!;
  }

  skip(index: number, { force = false } = {}): ReplicaReply | undefined {
    const replies = this.cluster.ask(this.leader, (caller) => ({ kind: 'skip', caller, index, force }));
    for (let ticks = 0; ticks < 100 && replies().length === 0; ticks++) this.cluster.tick(1);
    this.cluster.tick(4);
    return replies()[0];
  }

  get stalls(): readonly (number | undefined)[] {
    return [...this.cluster.nodes.values()].map(({ replica }) => replica.stall?.index);
  }

  /** Expects a working cluster with equal records, in which `splits` has this value. */
  expectHealthy(splits: number | undefined): void {
    expect(this.send('kv', put('after'))).toMatchObject({ kind: 'result' });
    this.cluster.tick(4);
    const all = [...this.cluster.nodes.values()].map(({ replica }) => [
      ...replica.records.range('', undefined),
    ]);
    for (const records of all) expect(records).toEqual(all[0]);
    expect(this.stalls.filter((index) => index !== undefined)).toEqual([]);
    expect(this.cluster.leader.replica.records.get('parcels/splits')).toBe(splits);
  }
}

const refusal = (text: string): object => ({
  code: 'CHANGE_INVALID',
  message: expect.stringContaining(text),
});

test('a command that overruns in the dry run does not enter the log, and leaves no trace', () => {
  const parcels = new Parcels();
  const { leader } = parcels.cluster;
  parcels.send('parcels', { kind: 'arm' });
  parcels.hanging.add(idOf(leader));
  const { lastIndex } = leader.replica.status();
  expect(parcels.send('parcels', { kind: 'split' })).toMatchObject({
    code: 'MACHINE_FAILED',
    message: expect.stringContaining('the command split of the state machine parcels'),
  });
  expect(leader.replica.status().lastIndex).toBe(lastIndex);
  parcels.expectHealthy(undefined);
});

test('the retry of an applied command gets its result, even if the command would now overrun', () => {
  const parcels = new Parcels();
  const { cluster } = parcels;
  const split = parcels.input(-1, 'parcels', { kind: 'split' });
  cluster.give(cluster.leader, split);
  parcels.send('parcels', { kind: 'arm' });
  parcels.hanging.add(idOf(cluster.leader));
  expect(cluster.ask(cluster.leader, (caller) => ({ ...split, caller }) as Input)()).toMatchObject([
    { kind: 'result' },
  ]);
  parcels.expectHealthy(1);
});

test('an entry that no member can apply is skipped, also by a member that joins later and would finish it', () => {
  const parcels = new Parcels();
  const { cluster } = parcels;
  const { leader } = cluster;
  const index = parcels.stall(1, 2, 3);
  expect(parcels.stalls).toEqual([index, index, index]);
  expect(parcels.send('kv', put('a'))).toMatchObject({
    code: 'TOO_BUSY',
    message: expect.stringContaining(`skip ${index}`),
  });
  expect(parcels.skip(index - 1)).toMatchObject(refusal('has applied it'));
  expect(parcels.skip(index + 9)).toMatchObject({ code: 'BAD_REQUEST' });
  const result = { index, machine: 'parcels', what: 'command', kind: 'split' };
  expect(parcels.skip(index)).toMatchObject({ result });
  expect(parcels.skip(index)).toMatchObject({ result });
  expect(leader.replies.filter(({ caller }) => caller === -2)).toMatchObject([{ code: 'MACHINE_FAILED' }]);
  cluster.join(4);
  parcels.setUp(4);
  const member = { id: 4, address: 'node-4', incarnation: '' };
  const change = { changes: [{ kind: 'add-learner', member }], moved: [], transition: 'auto' } as const;
  cluster.ask(leader, (caller) => ({ kind: 'change-members', caller, change }));
  cluster.tick(20);
  parcels.expectHealthy(undefined);
});

test('a point-in-time restore omits a skipped entry, even if its log ends before the decision', async () => {
  const parcels = new Parcels();
  const { replica } = parcels.cluster.leader;
  const log = await ReplayedLog.begin(replica);
  const index = parcels.stall(1, 2, 3);
  expect(parcels.skip(index)).toMatchObject({ result: { index } });
  log.ship(replica);
  const chunk = log.chunks.pop()!;
  const entries = [...chunk.entries()].filter((entry) => entry.index <= index);
  log.chunks.push(...decodeLogChunks(encodeLogChunk({ ...chunk.header, lastIndex: index }, entries)));
  parcels.hanging.clear();
  const records = await log.restore(parcels.cluster.leader.machines);
  expect([records.get('parcels/armed'), records.get('parcels/splits')]).toEqual([true, undefined]);
});

test('an entry that one member has applied is never skipped, and the slow members catch up', () => {
  const parcels = new Parcels();
  const { cluster } = parcels;
  const fast = members.find((id) => id !== idOf(cluster.leader))!;
  const index = parcels.stall(...members.filter((id) => id !== fast));
  expect(parcels.skip(index, { force: true })).toMatchObject(refusal(`node ${fast} has applied it`));
  expect(idOf(cluster.leader)).toBe(fast);
  parcels.hanging.clear();
  cluster.tick(110);
  parcels.expectHealthy(1);
});

test('a member that is down prevents skipping, and one that would finish obeys a forced skip', () => {
  const parcels = new Parcels();
  const { cluster } = parcels;
  const down = members.find((id) => id !== idOf(cluster.leader))!;
  cluster.cut.add(down);
  const index = parcels.stall(...members.filter((id) => id !== down));
  expect(parcels.skip(index)).toMatchObject(refusal(`node ${down} is down`));
  expect(parcels.skip(index, { force: true })).toMatchObject({ kind: 'result' });
  cluster.cut.clear();
  cluster.tick(30);
  parcels.expectHealthy(undefined);
});

test('an acknowledged command that overruns only when it is replayed after a crash is not skipped', () => {
  const parcels = new Parcels();
  const { cluster } = parcels;
  const { leader } = cluster;
  const index = leader.replica.status().lastIndex + 2;
  cluster.give(
    leader,
    parcels.input(-1, 'parcels', { kind: 'arm' }),
    parcels.input(-2, 'parcels', { kind: 'split' }),
  );
  expect(leader.replies.at(-1)).toMatchObject({ kind: 'result', index });
  for (const id of members) parcels.hanging.add(id);
  for (const id of members) parcels.restart(id);
  expect(parcels.skip(index)).toMatchObject(refusal('before a restart'));
  parcels.hanging.clear();
  cluster.tick(210);
  parcels.expectHealthy(1);
});

test('members that restart during the vote neither apply the entry nor forget that they never did', () => {
  const parcels = new Parcels();
  const { cluster } = parcels;
  const index = parcels.stall(1, 2, 3);
  cluster.ask(cluster.leader, (caller) => ({ kind: 'skip', caller, index, force: false }));
  for (const id of members) parcels.restart(id);
  expect(parcels.skip(index)).toMatchObject({ kind: 'result' });
  parcels.hanging.clear();
  for (const id of members) parcels.restart(id);
  cluster.tick(60);
  parcels.expectHealthy(undefined);
});

test('a member that has agreed does not retry the entry while it waits for the decision', () => {
  const parcels = new Parcels();
  const { cluster } = parcels;
  const index = parcels.stall(1, 2, 3);
  const follower = members.find((id) => id !== idOf(cluster.leader))!;
  const replies = cluster.ask(cluster.leader, (caller) => ({ kind: 'skip', caller, index, force: true }));
  cluster.cut.add(follower);
  parcels.hanging.delete(follower);
  cluster.tick(250);
  expect(replies()).toMatchObject([{ kind: 'result' }]);
  expect(cluster.node(follower).replica.applied.index).toBe(index - 1);
  cluster.cut.clear();
  cluster.tick(30);
  parcels.expectHealthy(undefined);
});

test('a command that was interrupted while the process was paused is applied at once, without a stall', () => {
  const parcels = new Parcels();
  for (const id of members) parcels.pauses.set(id, 1);
  parcels.stall(1, 2, 3);
  parcels.expectHealthy(1);
});

test('an interrupted entry resumes after the deadlines that it has processed, and skipping suspends expire', () => {
  const counter = defineMachine({
    name: 'counter',
    commands: {},
    queries: {},
    expire: (records) => {
      records.put('runs', (records.get<number>('runs') ?? 0) + 1);
      return [{ kind: 'ran', key: '', value: null }];
    },
  });
  const parcels = new Parcels(counter);
  const { cluster } = parcels;
  parcels.send('parcels', { kind: 'remind' });
  for (const id of members) parcels.hanging.add(id);
  cluster.stop(100);
  cluster.tick(5);
  const { index, overrun } = cluster.leader.replica.stall!;
  expect(overrun).toMatchObject({ machine: 'parcels', what: 'expire' });
  const { revision } = cluster.leader.replica.status();
  expect(cluster.leader.stored.records.get('counter/runs')).not.toBe(
    cluster.leader.replica.records.get('counter/runs'),
  );
  // This node replays the entry from its start, so its disk must not hold a part of it.
  parcels.restart(members.find((id) => id !== idOf(cluster.leader))!);
  expect(parcels.skip(index)).toMatchObject({ result: { what: 'expire' } });
  expect(cluster.leader.replica.status().revision).toBe(revision);
  cluster.tick(20);
  parcels.expectHealthy(undefined);
});

test('a command that overruns in the dry run of a starved leader may be retried', () => {
  const parcels = new Parcels();
  const leader = idOf(parcels.cluster.leader);
  parcels.send('parcels', { kind: 'arm' });
  parcels.hanging.add(leader);
  parcels.pauses.set(leader, 2);
  expect(parcels.send('parcels', { kind: 'split' })).toMatchObject({ code: 'TOO_BUSY' });
  expect(parcels.send('parcels', { kind: 'split' })).toMatchObject({ kind: 'result' });
  parcels.expectHealthy(1);
});

const DELETE = { kind: 'delete', key: 'a' };
const withSplit = (parcels: Parcels): Input =>
  parcels.input(-4, 'kvorum-txn', {
    kind: 'txn',
    compare: [],
    success: [
      { kind: 'command', machine: 'kv', body: DELETE },
      { kind: 'command', machine: 'parcels', body: { kind: 'split' } },
    ],
    failure: [],
  });

test('built-in commands never run under the watchdog, neither after custom ones nor in their transaction', () => {
  const parcels = new Parcels();
  const { cluster } = parcels;
  const watched: boolean[] = [];
  const space = Reflect.get<RecordTree, 'space'>(RecordTree.prototype, 'space');
  vi.spyOn(RecordTree.prototype, 'space').mockImplementation(function (this: RecordTree, name) {
    if (name === 'kv') watched.push(parcels.isWatched);
    return space.call(this, name);
  });
  onTestFinished(() => void vi.restoreAllMocks());
  const splits = [-1, -2].map((caller) => parcels.input(caller, 'parcels', { kind: 'split' }));
  cluster.give(cluster.leader, ...splits, parcels.input(-3, 'kv', DELETE), withSplit(parcels));
  parcels.expectHealthy(3);
  expect(new Set(watched)).toEqual(new Set([false]));
});

test('a transaction whose custom command overruns is undone, and finishes later', () => {
  const parcels = new Parcels();
  const { cluster } = parcels;
  parcels.send('kv', put('a'));
  for (const id of members) parcels.hanging.add(id);
  cluster.give(cluster.leader, parcels.input(-1, 'parcels', { kind: 'arm' }), withSplit(parcels));
  cluster.tick(4);
  expect(parcels.stalls).not.toContain(undefined);
  parcels.hanging.clear();
  cluster.tick(210);
  parcels.expectHealthy(1);
});

test.each([0, 20])(
  'a burst of slow commands after %i fast ones is checked and applied in several turns',
  (fast) => {
    const parcels = new Parcels();
    const { cluster } = parcels;
    const { replica } = cluster.leader;
    const splitsOf = (): number => Number(replica.records.get('parcels/splits') ?? 0);
    const applied: number[] = [];
    const turn = replica.turn.bind(replica);
    vi.spyOn(replica, 'turn').mockImplementation((...given) => {
      const before = splitsOf();
      const output = turn(...given);
      applied.push(splitsOf() - before);
      return output;
    });
    parcels.splitMs = 10;
    cluster.give(
      cluster.leader,
      ...Array.from({ length: fast }, (_, at) => parcels.input(-101 - at, 'kv', put(`k${at}`))),
      ...Array.from({ length: 100 - fast }, (_, at) => parcels.input(-1 - at, 'parcels', { kind: 'split' })),
    );
    parcels.expectHealthy(100 - fast);
    expect(Math.max(...applied)).toBe(6);
  },
);

test('a leader hands over only after it has applied its slow commands', () => {
  const parcels = new Parcels();
  const { cluster } = parcels;
  const { leader } = cluster;
  const { replica } = leader;
  const appliedAtHandover: unknown[] = [];
  const turn = replica.turn.bind(replica);
  vi.spyOn(replica, 'turn').mockImplementation((...given) => {
    const output = turn(...given);
    if (output.send.some(({ kind }) => kind === 'timeout-now'))
      appliedAtHandover.push(replica.records.get('parcels/splits'));
    return output;
  });
  parcels.splitMs = 10;
  const splits = Array.from({ length: 40 }, (_, at) => parcels.input(-1 - at, 'parcels', { kind: 'split' }));
  const to = members.find((id) => id !== idOf(leader))!;
  const sent = [
    ...cluster.turn(leader, ...splits),
    ...cluster.turn(leader, { kind: 'transfer', caller: -99, to }),
  ];
  for (const message of sent) cluster.give(cluster.node(message.to), { kind: 'message', message });
  cluster.tick(4);
  expect(appliedAtHandover).toEqual([40]);
});

test('fast commands share runs of the watchdog, also while log time moves', () => {
  const parcels = new Parcels();
  const { cluster } = parcels;
  const { leader } = cluster;
  const follower = members.find((id) => id !== idOf(leader))!;
  cluster.cut.add(follower);
  for (let caller = -1; caller >= -120; caller -= 12) {
    const splits = Array.from({ length: 12 }, (_, at) =>
      parcels.input(caller - at, 'parcels', { kind: 'split' }),
    );
    cluster.give(leader, ...splits);
    cluster.tick(1);
  }
  parcels.runs.clear();
  cluster.cut.delete(follower);
  cluster.tick(20);
  parcels.expectHealthy(120);
  // There are ten batches, each with its own log time.
  expect(parcels.runs.get(follower)).toBeLessThan(10);
});

test('an entry whose access to a record outlasts the limit is applied after a few reloads', () => {
  const parcels = new Parcels();
  const { cluster } = parcels;
  const slow = members.find((id) => id !== idOf(cluster.leader))!;
  const inputs = ['arm', 'store'].map((kind, at) => parcels.input(-1 - at, 'parcels', { kind }));
  parcels.hanging.add(slow);
  let reloads = 0;
  for (let ticks = 0; ticks < 600; ticks++) {
    try {
      if (ticks === 0) cluster.give(cluster.leader, ...inputs);
      else cluster.tick(1);
    } catch (error) {
      if (!(error instanceof StateInterruptedError) || ++reloads > 2) throw error;
      parcels.restart(slow);
    }
  }
  expect(reloads).toBe(2);
  parcels.expectHealthy(undefined);
});
