import { type Configuration, isJoint } from '../../../core/raft/configuration.ts';
import type { Input } from '../../../core/replica/shared/input.ts';
import type { ReplicaReply } from '../../../core/replica/shared/output.ts';
import type { NodeId, Revision } from '../../../lib/base/flavor.ts';
import type { SimulatedResponse, SimulatedCall } from '../calls.ts';
import type { SimulatedNode } from '../nodes/simulated-node.ts';
import { claim } from '../violation.ts';
import type { World } from '../world.ts';

const NAME = 'progress after the faults';
/** Maximum time without a leader, in election timeouts. */
const LEADER_LIMIT = 10;
const CHORES_LIMIT_MS = 120_000;
const DRAIN_LIMIT_MS = 30_000;
/**
 * Time limit in ms for membership changes. It is long because the slowest clusters have a backlog, and append only
 * one entry per round trip.
 */
const MEMBERS_LIMIT_MS = 60_000;
const RESPONSE_LIMIT_MS = 120_000;
const AGREE_LIMIT_MS = 120_000;
const WATCH_SETTLE_MS = 3000;
const PENDING_CHANGES_SETTLE_MS = 1000;

/**
 * Stops all faults and checks liveness: the cluster must elect a leader, serve a write and a read, and bring all nodes
 * to the same state.
 *
 * @returns revision up to which every watch must have received its events. Keys may still expire later.
 * @throws Violation if the cluster does not recover within the time limits
 */
export function settle(world: World): Revision {
  world.calm();
  // First let the delayed messages and slow disk writes from the fault phase complete.
  world.run(world.lateMs);
  const electionMs = world.swarm.electionTicksMax * world.swarm.tickMs;
  const led = world.runUntil(() => world.leader !== undefined, LEADER_LIMIT * electionMs);
  claim(led, NAME, () => `no leader after ${LEADER_LIMIT} election timeouts: ${describe(world)}`);
  // Membership change requests may still be queued at a node. Let them finish too.
  world.run(PENDING_CHANGES_SETTLE_MS);
  settleMembers(world);
  for (const chore of world.chores) {
    chore.begin();
    const isDone = world.runUntil(() => chore.isDone, CHORES_LIMIT_MS);
    claim(
      isDone,
      chore.name,
      () => `this is not so ${CHORES_LIMIT_MS} ms after the faults: ${describe(world)}`,
    );
    chore.stop();
  }
  finishCalls(world);
  const isDrained = world.runUntil(() => !world.requests.hasPending(), RESPONSE_LIMIT_MS);
  claim(isDrained, 'every request is answered', () => `a request has got no answer: ${describe(world)}`);
  mustSucceed(world, { kind: 'command', machine: 'sessions', body: { kind: 'open', ttlMs: 3_600_000 } });
  mustSucceed(world, {
    kind: 'query',
    machine: 'sessions',
    body: { kind: 'count' },
    consistency: 'linearizable',
  });
  for (const machine of world.root.ownMachines) mustAcceptCommands(world, machine);
  const agreed = world.runUntil(() => haveConverged(world), AGREE_LIMIT_MS);
  claim(agreed, NAME, () => `the nodes do not agree: ${describe(world)}`);
  world.safety.compareReplicas();
  const { revision } = world.safety.reference;
  world.run(WATCH_SETTLE_MS);
  return revision;
}

/** Stops nodes that are no longer members but missed their removal. In a real cluster, their peers would notify them. */
function retireOthers(world: World, { members }: Configuration): void {
  for (const node of world.nodes) if (!node.isRetired && !members.has(node.id)) world.retire(node);
}

const ignore = (): void => undefined;

/**
 * Completes membership changes: ends a joint consensus phase that does not end automatically, and removes nodes
 * that lost their disks.
 */
function settleMembers(world: World): void {
  const settled = world.runUntil(() => {
    const { leader } = world;
    const configuration = leader?.replica?.configuration;
    if (leader === undefined || configuration === undefined) return false;
    // Waits for the configuration to commit before stopping any node, because an uncommitted one may be rolled back.
    const { configurationIndex = 0, commitIndex = 0 } = leader.replica?.inspect() ?? {};
    if (configurationIndex > commitIndex) return false;
    const lost = [...configuration.members.keys()].filter((id) => world.node(id).isRetired);
    if (!isJoint(configuration) && lost.length === 0) {
      retireOthers(world, configuration);
      return true;
    }
    requestMemberChange(world, leader, configuration, lost);
    return false;
  }, MEMBERS_LIMIT_MS);
  claim(settled, NAME, () => `the members do not settle: ${describe(world)}`);
}

