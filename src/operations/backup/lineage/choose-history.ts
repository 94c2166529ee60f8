/**
 * A destination may hold the backups of several clusters. This module chooses the history that contains the moment to
 * restore, and fails if the choice is ambiguous.
 */

import { OperationError } from '../../../lib/base/operation-error.ts';
import { clusterName } from '../../../lib/text/cluster-name.ts';
import { formatTimestamp } from '../../../lib/text/timestamp.ts';
import type { RecoveryTarget } from '../../../node/backup/log-replay.ts';
import type { BackupReading } from '../backup-input.ts';
import { listSegments, LOG_DIRECTORY, type SegmentFile } from '../log/segment-names.ts';
import { listBackups } from '../read-backup-header.ts';
import { childPath } from '../storage/backup-storage.ts';
import { describeHistories, historiesOf, type History, type TimedHistory, withTimes } from './histories.ts';
import {
  type ClusterLineage,
  type Generation,
  generationsOf,
  hasFileName,
  identityText,
  isPast,
  ownGeneration,
} from './lineage.ts';

/** The lineage to restore from: that of a running cluster, or of the one that `--from-cluster` names. */
export type LineageChoice = ClusterLineage | string | undefined;

export interface ChosenHistory extends History {
  /** The last revision that belongs to the chosen lineage; `Infinity` unless the history is an ancestor's. */
  readonly revisionMax: number;
}

interface Destination {
  readonly directory: string;
  readonly histories: readonly History[];
  readonly reading: BackupReading;
}

const CHOOSE = 'Choose one with --from-cluster (see src/docs/reference/backup-histories.md):';

/**
 * Chooses the history in a directory that contains the target.
 *
 * @throws OperationError AMBIGUOUS_HISTORY, NOT_FOUND; the failure to read a backup, if none can be read
 */
export async function chooseHistory(
  directory: string,
  target: RecoveryTarget,
  choice: LineageChoice,
  reading: BackupReading,
): Promise<ChosenHistory> {
  const { storage, identities, notify } = reading;
  const listed = await listBackups(storage, directory, identities);
  const segments = await listSegments(storage, directory, childPath(directory, LOG_DIRECTORY));
  const histories = historiesOf(listed, segments, typeof choice === 'object' ? [choice] : []);
  const failures = listed.flatMap(({ header }) => (header instanceof Error ? [header] : []));
  if (histories.every(({ backups }) => backups.length === 0)) {
    const encrypted = listed.filter(({ header }) => header === 'encrypted');
    // Return the encrypted backups instead of failing here: the caller opens one, and so reports the missing key.
    if (encrypted.length > 0)
      return {
        lineage: { clusterId: '' },
        backups: [],
        unread: encrypted,
        segments: [],
        revisionMax: Infinity,
      };
    throw failures[0] ?? new OperationError('NOT_FOUND', `there is no backup in ${directory}`);
  }
  for (const { path, header } of listed)
    if (header === undefined) notify(`${path} is not readable as a backup, and is skipped`);
  for (const { message } of failures) notify(`a backup is skipped: ${message}`);
  const encrypted = listed.filter(({ header }) => header === 'encrypted').length;
  if (encrypted > 0) notify(`${encrypted} backups are skipped, because no --identity opens them`);
  const destination = { directory, histories, reading };
  if (choice !== undefined)
    return chooseInLineage(
      destination,
      typeof choice === 'string' ? await findNamed(destination, choice) : choice,
      target,
    );
  for (const files of findOrphans(segments, histories))
    notify(`the log segments ${files}* are skipped, because their cluster has no full backup here`);
  return { ...(await chooseUnambiguous(destination, target)), revisionMax: Infinity };
}

/**
 * Chooses a history if the user has named no cluster: the last one that began at or before the target. Fails if another
 * history could be meant too. Related histories never reuse a revision, so they conflict only if the target is a time,
 * and they ran concurrently.
 */
