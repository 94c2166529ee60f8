import type { Configuration } from '../../core/raft/configuration.ts';
import { majority } from '../../core/raft/quorum.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import type { Alarm } from '../../wire/client-frames.ts';
import type { PeerLinkLatencies } from '../transport/peer-links.ts';

export interface PeerMonitorOptions {
  readonly self: NodeId;
  /** Address at which new nodes can join. */
  readonly address: string;
  readonly memberSilentMs: number;
  readonly leaderSlowMs: number;
}

/** Interval at which the links are polled, in ms. */
export const POLL_INTERVAL_MS = 1_000;
/** Slow-leader alarm threshold: consecutive polls in which another voter reaches a quorum faster than this node. */
const SLOW_POLLS = 60;

/**
 * Detects unreachable members, and a leader whose latency to a quorum is higher than another node's. Every node runs this
 * monitor, so that a new leader has the data immediately.
 *
 * Silence is measured by counting polls, not by the clock, because a pause of this process would make all links look silent.
 */
export class PeerMonitor {
  readonly #options: PeerMonitorOptions;
  #configuration: Configuration | undefined;
  /** For each unreachable member, the number of polls since it was last reached. */
  #unreachablePolls: ReadonlyMap<NodeId, number> = new Map();
  #slowPolls = 0;
  #faster: { readonly node: NodeId; readonly majorityMs: number } | undefined;
  #roundTripMs: number | undefined;

  constructor(options: PeerMonitorOptions) {
    this.#options = options;
  }

  /**
   * Round-trip time in ms from this node to a quorum of voters; undefined if this node is not a voter, or reaches no quorum.
   */
  get majorityMs(): number | undefined {
    return this.#configuration?.voters.includes(this.#options.self) === true ? this.#roundTripMs : undefined;
  }

  /** Like `majorityMs`, but also for a learner, whose reads wait for the voters too. */
  get roundTripMs(): number | undefined {
    return this.#roundTripMs;
  }

  /** @param links - the links that are up */
  poll(configuration: Configuration, links: ReadonlyMap<NodeId, PeerLinkLatencies>): void {
    const { self, leaderSlowMs } = this.#options;
    this.#configuration = configuration;
    const unreachable = [...configuration.members.keys()].filter((id) => id !== self && !links.has(id));
    this.#unreachablePolls = new Map(
      unreachable.map((id) => [id, (this.#unreachablePolls.get(id) ?? 0) + 1]),
    );
    this.#roundTripMs = majorityTime(self, configuration.voters, links);
    this.#faster = fastest(configuration.voters, links);
    const isSlow = (this.majorityMs ?? 0) - (this.#faster?.majorityMs ?? Infinity) >= leaderSlowMs;
    this.#slowPolls = isSlow ? this.#slowPolls + 1 : 0;
  }

  /**
   * Returns the alarms to report while this node is the leader.
   *
   * @param inMaintenance - members in maintenance mode, which raise no alarms
   */
  alarmsWithout(inMaintenance: ReadonlySet<NodeId>): readonly Alarm[] {
    const { memberSilentMs } = this.#options;
    const gone = [...this.#unreachablePolls].filter(
      ([id, polls]) => !inMaintenance.has(id) && polls * POLL_INTERVAL_MS >= memberSilentMs,
    );
    const alarms = gone.map(([id, polls]) => this.#goneAlarm(id, polls));
    return this.#slowPolls < SLOW_POLLS ? alarms : [...alarms, this.#slowAlarm()];
  }

  #goneAlarm(id: NodeId, polls: number): Alarm {
    const isLearner = this.#configuration?.learners.includes(id) === true;
    const address = this.#configuration?.members.get(id)?.address ?? '';
    const atAddress = address === '' ? '' : ` at ${address}`;
    const minutes = Math.floor((polls * POLL_INTERVAL_MS) / 60_000);
    const command = isLearner
      ? `remove it with \`npx kvorum member remove ${id}\``
      : `start a new node with \`npx kvorum node --join ${this.#options.address} --replace ${id}\``;
    const message = `node ${id}${atAddress} has not responded for ${minutes} min: start it, or if it is lost, ${command}`;
    return { code: 'UNREACHABLE', kind: 'node-unreachable', subject: id, message };
  }

  #slowAlarm(): Alarm {
    const { node = 0, majorityMs = 0 } = this.#faster ?? {};
    const own = this.majorityMs?.toFixed(0);
    const message =
      `the leader has a slow link: it reaches a majority in ${own} ms, and node ${node} would in ` +
      `${majorityMs.toFixed(0)} ms: \`npx kvorum leader transfer ${node}\``;
    return { code: 'TIMEOUT', kind: 'leader-distant', message };
  }
}

/** Returns the round-trip time to the slowest voter that this node needs for a quorum. */
function majorityTime(
  self: NodeId,
  voters: readonly NodeId[],
  links: ReadonlyMap<NodeId, PeerLinkLatencies>,
): number | undefined {
  const times = voters.map((id) => (id === self ? 0 : (links.get(id)?.roundTripMs ?? Infinity)));
  const time = times.toSorted((a, b) => a - b)[majority(voters) - 1];
  return time === undefined || time === Infinity ? undefined : time;
}

function fastest(
  voters: readonly NodeId[],
  links: ReadonlyMap<NodeId, PeerLinkLatencies>,
): { readonly node: NodeId; readonly majorityMs: number } | undefined {
  return [...links]
    .flatMap(([node, { majorityMs }]) => (majorityMs === undefined ? [] : [{ node, majorityMs }]))
    .filter(({ node }) => voters.includes(node))
    .toSorted((a, b) => a.majorityMs - b.majorityMs)[0];
}
