import { expect, test } from 'vitest';
import { eventsAfter } from '../../../../src/core/machine/features/alerts/alerts-records.ts';
import { ALERTS } from '../../../../src/core/machine/features/alerts/alerts-requests.ts';
import { readSpares } from '../../../../src/core/machine/features/spare/spare-records.ts';
import { SPARES, type SpareState } from '../../../../src/core/machine/features/spare/spare-requests.ts';
import type { MemberChange } from '../../../../src/core/raft/configuration.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { PROTOCOL_VERSION } from '../../../../src/lib/base/version.ts';
import { started, type ReplicaCluster } from '../replica-cluster.ts';

/**
 * A fifth of the time for which a voter must be unresponsive, in ticks. The cluster detects an unresponsive voter
 * within this time.
 */
const FIFTH = 20;

/** A cluster of three voters with these learners, each of which has caught up. */
class SpareCluster {
  readonly cluster: ReplicaCluster = started();
  readonly #session: number;
  #sequence = 0;

  constructor(learners: readonly NodeId[] = [4]) {
    for (const id of learners) {
      this.cluster.join(id);
      this.change([{ kind: 'add-learner', member: { id, address: `node-${id}`, incarnation: `i${id}` } }]);
    }
    this.cluster.tick(FIFTH);
    this.#session = this.cluster.open();
  }

  change(changes: readonly MemberChange[]): void {
    const { cluster } = this;
    const change = { changes, transition: 'auto' } as const;
    cluster.ask(cluster.leader, (caller) => ({ kind: 'change-members', caller, change }));
  }