async function chooseUnambiguous(destination: Destination, target: RecoveryTarget): Promise<History> {
  const [only, ...rest] = destination.histories;
  if (only !== undefined && rest.length === 0) return only;
  const histories = await timeHistories(destination);
  const isByRevision = target.revision !== Infinity;
  const beginOf = ({ lineage, beginMs }: TimedHistory): number =>
    isByRevision ? (ownGeneration(lineage).begin?.revision ?? 0) : beginMs;
  const sorted = histories.toSorted((one, other) => beginOf(one) - beginOf(other));
  const chosen =
    sorted.findLast((each) => beginOf(each) <= Math.min(target.revision, target.wallMs)) ?? sorted[0];
  const competes = (one: TimedHistory, other: TimedHistory): boolean => {
    const hadBegun = other.beginMs <= target.wallMs;
    if (areRelated(one, other)) return !isByRevision && hadBegun && other.endMs > one.beginMs;
    // An unrelated cluster is ruled out only if it has the same name, and began after both the target and the end of
    // the chosen history.
    const hasSameName = clusterName(one.lineage.clusterId) === clusterName(other.lineage.clusterId);
    return hadBegun || !hasSameName || one.endMs > other.beginMs;
  };
  if (chosen !== undefined && !sorted.some((other) => other !== chosen && competes(chosen, other)))
    return chosen;
  const isOneTree = sorted.every((one) => sorted.every((other) => areRelated(one, other)));
  const what = isOneTree ? 'clusters that ran at the same time' : 'unrelated clusters';
  const advice = `${CHOOSE}\n${describeHistories(histories)}`;
  throw new OperationError('AMBIGUOUS_HISTORY', `${destination.directory} has backups of ${what}`, advice);
}

/** Chooses the history of the lineage's generation that contains the target. */
async function chooseInLineage(
  destination: Destination,
  lineage: ClusterLineage,
  target: RecoveryTarget,
): Promise<ChosenHistory> {
  const { directory, histories } = destination;
  const isLatest = target.revision === Infinity && target.wallMs === Infinity;
  const historyOf = (generation: Generation): History | undefined =>
    histories.find((each) => isSameGeneration(ownGeneration(each.lineage), generation));
  const generation = generationsOf(lineage).findLast((each) =>
    isLatest ? historyOf(each) !== undefined : each.begin === undefined || !isPast(each.begin, target),
  );
  const history = generation && historyOf(generation);
  const end = generation?.end;
  // An ancestor may have kept running after the fork. Its later changes are not part of this lineage.
  const isAbandoned =
    end !== undefined &&
    !isLatest &&
    (target.revision === Infinity ? target.wallMs > end.wallMs : target.revision > end.revision);
  if (history !== undefined && !isAbandoned) return { ...history, revisionMax: end?.revision ?? Infinity };
  const message = isAbandoned
    ? `that moment is not in the history of ${identityText(lineage)}, which forked from its predecessor at revision ${end.revision}, at ${formatTimestamp(end.wallMs)}`
    : `${directory} has no backup of ${identityText(lineage)} for that moment, only backups of another cluster`;
  throw new OperationError(
    'NOT_FOUND',
    message,
    `It has these:\n${describeHistories(await timeHistories(destination))}`,
  );
}

/** Finds the lineage that `--from-cluster` names: by its identity, or by a cluster id that only one history has. */
async function findNamed(destination: Destination, text: string): Promise<ClusterLineage> {
  const [found, ...others] = destination.histories.filter(({ lineage }) => {
    const { clusterId, numbers } = ownGeneration(lineage);
    return (
      text === clusterId ||
      numbers.some((clusterNumber) => text === identityText({ clusterId, clusterNumber }))
    );
  });
  if (found !== undefined && others.length === 0) return found.lineage;
  const [code, what] =
    found === undefined ? ['NOT_FOUND', 'no cluster'] : ['AMBIGUOUS_HISTORY', 'several clusters'];
  const advice = `${CHOOSE}\n${describeHistories(await timeHistories(destination))}`;
  throw new OperationError(code, `${destination.directory} has backups of ${what} named ${text}`, advice);
}

async function timeHistories({ histories, reading }: Destination): Promise<readonly TimedHistory[]> {
  const timed = await Promise.all(histories.map((each) => withTimes(each, reading)));
  return timed.sort((one, other) => one.beginMs - other.beginMs);
}

/** Returns the name prefixes of the segments that belong to no history, nor to an ancestor of one. */
function findOrphans(segments: readonly SegmentFile[], histories: readonly History[]): readonly string[] {
  const generations = histories.flatMap(({ lineage }) => generationsOf(lineage));
  const prefixes = [...new Set(segments.map(({ files }) => files))];
  return prefixes.filter((files) => !generations.some((each) => hasFileName(each, files)));
}

/** Whether the lineages of two histories share a generation. */
function areRelated(one: History, other: History): boolean {
  const generations = generationsOf(other.lineage);
  return generationsOf(one.lineage).some((own) => generations.some((each) => isSameGeneration(own, each)));
}

function isSameGeneration(one: Generation, other: Generation): boolean {
  return one.clusterId === other.clusterId && one.numbers.some((number) => other.numbers.includes(number));
}
