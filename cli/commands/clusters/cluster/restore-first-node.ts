import { dirname, join } from 'node:path';
import { findPlacedNode, RESTORED_NAME } from '../../../../cluster/adopt-restored-node.ts';
import { ClusterDirectory } from '../../../../cluster/cluster-file.ts';
import { dirFlag } from '../../../../cluster/dir-flag.ts';
import { shellQuote } from '../../../../src/lib/text/shell-quote.ts';
import type { BackupHeader } from '../../../../src/node/backup/backup-file.ts';
import { restoreBackup } from '../../../../src/node/backup/restore-backup.ts';
import { findNotedErasure } from '../../../../src/operations/backup/erasure-notes.ts';
import { openStorage } from '../../../../src/operations/backup/storage/open-storage.ts';
import { badUsage } from '../../../output/failure.ts';
import { note } from '../../../output/output.ts';
import { openBackupInput } from '../backup/backup-source.ts';
import { identitiesOf, type IdentityFlags } from '../backup/key-flags.ts';
import { describeRestoredAccess } from '../restored-access.ts';
import type { ClusterFlags } from './run.ts';

/** Restores the backup of `cluster start --from`, where the start then finds it. */
export async function restoreFirstNode(file: string, flags: ClusterFlags & IdentityFlags): Promise<void> {
  const { dir } = flags;
  const directory = new ClusterDirectory(dir);
  if (directory.read() !== undefined)
    throw badUsage(`${dir} already holds a cluster; start it without --from, or restore into another --dir`);
  // A start would adopt neither of two nodes.
  const placed = findPlacedNode(directory);
  if (placed !== undefined)
    throw badUsage(`${placed} already holds a node; start it without --from, or restore into another --dir`);
  const checkHeader = async (header: BackupHeader): Promise<void> => {
    if ((await findNotedErasure(await openStorage(file), dirname(file), header, note)) === undefined) return;
    const restore = `npx kvorum backup restore ${shellQuote(file)} ${shellQuote(join(dir, 'n1'))} --restore-erased`;
    throw badUsage(
      `this backup may contain data that was erased later; to use it anyway, run \`${restore}\` and \`npx kvorum cluster start${dirFlag(flags)}\``,
    );
  };
  const bytes = await openBackupInput(file, flags, await identitiesOf(flags));
  const { header, authMode } = await restoreBackup(bytes, join(dir, RESTORED_NAME), { checkHeader });
  note(`restored revision ${header.revision} of cluster ${header.clusterId}`);
  for (const line of describeRestoredAccess(authMode)) note(line);
  note('Later deletions and erasures are undone too. Repeat those that must last.');
}
