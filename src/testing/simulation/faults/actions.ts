import type { ConfigurationChange } from '../../../core/raft/configuration.ts';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { Random } from '../../../lib/base/random.ts';
import { shuffled } from '../../../lib/base/shuffled.ts';
import type { FaultKind, Swarm } from '../swarm.ts';
import { type NodeLink, linksAcross, linksOffRing, linksWhere } from './links.ts';

/** A node id, or whichever node is leader when the action runs. If there is no leader, the first node is used. */
export type Target = NodeId | 'leader';

/** A membership change or leadership transfer. The affected nodes are chosen at random when the action runs. */
export interface MemberAction {
  readonly kind: 'membership';
  readonly change: 'add' | 'promote' | 'demote' | 'remove' | 'remove-leader' | 'replace' | 'transfer';
  /** Number of members to add, remove, replace, promote or demote at once. */
  readonly count: number;
  readonly transition: ConfigurationChange['transition'];
  /**
   * Timing of the change.
   *
   * `twice`: a second change follows before the first can be committed.
   *
   * `new-leader`: leadership is transferred first, and the new leader receives the change before it can have
   * committed anything.
   */
  readonly when: 'now' | 'twice' | 'new-leader';
}

/**
 * An injected fault or other external action, as data. Either a seed generates it, or a property test generates and
 * shrinks it.
 */
export type FaultAction =
  | MemberAction
  /** Stops and restarts every node in turn. A leader transfers leadership first. */
  | { readonly kind: 'rolling-restart'; readonly downMs: number; readonly stepMs: number }
  /** The node loses its disk permanently, and must be replaced. */
  | { readonly kind: 'wipe'; readonly target: Target }
  | { readonly kind: 'crash'; readonly target: Target; readonly downMs: number }
  /** The node crashes repeatedly, shortly after each start. */
  | {
      readonly kind: 'crash-loop';
      readonly target: Target;
      readonly upMs: number;
      readonly downMs: number;
      readonly lastsMs: number;
    }
  /** All nodes lose power at once. */
  | { readonly kind: 'power-cut'; readonly downMs: number }
  | { readonly kind: 'pause'; readonly target: Target; readonly lastsMs: number }
  /** A pause during which ticks accumulate. The missed ticks then arrive all at once. */
  | { readonly kind: 'stall'; readonly target: Target; readonly lastsMs: number }
  /** Cuts the given links. Each `[from, to]` pair is cut in that direction only. */
  | {
      readonly kind: 'partition';
      readonly links: readonly NodeLink[];
      readonly lastsMs: number;
    }
  /** Isolates one node from all others: in both directions, or only for sending (`out`) or receiving (`in`). */
  | {
      readonly kind: 'isolate';
      readonly target: Target;
      readonly direction: 'both' | 'out' | 'in';
      readonly lastsMs: number;
    }
  /** Partial partition: only the link between the leader and `other` is cut (Cloudflare, 2020-11-02). */
  | { readonly kind: 'half-dead'; readonly other: NodeId; readonly lastsMs: number }
  /**
   * The leader loses its link to `other`, and `afterMs` later all its links. At that point, the nodes other than these
   * two may crash and restart.
   */
  | {
      readonly kind: 'dying-leader';
      readonly other: NodeId;
      readonly afterMs: number;
      /** Downtime in ms of all nodes except the leader and `other`. If undefined, they stay up. */
      readonly downMs: number | undefined;
      readonly lastsMs: number;
    }
  /** Cuts nodes off one after another, and reconnects them one after another (FoundationDB's swizzle-clogging). */
  | {
      readonly kind: 'swizzle';
      readonly order: readonly NodeId[];
      readonly stepMs: number;
      readonly lastsMs: number;
    }
  /**
   * Isolates one leader after another, reconnecting each when the next is isolated, so that the logs diverge. One log
   * can then end in a newer term, while another log is longer (Raft paper, figure 8).
   */
  | {
      readonly kind: 'depose';
      readonly times: number;
      /** How long each new leader may lead. */
      readonly leadsMs: number;
      /** Whether a leader's disk stalls while the leader is isolated. */
      readonly stallsDisk: boolean;
      /** Maximum time to wait for each new leader. */
      readonly lastsMs: number;
    }
  | { readonly kind: 'slow-disk'; readonly target: Target; readonly times: number; readonly lastsMs: number }
  /** Each run of a custom state machine's code takes `runMs`, and some exceed their time limit. */
  | { readonly kind: 'slow-cpu'; readonly target: Target; readonly runMs: number; readonly lastsMs: number }
  /** The disk handles no requests for a while. */
  | { readonly kind: 'stalled-disk'; readonly target: Target; readonly lastsMs: number }
  | {
      readonly kind: 'full-disk';
      readonly target: Target;
      readonly room: 'low' | 'full';
      readonly lastsMs: number;
    }
  | { readonly kind: 'drift'; readonly target: Target; readonly rate: number; readonly lastsMs: number }
  | { readonly kind: 'clock-jump'; readonly target: Target; readonly byMs: number }
  /** The node crashes. While it is down, a bit of its log is flipped or some sectors are overwritten. */
  | {
      readonly kind: 'rot';
      readonly target: Target;
      readonly downMs: number;
      /** Whether all other nodes crash and restart at the same time, so that the corrupted node's vote matters. */
      readonly endsAll: boolean;
    }
  /** A write or a sync of the node's log fails. The node stops and is restarted. */
  | { readonly kind: 'disk-error'; readonly target: Target }
  /** The node crashes, and finds its stored state corrupted when it restarts. */
  | { readonly kind: 'lose-state'; readonly target: Target; readonly downMs: number }
  /** A client loses its session and its calls, and restarts as a new client. */
  | { readonly kind: 'client-crash'; readonly client: number };

