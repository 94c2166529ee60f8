/** Groups the files at a destination by the cluster that wrote them, and describes each group. */

import { basename } from 'node:path';
import { plural } from '../../../lib/text/plural.ts';
import { sizeText } from '../../../lib/text/size.ts';
import { formatTimestamp } from '../../../lib/text/timestamp.ts';
import type { BackupHeader } from '../../../node/backup/backup-file.ts';
import { describeEntries } from '../../../node/backup/describe-entries.ts';
import type { BackupReading } from '../backup-input.ts';
import type { SegmentFile } from '../log/segment-names.ts';
import { SegmentReader } from '../log/segment-reader.ts';
import { isReadable, type ListedBackup } from '../read-backup-header.ts';
import { type ClusterLineage, hasFileName, hasIdentity, identityText, ownGeneration } from './lineage.ts';

export interface FullBackup extends BackupHeader {
  readonly path: string;
  readonly bytes: number;
}

/** The files of one generation. */
export interface History {
  readonly lineage: ClusterLineage;
  /** The full backups with a readable header, newest first. */
  readonly backups: readonly FullBackup[];
  /** Backups whose header cannot be read. They are assigned to this history by their file names. */
  readonly unread: readonly ListedBackup[];
  readonly segments: readonly SegmentFile[];
}

/** A history with the times of its first and last known state, in ms since the Unix epoch. */
export interface TimedHistory extends History {
  readonly beginMs: number;
  readonly endMs: number;
}

/**
 * Returns the histories that have a full backup. An unreadable backup counts too, so that a restore does not overlook
 * its history.
 *
 * @param knownLineages - lineages from a running cluster, which may list more cluster numbers than the backups do
 */
export function historiesOf(
  listed: readonly ListedBackup[],
  segments: readonly SegmentFile[],
  knownLineages: readonly ClusterLineage[] = [],
): readonly History[] {
  const all = listed
    .flatMap(({ path, bytes, header }) => (isReadable(header) ? [{ ...header, path, bytes }] : []))
    .sort((one, other) => other.takenMs - one.takenMs);
  const others = listed.filter(({ header }) => !isReadable(header));
  // Several backups may describe one generation. The description with the most cluster numbers comes first, so that it
  // claims all files of that generation. Each file is assigned only once.
  const described = [...knownLineages, ...all]
    .flatMap(withAncestors)
    .sort((one, other) => ownGeneration(other).numbers.length - ownGeneration(one).numbers.length);
  const backupsLeft = new Set(all);
  const othersLeft = new Set(others);
  return [...described, ...others.flatMap(identityInName)].flatMap((lineage) => {
    const generation = ownGeneration(lineage);
    const backups = [...backupsLeft].filter(
      (each) => hasIdentity(generation, each) && backupsLeft.delete(each),
    );
    const unread = [...othersLeft].filter(
      (each) => hasFileName(generation, basename(each.path)) && othersLeft.delete(each),
    );
    if (backups.length + unread.length === 0) return [];
    return [
      { lineage, backups, unread, segments: segments.filter(({ files }) => hasFileName(generation, files)) },
    ];
  });
}

function withAncestors(lineage: ClusterLineage): readonly ClusterLineage[] {
  const { ancestors = [], former = [] } = lineage;
  return [lineage, ...ancestors.map((each, at) => ({ ...each, ancestors: ancestors.slice(0, at), former }))];
}

/**
 * Derives an identity from a backup's file name. The name does not show where the cluster id ends and the plan begins,
 * so the resulting id includes the plan.
 */
function identityInName({ path }: ListedBackup): readonly ClusterLineage[] {
  const [, clusterId, digits = ''] = /^kvorum-(.+)-([0-9a-f]{8})-\d{8}T\d{6}Z\./.exec(basename(path)) ?? [];
  return clusterId === undefined ? [] : [{ clusterId, clusterNumber: Number.parseInt(digits, 16) }];
}

/** Adds the times at which a history begins and ends. A file that cannot be read is dated by its modification time. */
export async function withTimes(history: History, reading: BackupReading): Promise<TimedHistory> {
  const { lineage, backups, unread, segments } = history;
  const last = segments.at(-1);
  const times = [
    ...backups.map(({ takenMs }) => takenMs),
    ...unread.map(({ modifiedMs }) => modifiedMs ?? Date.now()),
    last === undefined ? 0 : await lastCommandMs(last, reading),
  ];
  const oldestMs = unread.length > 0 ? undefined : backups.at(-1)?.takenMs;
  return {
    ...history,
    beginMs: ownGeneration(lineage).begin?.wallMs ?? oldestMs ?? 0,
    endMs: Math.max(...times),
  };
}

async function lastCommandMs(segment: SegmentFile, reading: BackupReading): Promise<number> {
  const loggedMs = await new SegmentReader(reading)
    .read(segment)
    .then((chunks) => Array.from(chunks, (chunk) => describeEntries(chunk).wallMs).findLast(Boolean))
    .catch(() => undefined);
  return (
    loggedMs ?? (await reading.storage.stat(segment.path).catch(() => undefined))?.modifiedMs ?? Date.now()
  );
}

/** Returns one line for each history, with its size, time and origin. */
export function describeHistories(histories: readonly TimedHistory[]): string {
  const width = Math.max(...histories.map(({ lineage }) => identityText(lineage).length));
  const lines = histories.map(({ lineage, backups, unread, beginMs, endMs }) => {
    const [newest] = backups;
    const parent = lineage.ancestors?.at(-1);
    const count = plural(backups.length + unread.length, 'backup');
    const size =
      newest === undefined
        ? 'none readable'
        : `the newest with ${sizeText(newest.bytes)} at revision ${newest.revision}`;
    const time = `${beginMs === 0 ? '' : `from ${formatTimestamp(beginMs)} `}until ${formatTimestamp(endMs)}`;
    const origin =
      parent === undefined
        ? 'no recorded parent'
        : `forked from ${identityText(parent)} at revision ${parent.fork.revision}`;
    return `  ${identityText(lineage).padEnd(width)}  ${count}, ${size}; ${time}; ${origin}`;
  });
  return lines.join('\n');
}
