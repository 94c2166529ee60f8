/**
 * Each restore or recovery starts a new generation of a cluster, with a cluster id of its own. The stored files of one
 * generation may have several cluster numbers, since raising a cluster version below 15 has assigned a new one.
 */

import type {
  BackupList,
  ClusterIdentity,
  Lineage,
  RecoveryPoint,
} from '../../../core/machine/features/backup/backup-requests.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import type { RecoveryTarget } from '../../../node/backup/log-replay.ts';

/** A cluster with its lineage, as a backup's header describes it. */
export type ClusterLineage = ClusterIdentity & Lineage;

export interface Generation {
  readonly clusterId: string;
  /** The generation's cluster numbers, the latest first; 0 means that it had no number. */
  readonly numbers: readonly number[];
  /** The generation's first state; undefined if it has no known parent. */
  readonly begin?: RecoveryPoint | undefined;
  /** The last state that this generation shares with the next; undefined for the last generation. */
  readonly end?: RecoveryPoint | undefined;
}

/** Returns the generations of a lineage, oldest first. */
export function generationsOf(lineage: ClusterLineage): readonly Generation[] {
  const { ancestors = [], former } = lineage;
  const older = ancestors.map(({ clusterId, clusterNumber, fork }, at) => ({
    ...ownGeneration({ clusterId, clusterNumber, ancestors: ancestors.slice(0, at), former: former ?? [] }),
    end: fork,
  }));
  return [...older, ownGeneration(lineage)];
}

/** Returns the last generation of a lineage. */
export function ownGeneration({
  clusterId,
  clusterNumber = 0,
  ancestors,
  former = [],
}: ClusterLineage): Generation {
  const others = former.filter((each) => each.clusterId === clusterId).map((each) => each.clusterNumber ?? 0);
  return { clusterId, numbers: [...new Set([clusterNumber, ...others])], begin: ancestors?.at(-1)?.resumed };
}

export function hasIdentity({ clusterId, numbers }: Generation, identity: ClusterIdentity): boolean {
  return identity.clusterId === clusterId && numbers.includes(identity.clusterNumber ?? 0);
}

/** Whether the name of a backup or a segment has the id and a number of this generation. */
export function hasFileName({ clusterId, numbers }: Generation, name: string): boolean {
  const [, digits] = /-([0-9a-f]{8})-(?:\d{8}T\d{6}Z\.backup(?:\.age)?)?$/.exec(name) ?? [];
  return name.startsWith(clusterPrefix(clusterId)) && numbers.includes(Number.parseInt(digits ?? '0', 16));
}

/** Whether a state is later than a moment. */
export function isPast({ revision, wallMs }: RecoveryPoint, moment: RecoveryTarget): boolean {
  return revision > moment.revision || wallMs > moment.wallMs;
}

/**
 * Returns a running cluster's lineage. It includes a former cluster number if the cluster has recorded that number, if
 * a recorded backup or log range has it in its file name, or if the operator passes it with `--adopt`.
 *
 * @throws OperationError BAD_USAGE if an adopted identity has the id of another cluster
 */
export function lineageOf(
  { clusterId, clusterNumber }: ClusterIdentity,
  { lineage = {}, good, runs, logRanges = [] }: Omit<BackupList, 'kind' | 'plans'>,
  adopted: readonly ClusterIdentity[] = [],
): ClusterLineage {
  const { ancestors = [], former = [] } = lineage;
  const members = [...ancestors, { clusterId, clusterNumber }];
  const foreign = adopted.find((each) => members.every((member) => member.clusterId !== each.clusterId));
  if (foreign !== undefined)
    throw new OperationError(
      'BAD_USAGE',
      `--adopt ${identityText(foreign)}: this cluster's id is ${clusterId}`,
    );
  const stored = [...good, ...runs].filter(({ fault }) => fault === undefined);
  const named = [...stored, ...logRanges.map(({ plan, files }) => ({ plan, file: files }))].flatMap(
    ({ plan, file }) =>
      members.flatMap(({ clusterId: id }) => {
        const prefix = `${clusterPrefix(id)}${plan}-`;
        const digits = file.startsWith(prefix) ? /^[0-9a-f]{8}(?=-)/.exec(file.slice(prefix.length)) : null;
        return digits === null ? [] : [{ clusterId: id, clusterNumber: Number.parseInt(digits[0], 16) }];
      }),
  );
  const all = new Map([...former, ...named, ...adopted].map((each) => [identityText(each), each]));
  for (const member of members) all.delete(identityText(member));
  return { clusterId, clusterNumber, ancestors, former: [...all.values()] };
}

/** Returns the start of a cluster's file names. The id is sanitized, because names are used in paths and in user commands. */
export function clusterPrefix(clusterId: string): string {
  return `kvorum-${clusterId.replaceAll(/[^A-Za-z0-9._~-]/g, '_')}-`;
}

/** Formats an identity as commands list it, and as `--from-cluster` and `--adopt` take it. */
export function identityText({ clusterId, clusterNumber = 0 }: ClusterIdentity): string {
  return `${clusterId}/${clusterNumber.toString(16).padStart(8, '0')}`;
}

/** Parses what `identityText` returns; undefined for any other text. */
export function parseIdentity(text: string): ClusterIdentity | undefined {
  const [, clusterId, digits = ''] = /^(.+)\/([0-9a-f]{8})$/i.exec(text.trim()) ?? [];
  return clusterId === undefined ? undefined : { clusterId, clusterNumber: Number.parseInt(digits, 16) };
}
