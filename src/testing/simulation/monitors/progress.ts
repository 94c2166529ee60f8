import type { ReplicaReply } from '../../../core/replica/shared/output.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { SimulatedCall } from '../calls.ts';
import type { SimulatedNode } from '../nodes/simulated-node.ts';
import { isQuorum } from '../properties/property.ts';
import { repeatUntilCalm } from '../repeat-until-calm.ts';
import { claim } from '../violation.ts';
import type { World } from '../world.ts';

const NAME = 'progress of a connected quorum';
/** Time without a commit after which a probe command is sent to the cluster, in election timeouts. */
const QUIET_MAX = 10;
/** Time after the probe within which the cluster must commit something, in election timeouts. */
const PROGRESS_MAX = 20;
/** A link counts as faulty if it drops or corrupts more than this fraction of messages. */
const DROP_MAX = 0.05;
const RATE_MAX = 1.25;

const PROBE: SimulatedCall = { kind: 'command', machine: 'sessions', body: { kind: 'open', ttlMs: 1000 } };

/**
 * Checks that the cluster makes progress while faults continue. It must keep committing as long as a quorum is up, healthy
 * and fully connected, whatever happens to the other nodes (openraft #2080; Cloudflare, 2020-11-02).
 */
export class ProgressChecker {
  readonly #world: World;
  readonly #timeoutMs: number;
  #quorum: readonly NodeId[] = [];
  /** Start, in virtual µs, of the current period in which the quorum has been connected but nothing was committed. */
  #sinceUs = 0;
  #lastIndex = 0;
  #actions = 0;

  constructor(world: World) {
    this.#world = world;
    this.#timeoutMs = world.swarm.electionTicksMax * world.swarm.tickMs;
  }

  /**
   * Starts checking once per election timeout, until the faults stop. Does nothing if the run's settings make all
   * links faulty.
   */
  start(): void {
    const { dropChance, largeDropChance, tailChance, corruptChance } = this.#world.swarm.network;
    if (dropChance > DROP_MAX || largeDropChance > 0 || tailChance > 0 || corruptChance > DROP_MAX) return;
    repeatUntilCalm(
      this.#world,
      () => this.#timeoutMs * 1000,
      () => this.#check(),
    );
  }

  #check(): void {
    const { events, safety, coverage } = this.#world;
    const { lastIndex } = safety.ledger;
    const isDisturbed = this.#actions !== this.#world.memberActions;
    if (lastIndex > this.#lastIndex || isDisturbed || !this.#isQuorumIntact()) {
      if (this.#quorum.length > 0 && lastIndex > this.#lastIndex)
        coverage.count('progress of a connected quorum');
      this.#lastIndex = lastIndex;
      this.#actions = this.#world.memberActions;
      this.#quorum = this.#findQuorum();
      this.#sinceUs = events.nowUs;
      return;
    }
    const timeouts = (events.nowUs - this.#sinceUs) / 1000 / this.#timeoutMs;
    if (timeouts >= QUIET_MAX) this.#probe();
    claim(
      timeouts < QUIET_MAX + PROGRESS_MAX,
      NAME,
      () =>
        `nodes ${this.#quorum.join(', ')} are connected and well, and nothing was committed for ${PROGRESS_MAX} election timeouts`,
    );
  }

  #probe(): void {
    for (const { id, up } of this.#world.nodes) if (up) sendProbe(this.#world, id, ignore);
  }

  #isQuorumIntact(): boolean {
    const { nodes } = this.#world;
    return this.#quorum.length > 0 && this.#isConnected(this.#quorum.flatMap((id) => nodes[id - 1] ?? []));
  }

  /** Finds a quorum of healthy, connected nodes, made up of all healthy nodes or all but one. Empty if there is none. */
  #findQuorum(): readonly NodeId[] {
    const healthy = this.#world.nodes.filter((node) => this.#isHealthy(node));
    // Does not try subsets that leave out more than one node; the progress check does not need them.
    const candidates = [healthy, ...healthy.map((leftOut) => healthy.filter((node) => node !== leftOut))];
    return candidates.find((some) => this.#isConnected(some))?.map(({ id }) => id) ?? [];
  }

  /** Whether these nodes are healthy, connected, and a quorum of every configuration that may be in force. */
  #isConnected(nodes: readonly SimulatedNode[]): boolean {
    const { network } = this.#world;
    const ids = nodes.map(({ id }) => id);
    if (!nodes.every((node) => this.#isHealthy(node))) return false;
    if (!this.#world.configurations().every((each) => each.voters.length === 0 || isQuorum(each, ids)))
      return false;
    return ids.every((from) => ids.every((to) => from === to || !network.isCut(from, to)));
  }

  #isHealthy({ replica, paused, clock, cpu, isDiskSlow }: SimulatedNode): boolean {
    if (replica === undefined || paused || isDiskSlow || cpu.isSlow) return false;
    if (clock.rate > RATE_MAX || clock.rate < 1 / RATE_MAX) return false;
    const raft = replica.inspect();
    // A node whose log ends before another node's log begins may need a snapshot, which can take arbitrarily long.
    const isBehind = this.#world.nodes.some(
      (other) => (other.replica?.inspect().base.index ?? 0) > raft.lastIndex,
    );
    return !isBehind && !raft.isStateLost && replica.status().damagedTo === undefined;
  }
}

/** Sends a node a small write that needs no session. */
export function sendProbe(world: World, id: NodeId, onReply: (reply: ReplicaReply) => void): void {
  world.requests.ask(
    id,
    PROBE,
    (caller) => ({ kind: 'command', caller, command: COMMAND, by: 'internal' }),
    onReply,
  );
}

const ignore = (): void => undefined;

const COMMAND = { machine: 'sessions', body: { kind: 'open', ttlMs: 1000 }, session: undefined } as const;
