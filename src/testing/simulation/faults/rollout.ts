import type { NodeId } from '../../../lib/base/flavor.ts';
import type { Random } from '../../../lib/base/random.ts';
import type { Swarm } from '../swarm.ts';

/** For each node that starts without the custom state machines, the time in ms at which it restarts with them. */
export type Rollout = ReadonlyMap<NodeId, number>;

export const NO_ROLLOUT: Rollout = new Map();

/** Probability that some nodes of a run may start without the custom state machines. */
const ROLLOUT_CHANCE = 0.3;
const ROLLOUT_MAX_MS = 20_000;

/** Randomly picks the initial members that get the custom state machines later. Requires the rolling-restart fault. */
export function drawRollout(random: Random, { nodes, faults }: Swarm): Rollout {
  if (!faults.enabled.includes('rolling-restart') || !random.chance(ROLLOUT_CHANCE)) return NO_ROLLOUT;
  const ids = Array.from({ length: nodes }, (_, at) => at + 1).filter(() => random.chance(0.5));
  return new Map(ids.map((id) => [id, random.integer(0, ROLLOUT_MAX_MS)]));
}
