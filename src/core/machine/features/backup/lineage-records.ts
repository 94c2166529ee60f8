/** The lineage of a cluster, which is the record `l` of the state machine `kvorum-backup`. */

import type { RecordTree } from '../../../records/record-tree.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import type { ReadSpaces } from '../../../records/spaces.ts';
import type { At } from '../../framework/machine.ts';
import { readClusterNumber } from '../../framework/root-records.ts';
import { locksAfter, requestsOf } from '../../store/lock/lock-records.ts';
import { LOCKS } from '../../store/lock/lock-requests.ts';
import { releaseRequest } from '../../store/lock/lock-wait-queue.ts';
import {
  type Ancestor,
  BACKUP_LOCK_PREFIX,
  BACKUPS,
  type ClusterIdentity,
  type Lineage,
  LINEAGE_MAX,
} from './backup-requests.ts';

/** The first command of a restored or recovered cluster. It precedes the `Upgrade` that has these `skip` and `floor`. */
export interface ForkCommand {
  /** The parent's id, and the time of the last state that it shares with this cluster. */
  readonly forkFrom: { readonly clusterId: string; readonly wallMs: number };
  readonly revisions: { readonly skip: number; readonly floor: number };
  /** Whether to release the parent's backup locks. Absent in logs from before cluster version 17. */
  readonly releasesLocks?: true;
}

const KEY = 'l';

export function lineageIn(records: ReadRecords): Lineage | undefined {
  return records.get<Lineage>(KEY);
}

/** Returns the revision at which the cluster resumed after its last restore or recovery; 0 if none is recorded. */
export function readResumedRevision(spaces: ReadSpaces): number {
  return lineageIn(spaces.space(BACKUPS))?.ancestors?.at(-1)?.resumed.revision ?? 0;
}

/** Records the parent. After a crash, the command may be applied again, and must then keep the fork that it recorded. */
export function recordFork(
  tree: RecordTree,
  { forkFrom, revisions, releasesLocks }: ForkCommand,
  at: At,
): void {
  if (releasesLocks === true) releaseBackupLocks(tree.space(LOCKS), at);
  const records = tree.space(BACKUPS);
  const { ancestors = [], ...lineage } = lineageIn(records) ?? {};
  const { clusterId, wallMs } = forkFrom;
  const revision = at.revision - 1;
  const recorded = ancestors.find((each) => each.clusterId === clusterId);
  const parent: Ancestor = {
    ...(recorded ?? { clusterId, clusterNumber: readClusterNumber(tree) ?? 0, fork: { revision, wallMs } }),
    resumed: {
      revision: Math.max(revision + revisions.skip, revisions.floor),
      // The new host's clock may be behind, and the time of resumption must be after the fork.
      wallMs: Math.max(at.wallMs, wallMs + 1),
    },
  };
  const older = ancestors.filter((each) => each !== recorded);
  records.put(KEY, { ...lineage, ancestors: [...older, parent].slice(-LINEAGE_MAX) });
}

/** The parent's processes cannot use this cluster. No client watches it yet, so the events are dropped. */
function releaseBackupLocks(locks: Records, at: At): void {
  const names = Array.from(locksAfter(locks, BACKUP_LOCK_PREFIX, Infinity), ([name]) => name);
  for (const name of names.filter((each) => each.startsWith(BACKUP_LOCK_PREFIX))) {
    const requests = [...requestsOf(locks, 'w', name), ...requestsOf(locks, 'h', name)];
    for (const { token } of requests) releaseRequest(locks, name, token, at, { notifiesOwner: false });
  }
}

export function addFormerIdentity(records: Records, { clusterId, clusterNumber }: ClusterIdentity): void {
  const { former = [], ...lineage } = lineageIn(records) ?? {};
  if (former.some((each) => each.clusterId === clusterId && each.clusterNumber === clusterNumber)) return;
  records.put(KEY, { ...lineage, former: [...former, { clusterId, clusterNumber }].slice(-LINEAGE_MAX) });
}
