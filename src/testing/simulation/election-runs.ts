/**
 * Runs on distant links without random faults, so that the cause of every election is known. They check that load alone
 * deposes no leader, and that a failover takes a bounded number of round trips.
 */

import type { Term } from '../../lib/base/flavor.ts';
import type { Random } from '../../lib/base/random.ts';
import { builtInMachines } from '../../node/built-in-machines.ts';
import { MESSAGE_BYTES, withDistance, withTraffic } from './faults/conditions.ts';
import { sendProbe } from './monitors/progress.ts';
import type { SimulatedNode } from './nodes/simulated-node.ts';
import type { Subject } from './subject.ts';
import { AMPLE_QUEUES, RELIABLE_NETWORK, type Swarm } from './swarm.ts';
import { claim } from './violation.ts';
import { KvWorkload } from './workloads/kv-workload.ts';
import type { Workload } from './workloads/workload.ts';
import type { World } from './world.ts';

/**
 * Round trips of the longest link from a leader's crash until a write has committed: 1.5 for the reset and the refused
 * connection, 1.5 for the pre-vote with its repetition, 1 for the vote, 2 for the no-op with uneven logs, 1 for the write.
 */
const FAILOVER_ROUND_TRIPS_MAX = 7;
/** Time for the disk writes and turns of a failover. */
const FAILOVER_LOCAL_US = 15_000;
const POLL_US = 1000;
/** Limits that refuse no write, and suit large values. */
const LIMITS = {
  stateBytesMax: 100_000_000,
  queues: AMPLE_QUEUES,
  historyRevisionsMax: 40,
  snapshotChunkBytes: 10_000,
};

const LARGE_PUTS: Workload = {
  name: 'large puts',
  next(random, submit) {
    const value = new Uint8Array(random.integer(0, MESSAGE_BYTES));
    submit({ kind: 'command', machine: 'kv', body: { kind: 'put', key: 'large', value } });
  },
};

/** Large values on slow links. The first leader that serves must stay. */
export function loadSubject(random: Random): Subject {
  return {
    ...keysOnly(LARGE_PUTS),
    adapt(drawn) {
      const swarm = withTraffic(withoutFaults(drawn, random), random);
      const operationsPerSecond = 1000 / (swarm.electionTicksMin * swarm.tickMs);
      return { ...swarm, clients: { ...swarm.clients, operationsPerSecond } };
    },
    drive: watchLeader,
  };
}

/** One leader after another crashes, in a cluster that only the network slows down. */
export function failoverSubject(random: Random): Subject {
  return {
    ...keysOnly(),
    adapt(drawn) {
      const swarm = withoutFaults(drawn, random);
      return {
        ...swarm,
        leaseIdleMs: undefined,
        turnDelayUs: 0,
        interruptChance: 0,
        commitNoticeDelayUs: 2000,
        disk: { ...swarm.disk, writeMaxUs: 1000 },
        clients: { ...swarm.clients, leaseBurstMs: random.pick([0, 0, 0, Infinity]) },
        limits: { ...swarm.limits, appendEntriesMax: 1000, inflightAppendsMax: 64, logEntriesMax: 1000 },
      };
    },
    drive: crashLeaders,
  };
}

function keysOnly(...others: readonly Workload[]): Subject {
  const keys = new KvWorkload({ keys: 3, readShare: 0.3, valueBytesMax: 20 });
  return { machines: builtInMachines(), workloads: [keys, ...others], invariants: [] };
}

function withoutFaults(swarm: Swarm, random: Random): Swarm {
  const network = { ...swarm.network, ...RELIABLE_NETWORK, latencyMinUs: 100, latencyMaxUs: 100 };
  const faults = { ...swarm.faults, enabled: [] };
  const clients = { ...swarm.clients, surplus: undefined };
  const limits = { ...swarm.limits, ...LIMITS };
  return withDistance(
    { ...swarm, upgradeChance: 0, slowNodes: undefined, network, faults, clients, limits },
    random,
    1,
  );
}

