/** The conditions of a run beyond its faults: distance, bandwidth, and how often leader leases are in use. */

import type { Random } from '../../../lib/base/random.ts';
import type { Swarm } from '../swarm.ts';

const DISTANT_SHARE = 0.25;
const ROUND_TRIP_MAX_US = 200_000;
/** Size of the largest messages, unless a run has larger values: see `appendBytesMax` in node-config.ts. */
export const MESSAGE_BYTES: number = 100_000;

/** Limits with which slow leaders hand over during short faults, and repeatedly. */
export const EAGER_DETECTION: Swarm['slowNodes'] = {
  slowProbeMs: 200,
  slowNodeMs: 1000,
  slowHandoverMs: 10_000,
};

/** Gives some runs distance, and shortens the time for which leaders keep an unused lease. */
export function withDistance(swarm: Swarm, random: Random, share: number = DISTANT_SHARE): Swarm {
  const electionMs = swarm.electionTicksMin * swarm.tickMs;
  // As in production, the election timeout must be several round trips.
  const roundTripMaxUs = Math.min(
    random.pick([20_000, ROUND_TRIP_MAX_US, ROUND_TRIP_MAX_US]),
    electionMs * 250,
  );
  const leaseIdleMs = electionMs * random.pick([1, 5, 20, Infinity]);
  const isDistant = random.chance(share);
  const network = { ...swarm.network, resetsConnections: random.chance(0.3) };
  if (!isDistant) return { ...swarm, leaseIdleMs, network };
  // With one entry or chunk per round trip, a distant cluster could not keep up with its clients.
  const limits = { ...swarm.limits, inflightAppendsMax: 8, snapshotWindowChunks: 8 };
  return { ...swarm, leaseIdleMs, network: { ...network, roundTripMaxUs }, limits };
}

/**
 * Limits the rate of distant links, so that the largest message takes up to three election timeouts, and confines the lease
 * reads of some runs. Both suit only the built-in workloads, whose calls are known.
 */
export function withTraffic(swarm: Swarm, random: Random): Swarm {
  const { network, clients } = swarm;
  const electionMs = swarm.electionTicksMin * swarm.tickMs;
  const bytesPerSecondMin = (1000 * Math.max(MESSAGE_BYTES, clients.valueBytesMax)) / (3 * electionMs);
  return {
    ...swarm,
    network: { ...network, bytesPerSecondMin },
    clients: { ...clients, leaseBurstMs: random.pick([Infinity, Infinity, 0, 3 * electionMs]) },
  };
}