  run(machine: string, body: unknown): void {
    this.#sequence++;
    const stamp = { id: this.#session, sequence: this.#sequence, ackedBelow: this.#sequence };
    expect(this.cluster.command(machine, body, stamp)).toMatchObject({ kind: 'result' });
  }

  offer(member: NodeId, { afterMs = 1_000, dryRun = false } = {}): void {
    this.run(SPARES, { kind: 'offer', member, afterMs, dryRun });
  }

  /** Partitions a voter other than the leader, and returns its id. */
  silence(): NodeId {
    const { leader, voters } = this.members;
    const silent = voters.find((id) => id !== leader && !this.cluster.cut.has(id))!;
    this.cluster.cut.add(silent);
    return silent;
  }

  get members(): { readonly leader: NodeId; readonly voters: readonly NodeId[] } {
    const { replica } = this.cluster.leader;
    return { leader: replica.status().id, voters: replica.configuration.voters };
  }

  /** Events for operators, as text. */
  get events(): readonly string[] {
    const events = eventsAfter(this.cluster.leader.replica.records.space(ALERTS), 0, 100);
    return events.map(({ name, subject, reason }) => `${name} ${subject}: ${reason}`);
  }

  get state(): SpareState {
    return readSpares(this.cluster.leader.replica.records.space(SPARES));
  }
}

test('after a voter has been unresponsive for the configured time, one of two spares replaces it', () => {
  const spares = new SpareCluster([4, 5]);
  spares.offer(5);
  spares.offer(4);
  const silent = spares.silence();
  spares.cluster.tick(5 * FIFTH);
  expect(spares.members.voters).toEqual([1, 2, 3]);
  spares.cluster.tick(FIFTH);
  expect(spares.members.voters).toEqual([1, 2, 3, 4].filter((id) => id !== silent));
  spares.cluster.tick(6 * FIFTH);
  expect(spares.state).toEqual({ spares: [{ member: 5, afterMs: 1_000, dryRun: false }], silent: [] });
  expect(spares.events).toEqual([`replaced n${silent}: it did not answer for 1 s: spare n4 took its place`]);
});

test('a new leader continues from the unresponsive time that the log records', () => {
  const spares = new SpareCluster();
  spares.offer(4);
  const silent = spares.silence();
  spares.cluster.tick(4 * FIFTH);
  const { leader, voters } = spares.members;
  const next = voters.find((id) => id !== leader && id !== silent);
  spares.cluster.ask(spares.cluster.leader, (caller) => ({ kind: 'transfer', caller, to: next }));
  spares.cluster.tick(FIFTH / 2);
  expect(spares.members).toEqual({ leader: next, voters: [1, 2, 3] });
  spares.cluster.tick(3 * FIFTH);
  expect(spares.members.voters).toContain(4);
});

test('a response from the voter resets its timer, and time while the cluster is stopped does not count', () => {
  const spares = new SpareCluster();
  spares.offer(4);
  const silent = spares.silence();
  spares.cluster.tick(4 * FIFTH);
  spares.cluster.cut.delete(silent);
  spares.cluster.tick(FIFTH / 2);
  expect(spares.state.silent).toEqual([]);
  spares.cluster.cut.add(silent);
  spares.cluster.tick(FIFTH);
  spares.cluster.stop(3_600_000);
  spares.cluster.tick(3 * FIFTH);
  expect(spares.members.voters).toEqual([1, 2, 3]);
});

test('no spare replaces a voter while a member is in maintenance mode or an upgrade is in progress', () => {
  const spares = new SpareCluster();
  const { cluster } = spares;
  spares.offer(4);
  spares.run('kvorum-hold', { kind: 'hold', member: spares.members.leader, forMs: 60_000, reason: '' });
  spares.silence();
  cluster.tick(7 * FIFTH);
  const version = (version: number): void =>
    cluster.give(cluster.leader, { kind: 'peer-version', peer: 4, version });
  version(PROTOCOL_VERSION + 1);
  spares.run('kvorum-hold', { kind: 'release', member: spares.members.leader });
  cluster.tick(FIFTH);
  expect(spares.members.voters).toEqual([1, 2, 3]);
  version(PROTOCOL_VERSION);
  cluster.tick(FIFTH);
  expect(spares.members.voters).toContain(4);
});

test('no voter is replaced while the leader lacks a majority or the spare is down', () => {
  const spares = new SpareCluster();
  const { cluster } = spares;
  spares.offer(4);
  spares.silence();
  cluster.tick(4 * FIFTH);
  const { replica } = cluster.leader;
  const second = spares.silence();
  cluster.tick(6 * FIFTH);
  expect(replica.configuration.voters).toEqual([1, 2, 3]);
  cluster.cut.delete(second);
  cluster.cut.add(4);
  cluster.tick(6 * FIFTH);
  expect(spares.members.voters).toEqual([1, 2, 3]);
});

test('a spare that dies while it is promoted is replaced by the next one', () => {
  const spares = new SpareCluster([4, 5]);
  const { cluster } = spares;
  spares.offer(4);
  const silent = spares.silence();
  while (spares.state.replacement === undefined) cluster.tick(1);
  cluster.cut.add(4);
  cluster.tick(FIFTH);
  expect(spares.members.voters).toContain(4);
  spares.offer(5);
  cluster.tick(8 * FIFTH);
  expect(spares.members.voters).toEqual([1, 2, 3, 5].filter((id) => id !== silent));
});

test('a voter that responds just as its replacement is decided stays a voter', () => {
  const spares = new SpareCluster();
  const { cluster } = spares;
  spares.offer(4);
  const unresponsive = spares.silence();
  while (spares.state.replacement === undefined) cluster.tick(1);
  const { leader } = cluster;
  // The voter's response arrives before the leader's next poll.
  cluster.cut.delete(unresponsive);
  const { term } = leader.replica.raftStatus();
  const response = {
    kind: 'heartbeat-response',
    from: unresponsive,
    term,
    readRound: 0,
    sentMs: 0,
    clockMs: 0,
    promiseMs: 0,
  } as const;
  cluster.give(leader, { kind: 'message', message: { ...response, to: spares.members.leader } });
  cluster.tick(2 * FIFTH);
  expect(spares.members.voters).toEqual([1, 2, 3]);
  expect(spares.state).toEqual({ spares: [{ member: 4, afterMs: 1_000, dryRun: false }], silent: [] });
  expect(spares.events).toEqual([]);
});

test('a voter that becomes reachable shortly after its spare does stays a voter', () => {
  const spares = new SpareCluster();
  const { cluster } = spares;
  spares.offer(4);
  const silent = spares.silence();
  cluster.cut.add(4);
  cluster.tick(7 * FIFTH);
  cluster.cut.delete(4);
  cluster.tick(FIFTH / 2);
  cluster.cut.delete(silent);
  cluster.tick(3 * FIFTH);
  expect(spares.members.voters).toEqual([1, 2, 3]);
  expect(spares.state.silent).toEqual([]);
});

test('a dry run reports a replacement once, and changes nothing', () => {
  const spares = new SpareCluster();
  spares.offer(4, { dryRun: true });
  const silent = spares.silence();
  spares.cluster.tick(8 * FIFTH);
  expect(spares.members.voters).toEqual([1, 2, 3]);
  expect(spares.state.silent).toMatchObject([{ member: silent, isTold: true }]);
  expect(spares.events).toEqual([
    `dry-run n${silent}: it did not answer for 1 s: spare n4 would take its place`,
  ]);
});
