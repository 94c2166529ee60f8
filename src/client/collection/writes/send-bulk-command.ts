import { COLLECTIONS } from '../../../core/machine/features/collection/collection-requests.ts';
import type {
  CollectionResult,
  DeleteSpan,
  InsertDocuments,
} from '../../../core/machine/features/collection/collection-types.ts';
import { type ErrorCode, StoreError } from '../../../lib/base/errors.ts';
import type { ClusterChannel } from '../../cluster-channel.ts';
import type { WriteOptions } from '../../options.ts';
import { sendWhenEnforced } from './send-when-enforced.ts';

/** A transaction may not meet these refusals, for example if it finds nothing to delete, or it words them differently. */
const LEFT_TO_TRANSACTION: ReadonlySet<ErrorCode> = new Set([
  'DENIED',
  'LOCK_GONE',
  'NO_SPACE',
  'BAD_REQUEST',
  'FRAME_TOO_LARGE',
]);

/** Returns undefined if nothing was changed, and the caller must use a transaction of single writes instead. */
export async function sendBulkCommand(
  cluster: ClusterChannel,
  command: InsertDocuments | DeleteSpan,
  options: WriteOptions,
): Promise<CollectionResult | undefined> {
  try {
    return await sendWhenEnforced(
      cluster,
      COLLECTIONS,
      command,
      options,
      ({ result }) => result as CollectionResult,
    );
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    if (error.outcome !== 'not-applied' || !LEFT_TO_TRANSACTION.has(error.code)) throw error;
    return undefined;
  }
}
