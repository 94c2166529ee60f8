/**
 * A restore must know if it brings back erased data, but a backup cannot know of a later erasure. So `backup run`
 * records the latest erasure in a file beside the backups, which is still there if the cluster is lost.
 */

import type { Client } from '../../client/client.ts';
import { ifAllowed } from '../../client/if-allowed.ts';
import type { CallOptions } from '../../client/options.ts';
import type { Erasure } from '../../core/machine/store/history/mvcc-requests.ts';
import { numberInId } from '../../lib/text/cluster-name.ts';
import type { BackupHeader } from '../../node/backup/backup-file.ts';
import { BackupsClient } from './backups-client.ts';
import { type ClusterLineage, generationsOf, lineageOf } from './lineage/lineage.ts';
import { type BackupStorage, childPath, isAccessFailure } from './storage/backup-storage.ts';

/** What a restore needs to know of an erasure. */
export type KnownErasure = Pick<Erasure, 'revision' | 'wallMs'>;

type ErasureNote = KnownErasure & ClusterLineage;

const NOTE_NAME = /^erasure-[0-9a-f]{8}\.json$/;

/** Returns the file that notes a cluster's latest erasure in its backup directory. */
export function erasureNote(
  { clusterId, clusterNumber = 0, ancestors = [], former = [] }: ClusterLineage,
  { revision, wallMs }: KnownErasure,
): { readonly name: string; readonly note: ErasureNote } {
  const note: ErasureNote = { revision, wallMs, clusterId, clusterNumber, ancestors, former };
  // A restored cluster keeps its predecessor's cluster number. The name therefore prefers the number in the cluster's
  // id, so that the note does not replace the predecessor's.
  const name = `erasure-${(numberInId(clusterId) ?? clusterNumber).toString(16).padStart(8, '0')}.json`;
  return { name, note };
}

/** Returns a running cluster's latest erasure, if restoring the backup undoes it. */
export async function findErasureInCluster(
  header: BackupHeader,
  client: Client,
  call: CallOptions,
): Promise<Erasure | undefined> {
  const [erasure] = (await client.past.erasures({ ...call, consistency: 'stale' })).erasures;
  if (erasure === undefined) return undefined;
  const reported = (await client.statusAll(call))
    .flatMap((report) => ('status' in report ? [report.status] : []))
    .map(({ clusterId, counts }) => ({ clusterId, clusterNumber: counts['clusterNumber'] }));
  // A user who may not read the status still learns from the connection which cluster this is.
  const clusters =
    reported.length > 0
      ? reported
      : [{ clusterId: client.clusterId ?? '', clusterNumber: client.clusterNumber }];
  const list = await ifAllowed(new BackupsClient(client).list({ ...call, consistency: 'stale' }));
  const lineages = clusters.map((cluster) => (list === undefined ? cluster : lineageOf(cluster, list)));
  return lineages.some((lineage) => undoes(header, lineage, erasure)) ? erasure : undefined;
}

/** Returns a noted erasure that restoring the backup undoes. */
export async function findNotedErasure(
  storage: BackupStorage,
  directory: string,
  header: BackupHeader,
  notify: (message: string) => void,
): Promise<KnownErasure | undefined> {
  // Neither a damaged note nor a directory that cannot be listed may prevent the restore of a readable file.
  const report = (error: unknown): void => {
    if (isAccessFailure(error)) notify(`a later erasure may go unnoticed: ${error.message}`);
  };
  const names = (await storage.list(directory).catch(report)) ?? [];
  for (const name of names.filter((each) => NOTE_NAME.test(each))) {
    try {
      const note = JSON.parse(String(await storage.readWhole(childPath(directory, name)))) as ErasureNote;
      if (Number.isFinite(note.wallMs) && undoes(header, note, note)) return note;
    } catch (error) {
      report(error);
    }
  }
  return undefined;
}

/** Whether a backup predates an erasure in its own cluster, or in one that is related to it by a restore or a recovery. */
function undoes(header: BackupHeader, cluster: ClusterLineage, erasure: KnownErasure): boolean {
  const isSameId = cluster.clusterId === header.clusterId;
  // The header of a backup may lack the cluster number.
  const isRelated = generationsOf(cluster).some(({ clusterId, numbers }) =>
    header.clusterNumber === undefined
      ? clusterId === header.clusterId
      : numbers.includes(header.clusterNumber),
  );
  if (!isRelated) return false;
  // Revisions of different clusters cannot be compared, so the times decide for a related cluster.
  return isSameId ? erasure.revision > header.revision : erasure.wallMs > header.takenMs;
}
