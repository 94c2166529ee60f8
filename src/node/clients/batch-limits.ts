import {
  BATCH_OTHERS_MAX,
  BATCH_WRITES_MAX,
  PUTS_PER_COMMAND,
} from '../../core/machine/root/batch/batch-requests.ts';
import type { LoadFrame } from '../../wire/client-frames.ts';
import { LARGE_BATCHES_PROTOCOL } from '../../wire/wire-limits.ts';
import type { NodeLimits } from '../config.ts';

/** The sizes of batches that a node offers a client. */
export type BatchLimits = Pick<LoadFrame, 'batchMax' | 'largeBatchMax'>;

/**
 * Returns the largest batches that stay within all limits on commands.
 *
 * @param protocol - the lower of the client's protocol version and the cluster version. A batch may be resent unchanged to
 *   any later leader, so every member must accept it.
 */
export function batchLimitsOf(limits: NodeLimits, protocol: number): BatchLimits {
  const { requestsInFlightMax, heldCommandsMax, pendingCommandsMax, commandsPerTurnMax } = limits;
  const writesMax = Math.min(BATCH_WRITES_MAX, requestsInFlightMax, heldCommandsMax, pendingCommandsMax);
  const batchMax = Math.max(1, Math.min(writesMax, commandsPerTurnMax, BATCH_OTHERS_MAX));
  const largeBatchMax = Math.min(writesMax, PUTS_PER_COMMAND * commandsPerTurnMax);
  const isLarge = protocol >= LARGE_BATCHES_PROTOCOL && largeBatchMax > batchMax;
  return { batchMax, largeBatchMax: isLarge ? largeBatchMax : undefined };
}
