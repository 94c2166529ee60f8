/** A local cluster belongs to the owner of its cluster file. Its directory may be a mount of another user. */

import { existsSync, mkdtempSync, rmdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { CLUSTER_FILE } from '../src/client/target/project-cluster.ts';
import { isOwnPath } from '../src/lib/platform/files.ts';
import { ClusterError } from './cluster-error.ts';
import { shellWord } from './dir-flag.ts';

/** Whether the directory has a cluster of another user. */
export function hasOtherOwner(directory: string): boolean {
  const file = join(directory, CLUSTER_FILE);
  return existsSync(file) && !isOwnPath(file);
}

/** Throws ClusterError `denied` if this command runs as root, whose processes would leave files that the owner cannot open. */
export function refuseRoot(directory: string): void {
  if (process.getuid?.() !== 0 || !hasOtherOwner(directory)) return;
  const { uid } = statSync(join(directory, CLUSTER_FILE));
  // Some mounts give all files one owner, regardless of their creator. Root does no harm there, so test for such a
  // mount.
  const trial = mkdtempSync(join(directory, 'owner-'));
  const isMapped = statSync(trial).uid === uid;
  rmdirSync(trial);
  if (isMapped) return;
  const command = ['sudo', '-u', `#${uid}`, ...process.argv].map(shellWord).join(' ');
  throw new ClusterError(
    'denied',
    `the cluster in ${directory} belongs to user ${uid}; omit sudo, or run \`${command}\``,
  );
}
