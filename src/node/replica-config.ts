import type { ReplicaConfig } from '../core/replica/shared/config.ts';
import { PROTOCOL_VERSION } from '../lib/base/version.ts';
import type { NodeConfig } from './config.ts';

/** With values on disk, changes are stored at this share of either size limit, since they count as memory until then. */
const UNSTORED_SHARE = 1 / 16;

/** Derives the replica's configuration from the node's. */
export function replicaConfig(config: NodeConfig): ReplicaConfig {
  const { id, limits, clockDriftMax, tickMs, heartbeatTicks, electionTicksMin, electionTicksMax } = config;
  const timing = { tickMs, heartbeatTicks, electionTicksMin, electionTicksMax };
  const { protocol = PROTOCOL_VERSION } = config;
  return {
    ...limits,
    protocol,
    fitsMemory: config.fitsMemory,
    valuesOnDisk: config.valuesOnDisk === true,
    ...(config.valuesOnDisk === true && {
      stateWriteBytesMax: Math.min(
        limits.stateWriteBytesMax,
        UNSTORED_SHARE * Math.min(limits.stateBytesMax, limits.diskValueBytesMax),
      ),
    }),
    memoryBytes: config.memoryBytes,
    hostShareBytes: config.hostShareBytes,
    raft: {
      ...limits,
      ...timing,
      id,
      clockDriftMax,
      holdsCommitNotice: true,
      diskStallTicks: electionTicksMin,
    },
  };
}