const ROT_CHANCE = 0.1;
/** A slow run stays within the time limit of custom state machines. */
const SLOW_RUN_MS_MAX = 900;

/**
 * Picks the next fault at random. Returns undefined if no enabled fault kind needs an action (`drop`, for example,
 * is a network setting).
 */
export function drawFault(random: Random, swarm: Swarm): FaultAction | undefined {
  const kinds = swarm.faults.enabled.filter((kind) => MAKERS[kind] !== undefined);
  if (kinds.length === 0) return undefined;
  // Favors `rot` in runs that use the production log code, because only these runs have log files to corrupt.
  if (swarm.disk.real && kinds.includes('rot') && random.chance(ROT_CHANCE))
    return MAKERS.rot?.(random, swarm);
  return MAKERS[random.pick(kinds)]?.(random, swarm);
}

type Maker = (random: Random, swarm: Swarm) => FaultAction;

const MAKERS: Partial<Record<FaultKind, Maker>> = {
  crash: drawCrash,
  'power-cut': (random, swarm) => ({ kind: 'power-cut', downMs: lasts(random, swarm) / 4 }),
  pause: (random, swarm) => ({ kind: 'pause', target: target(random, swarm), lastsMs: lasts(random, swarm) }),
  stall: (random, swarm) => ({
    kind: 'stall',
    target: target(random, swarm),
    lastsMs: random.integer(50, 5000),
  }),
  partition: drawPartition,
  membership: (random) => ({
    kind: 'membership',
    change: random.pick([
      'add',
      'add',
      'promote',
      'promote',
      'demote',
      'remove',
      'remove-leader',
      'replace',
      'replace',
    ]),
    count: random.integer(1, 3),
    transition: random.pick(['auto', 'auto', 'joint', 'explicit']),
    when: random.pick(['now', 'now', 'twice', 'new-leader']),
  }),
  transfer: () => ({ kind: 'membership', change: 'transfer', count: 1, transition: 'auto', when: 'now' }),
  'rolling-restart': (random, swarm) => ({
    kind: 'rolling-restart',
    downMs: lasts(random, swarm) / 4,
    stepMs: lasts(random, swarm),
  }),
  rot: (random, swarm) => ({
    kind: 'rot',
    target: target(random, swarm),
    downMs: lasts(random, swarm) / 2,
    endsAll: random.chance(0.5),
  }),
  'disk-error': (random, swarm) => ({ kind: 'disk-error', target: target(random, swarm) }),
  wipe: (random, swarm) => ({ kind: 'wipe', target: target(random, swarm) }),
  'client-crash': (random, swarm) => ({
    kind: 'client-crash',
    client: random.integer(0, swarm.clients.clients - 1),
  }),
  drift: (random, swarm) => ({
    kind: 'drift',
    target: target(random, swarm),
    rate: driftRate(random, swarm),
    lastsMs: 4 * lasts(random, swarm),
  }),
  'clock-jump': (random, swarm) => ({
    kind: 'clock-jump',
    target: target(random, swarm),
    byMs: random.pick([-3.6e6, -5000, 5000, 3.6e6, 3.2e11]),
  }),
  'slow-disk': (random, swarm) => ({
    kind: 'slow-disk',
    target: target(random, swarm),
    times: random.pick([10, 100]),
    lastsMs: lasts(random, swarm),
  }),
  'slow-cpu': (random, swarm) => ({
    kind: 'slow-cpu',
    target: target(random, swarm),
    runMs: Math.min(SLOW_RUN_MS_MAX, random.pick([0.1, 0.5]) * swarm.electionTicksMin * swarm.tickMs),
    lastsMs: 4 * lasts(random, swarm),
  }),
  'stalled-disk': (random, swarm) => ({
    kind: 'stalled-disk',
    target: target(random, swarm),
    lastsMs: random.integer(500, 10_000),
  }),
  'full-disk': (random, swarm) => ({
    kind: 'full-disk',
    target: target(random, swarm),
    room: random.pick(['low', 'full']),
    lastsMs: lasts(random, swarm),
  }),
  'lose-state': (random, swarm) => ({
    kind: 'lose-state',
    target: target(random, swarm),
    downMs: lasts(random, swarm) / 2,
  }),
};

