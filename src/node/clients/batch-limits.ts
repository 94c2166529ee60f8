import {
  BATCH_OTHERS_MAX,
  BATCH_WRITES_MAX,
  PUTS_PER_COMMAND,
} from '../../core/machine/root/batch/batch-requests.ts';
import type { LoadFrame } from '../../wire/client-frames.ts';
import type { NodeLimits } from '../config.ts';

/** The sizes of batches that a node offers a client. */
export type BatchLimits = Pick<LoadFrame, 'batchMax' | 'largeBatchMax'>;

/** Returns the largest batches that stay within all limits on commands. */
export function batchLimitsOf(limits: NodeLimits): BatchLimits {
  const { requestsInFlightMax, heldCommandsMax, pendingCommandsMax, commandsPerTurnMax } = limits;
  const writesMax = Math.min(BATCH_WRITES_MAX, requestsInFlightMax, heldCommandsMax, pendingCommandsMax);
  const batchMax = Math.max(1, Math.min(writesMax, commandsPerTurnMax, BATCH_OTHERS_MAX));
  const largeBatchMax = Math.min(writesMax, PUTS_PER_COMMAND * commandsPerTurnMax);
  return { batchMax, largeBatchMax: largeBatchMax > batchMax ? largeBatchMax : undefined };
}
