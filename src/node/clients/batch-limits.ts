import {
  BATCH_OTHERS_MAX,
  BATCH_WRITES_MAX,
  PUTS_PER_COMMAND,
} from '../../core/machine/root/batch/batch-requests.ts';
import { BATCH_GETS_MAX } from '../../core/machine/root/batch/get-batch-requests.ts';
import type { LoadFrame } from '../../wire/client-frames.ts';
import type { NodeLimits } from '../config.ts';

/** The sizes of batches that a node offers a client. */
export type BatchLimits = Pick<LoadFrame, 'batchMax' | 'largeBatchMax' | 'getsMax'>;

/** Returns the largest batches that stay within all limits on commands and queries. */
export function batchLimitsOf(limits: NodeLimits, { hasGets }: { readonly hasGets: boolean }): BatchLimits {
  const { requestsInFlightMax, heldCommandsMax, pendingCommandsMax, commandsPerTurnMax } = limits;
  const writesMax = Math.min(BATCH_WRITES_MAX, requestsInFlightMax, heldCommandsMax, pendingCommandsMax);
  return {
    batchMax: Math.min(writesMax, commandsPerTurnMax, BATCH_OTHERS_MAX),
    largeBatchMax: Math.min(writesMax, PUTS_PER_COMMAND * commandsPerTurnMax),
    getsMax: hasGets ? Math.min(BATCH_GETS_MAX, requestsInFlightMax, limits.pendingQueriesMax) : undefined,
  };
}