function target(random: Random, swarm: Swarm): Target {
  return random.chance(swarm.faults.leaderBias) ? 'leader' : random.integer(1, swarm.nodes);
}

function lasts(random: Random, swarm: Swarm): number {
  return random.integer(1, Math.ceil(swarm.faults.lastsMaxMs));
}

/** Picks a random crash. Some crashes are too short for the other nodes to notice, and some of these are crash loops. */
function drawCrash(random: Random, swarm: Swarm): FaultAction {
  const electionMs = swarm.electionTicksMin * swarm.tickMs;
  const aim = target(random, swarm);
  const soonMs = random.integer(1, Math.ceil(electionMs / 4));
  if (random.chance(0.2)) {
    const upMs = random.integer(1, electionMs);
    return { kind: 'crash-loop', target: aim, upMs, downMs: soonMs, lastsMs: lasts(random, swarm) };
  }
  return { kind: 'crash', target: aim, downMs: random.chance(0.2) ? soonMs : lasts(random, swarm) };
}

/** Highest rate of any clock, relative to virtual time. */
export const CLOCK_RATE_MAX = 2;

/** Draws a clock rate within the drift that leases tolerate, unless `driftsBeyond` is set or leases are disabled. */
export function driftRate(random: Random, { clockDriftMax, driftsBeyond }: Swarm): number {
  if (driftsBeyond || clockDriftMax === 0) return random.pick([0.5, 0.8, 0.95, 1.05, 1.2, CLOCK_RATE_MAX]);
  const slowest = Math.sqrt(1 - clockDriftMax);
  return random.pick([slowest, (1 + slowest) / 2, 1 / slowest]);
}

const SHAPES = [
  'sides',
  'sides',
  'isolate',
  'isolate',
  'one-way',
  'graph',
  'bridge',
  'ring',
  'half-dead',
  'dying-leader',
  'dying-leader',
  'swizzle',
  'depose',
  'depose',
] as const;

/** Picks a random partition: two sides, one isolated node, a one-way cut, random links, or another of the `SHAPES`. */
function drawPartition(random: Random, swarm: Swarm): FaultAction {
  const lastsMs = lasts(random, swarm);
  const ids = Array.from({ length: swarm.nodes }, (_, at) => at + 1);
  const shape = random.pick(SHAPES);
  switch (shape) {
    case 'isolate': {
      const direction = random.pick(['both', 'both', 'out', 'in'] as const);
      return { kind: 'isolate', target: target(random, swarm), direction, lastsMs };
    }
    case 'half-dead':
      return { kind: 'half-dead', other: random.pick(ids), lastsMs };
    case 'dying-leader':
      return drawDyingLeader(random, swarm, random.pick(ids));
    case 'depose':
      return drawDepose(random, swarm);
    case 'swizzle': {
      const order = shuffled(random, ids).slice(0, random.integer(1, ids.length));
      return { kind: 'swizzle', order, stepMs: random.integer(1, lastsMs), lastsMs };
    }
    case 'ring':
      return { kind: 'partition', links: linksOffRing(shuffled(random, ids)), lastsMs };
    case 'graph':
      return { kind: 'partition', links: linksWhere(ids, () => random.chance(0.4)), lastsMs };
    case 'sides':
    case 'one-way':
    case 'bridge': {
      const side = new Set(ids.filter(() => random.chance(0.5)));
      const bridge = shape === 'bridge' ? random.pick(ids) : 0;
      const links = linksAcross(ids, side).filter(([from, to]) => {
        if (from === bridge || to === bridge) return false;
        return shape !== 'one-way' || side.has(from);
      });
      return { kind: 'partition', links, lastsMs };
    }
  }
}

function drawDyingLeader(random: Random, swarm: Swarm, other: NodeId): FaultAction {
  const electionMs = swarm.electionTicksMin * swarm.tickMs;
  const downMs = random.chance(0.5) ? random.integer(1, Math.ceil(electionMs / 4)) : undefined;
  const afterMs = random.integer(1, 2 * electionMs);
  return { kind: 'dying-leader', other, afterMs, downMs, lastsMs: afterMs + lasts(random, swarm) };
}

function drawDepose(random: Random, swarm: Swarm): FaultAction {
  const electionMs = swarm.electionTicksMin * swarm.tickMs;
  return {
    kind: 'depose',
    times: random.integer(2, 5),
    leadsMs: random.integer(0, Math.ceil(electionMs / random.pick([1, 4, 20]))),
    stallsDisk: random.chance(0.3),
    lastsMs: random.integer(2, 8) * electionMs,
  };
}
