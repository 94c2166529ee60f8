import { basename } from 'node:path';
import type { ClusterIdentity } from '../../../core/machine/features/backup/backup-requests.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import type { Inventory } from '../plan/inventory.ts';
import { isReadable, listBackups } from '../read-backup-header.ts';
import { hasFileName, identityText, ownGeneration } from './lineage.ts';

/**
 * Refuses to adopt backups that cannot be the cluster's own, because retention would then delete another cluster's.
 *
 * @param revision - the cluster's current revision
 * @throws OperationError NOT_FOUND, BAD_USAGE
 */
export async function checkAdoption(
  inventory: Inventory,
  adopted: readonly ClusterIdentity[],
  revision: number,
): Promise<void> {
  const { storage, directory } = inventory;
  const listed = adopted.length === 0 ? [] : await listBackups(storage, directory, []);
  for (const identity of adopted) {
    const files = listed.filter(({ path }) => hasFileName(ownGeneration(identity), basename(path)));
    if (files.length === 0) {
      const advice = 'Take the name from the column CLUSTER of `npx kvorum backup list DESTINATION`.';
      throw new OperationError(
        'NOT_FOUND',
        `${directory} has no backup of ${identityText(identity)}`,
        advice,
      );
    }
    for (const { path, header } of files) {
      const state = isReadable(header) ? header : await inventory.readLabel(basename(path));
      if (state === undefined || state instanceof Error || state.revision <= revision) continue;
      const message = `${path} is from another cluster: it has revision ${state.revision}, which this one has not reached`;
      throw new OperationError('BAD_USAGE', message);
    }
  }
}