function requestMemberChange(
  world: World,
  leader: SimulatedNode,
  configuration: Configuration,
  lost: readonly NodeId[],
): void {
  // Waits between requests, because the previous one may still be in progress.
  const everyMs = world.swarm.electionTicksMin * world.swarm.tickMs;
  const requestedUs = world.events.nowUs;
  const [id] = lost;
  if (isJoint(configuration)) {
    if (configuration.autoLeave) return;
    world.administer(leader.id, (caller) => ({ kind: 'leave-joint', caller }), ignore);
  } else if (id !== undefined) {
    const change = { changes: [{ kind: 'remove', id } as const], transition: 'auto' as const };
    world.administer(leader.id, (caller) => ({ kind: 'change-members', caller, change }), ignore);
  }
  world.runUntil(() => world.events.nowUs >= requestedUs + everyMs * 1000, everyMs);
}

function finishCalls(world: World): void {
  world.runUntil(() => world.clients.every((client) => client.idle), DRAIN_LIMIT_MS);
  for (const client of world.clients) client.stop();
}

/** Retries the call until it succeeds, and checks that it does so within the time limit. */
function mustSucceed(world: World, call: SimulatedCall): void {
  const [client] = world.clients;
  let response: SimulatedResponse | undefined;
  const ask = (): void => {
    client?.submit(call, (outcome) => {
      response = outcome;
      if (outcome.kind !== 'ok' && !isTimedOut()) ask();
    });
  };
  const untilUs = world.events.nowUs + RESPONSE_LIMIT_MS * 1000;
  const isTimedOut = (): boolean => world.events.nowUs >= untilUs;
  ask();
  const hasSucceeded = world.runUntil(() => response?.kind === 'ok', RESPONSE_LIMIT_MS);
  claim(hasSucceeded, NAME, () => `a ${call.kind} did not succeed in time: ${JSON.stringify(response)}`);
}

/**
 * Checks that a custom state machine accepts commands, as it must now that every node runs it. The test command has
 * no session, so it enters the log without any effect.
 */
function mustAcceptCommands(world: World, machine: string): void {
  const command = { machine, session: undefined, body: {} };
  const call = { kind: 'command', machine, body: command.body } as const;
  const electionMs = world.swarm.electionTicksMax * world.swarm.tickMs;
  const untilUs = world.events.nowUs + RESPONSE_LIMIT_MS * 1000;
  let last: ReplicaReply | undefined;
  const isTaken = (): boolean =>
    last?.kind === 'error' && (last.code === 'SESSION_EXPIRED' || last.code === 'NO_SPACE');
  while (!isTaken() && world.events.nowUs < untilUs) {
    const { leader } = world;
    if (leader !== undefined) {
      const makeInput = (caller: number): Input => ({ kind: 'command', caller, command, by: 'internal' });
      world.requests.ask(leader.id, call, makeInput, (reply) => (last = reply));
    }
    world.runUntil(isTaken, electionMs);
  }
  claim(isTaken(), NAME, () => `the machine ${machine} takes no commands: ${JSON.stringify(last)}`);
}

function haveConverged(world: World): boolean {
  const leader = world.leader?.replica?.inspect();
  if (leader === undefined) return false;
  const lastIndex = leader.base.index + leader.entries.length;
  if (isJoint(leader.configuration)) return false;
  return [...leader.configuration.members.keys()].every(
    (id) => world.node(id).replica?.inspect().appliedIndex === lastIndex,
  );
}

function describe(world: World): string {
  return world.nodes
    .map(({ id, replica, isRetired: gone }) => {
      if (gone) return `node ${id} gone`;
      const status = replica?.status();
      return `node ${id} ${status?.role} of term ${status?.term} applied ${status?.appliedIndex} of ${status?.lastIndex}`;
    })
    .join(', ');
}