function watchLeader(world: World): void {
  let first: { readonly node: SimulatedNode; readonly term: number } | undefined;
  const poll = (): void => {
    const node = first?.node ?? world.leader;
    const raft = node?.replica?.inspect();
    if (node !== undefined && raft !== undefined && raft.commitIndex > 0) {
      const { term } = (first ??= { node, term: raft.term });
      const leads = raft.role === 'leader' && raft.term === term;
      claim(leads, 'load deposes no leader', () => `node ${node.id} no longer leads term ${term}`);
    }
    world.events.after(world.swarm.tickMs * 1000, poll);
  };
  world.coverage.count('leader watched under load on slow links');
  poll();
}

function crashLeaders(world: World, random: Random): void {
  const { nodes, electionTicksMax, tickMs } = world.swarm;
  // The pause lets a restarted node catch up, and become able to vote again.
  const pauseUs = electionTicksMax * tickMs * random.integer(2000, 3000);
  world.events.after(pauseUs, () => {
    const { leader } = world;
    if (world.calmed || nodes < 3) return;
    if (leader?.replica?.status().serving !== true) return crashLeaders(world, random);
    timeFailover(world, leader, () => {
      leader.start();
      crashLeaders(world, random);
    });
  });
}

/**
 * Crashes the leader, sends a write to its successor, and checks the time until the reply. Promises for a lease add an election
 * timeout. A split vote, which needs more than three nodes, adds an election. It also adds a timeout if it has more than two
 * candidates, who may all lose.
 */
function timeFailover(world: World, old: SimulatedNode, onDone: () => void): void {
  const { events, swarm, network, coverage } = world;
  const crashedUs = events.nowUs;
  const oldTerm = old.replica?.inspect().term ?? 0;
  const timeoutUs = swarm.electionTicksMax * swarm.tickMs * 1000;
  const promisedUs = swarm.clients.leaseBurstMs === 0 ? 0 : timeoutUs;
  const splitTerms = new Map<Term, number>();
  let write: 'unsent' | 'sent' | 'committed' = 'unsent';
  const poll = (): void => {
    if (world.calmed) return;
    if (write === 'committed') return onDone();
    const roundTripUs = network.distant?.longestRoundTripUs ?? 0;
    const electionUs = FAILOVER_ROUND_TRIPS_MAX * roundTripUs + FAILOVER_LOCAL_US;
    const rivals = swarm.nodes > 3 ? contestedTerms(world).filter((term) => term > oldTerm) : [];
    for (const [at, term] of rivals.entries()) {
      const costUs = electionUs + (rivals.indexOf(term) < at ? timeoutUs : 0);
      splitTerms.set(term, Math.max(costUs, splitTerms.get(term) ?? 0));
    }
    const splitsUs = [...splitTerms.values()].reduce((sum, costUs) => sum + costUs, 0);
    const tookUs = events.nowUs - crashedUs;
    claim(
      tookUs <= promisedUs + electionUs + splitsUs,
      'failover time',
      () =>
        `no write has committed ${tookUs} µs after node ${old.id} crashed, at ${roundTripUs} µs per round trip`,
    );
    if (write === 'unsent' && world.leader !== undefined) {
      write = 'sent';
      sendProbe(world, world.leader.id, ({ kind }) => (write = kind === 'result' ? 'committed' : 'unsent'));
    }
    events.after(POLL_US, poll);
  };
  coverage.count('failover timed');
  world.perform({ kind: 'crash', target: old.id, downMs: Infinity });
  poll();
}

/** Returns the terms in which several nodes have voted for themselves, once for each candidate after the first. */
function contestedTerms({ nodes }: World): readonly Term[] {
  const rafts = nodes.flatMap(({ replica }) => replica?.inspect() ?? []);
  const terms = rafts.filter(({ id, vote }) => vote === id).map(({ term }) => term);
  return terms.filter((term, at) => terms.indexOf(term) < at);
}
