/** Opens the state that a command restores or checks, and tells the user about it. */

import { dirname } from 'node:path';
import { type Command, Option } from 'commander';
import type { Client } from '../../../../src/client/client.ts';
import type { Erasure } from '../../../../src/core/machine/store/history/mvcc-requests.ts';
import type { Identities } from '../../../../src/lib/age/age-stream.ts';
import { errorMessage } from '../../../../src/lib/base/errors.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { formatTimestamp } from '../../../../src/lib/text/timestamp.ts';
import type { BackupHeader } from '../../../../src/node/backup/backup-file.ts';
import { decodeStream } from '../../../../src/operations/backup/backup-encoding.ts';
import {
  type BackupReading,
  type CheckedBackup,
  openBackupFile,
} from '../../../../src/operations/backup/backup-input.ts';
import {
  findErasureInCluster,
  findNotedErasure,
  type KnownErasure,
} from '../../../../src/operations/backup/erasure-notes.ts';
import type { ClusterLineage } from '../../../../src/operations/backup/lineage/lineage.ts';
import type { Replayed } from '../../../../src/operations/backup/log/replay-to-point.ts';
import { openStorage } from '../../../../src/operations/backup/storage/open-storage.ts';
import { accessOf } from '../../../connection/access-flags.ts';
import { connectTo } from '../../../connection/connect-to.ts';
import type { DataFlags } from '../../../connection/data-command.ts';
import { context } from '../../../context.ts';
import { collect, parseWhole } from '../../../input/parsers.ts';
import { parseStart } from '../../../input/period.ts';
import { refuseIfUnused } from '../../../input/unused-input.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { badUsage, CommandFailure } from '../../../output/failure.ts';
import { note, printJson, printWarning } from '../../../output/output.ts';

/** Flags that select the moment of a point-in-time restore. */
export interface PointFlags extends DataFlags {
  /** In ms since the Unix epoch. */
  readonly time?: number;
  readonly revision?: number;
  readonly latest?: boolean;
  readonly fromCluster?: string | undefined;
  readonly machine?: readonly string[];
}

type JsonFlag = Pick<DataFlags, 'json'>;

export const FROM_CLUSTER_USAGE =
  '--from-cluster needs a backup directory, and for a restore --time, --revision or --latest';

/** How long a restore waits for the backup's cluster, which is often gone. */
const CLUSTER_TIMEOUT_MS = 2_000;

/** Adds `--time`, `--revision`, `--latest`, `--from-cluster` and `--machine`. */
export function addPointFlags(command: Command): Command {
  refuseIfUnused<PointFlags>(
    command,
    'without --time, --revision or --latest',
    ['--machine'],
    (flags) => !hasPoint(flags),
  );
  return command
    .addOption(
      new Option(
        '--time <time>',
        'replay the shipped log up to a time: 2026-01-31T12:00Z, or 10m for 10 minutes ago',
      )
        .argParser(parseStart)
        .conflicts(['revision', 'latest']),
    )
    .addOption(
      new Option('--revision <revision>', 'replay the shipped log up to and including a revision')
        .argParser(parseWhole)
        .conflicts('latest'),
    )
    .option('--latest', 'replay all of the shipped log')
    .option('--from-cluster <cluster>', 'the cluster to restore, if several have backups at the destination')
    .addOption(machineOption());
}

export function machineOption(): Option {
  return new Option('--machine <file>', 'module with custom state machines, as given to the nodes').argParser(
    collect,
  );
}

export function hasPoint({ time, revision, latest }: PointFlags): boolean {
  return time !== undefined || revision !== undefined || latest === true;
}

/** The state that a command restores: a backup file as it is, or the moment that the flags select. */
export class RestoreSource {
  readonly #source: string;
  readonly #flags: PointFlags;
  readonly #identities: Identities;
  readonly #lineage: ClusterLineage | undefined;
  #replayed: Promise<Replayed> | undefined;
  /** Why `checkErasure` could not ask the backup's cluster. */
  #unasked: string | undefined;

  /** @param lineage - that of the running cluster which the command works on */
  constructor(source: string, flags: PointFlags, identities: Identities, lineage?: ClusterLineage) {
    if (flags.fromCluster !== undefined && !hasPoint(flags)) throw badUsage(FROM_CLUSTER_USAGE);
    this.#lineage = lineage;
    this.#source = source;
    this.#flags = flags;
    this.#identities = identities;
  }

  /** Yields the state as a full backup. It may be called several times, and the log is replayed only once. */
  async *bytes(): AsyncGenerator<Uint8Array> {
    if (hasPoint(this.#flags)) yield* (await (this.#replayed ??= this.#replay())).replay.encode();
    else yield* await openBackupInput(this.#source, this.#flags, this.#identities);
  }

  /**
   * Fails, or with `restoreErased` warns, if the state predates an erasure that the shipped log, the note beside it or its cluster knows of. A restore as
   * a new cluster asks only at endpoints that the user has given.
   *
   * @param client - the cluster into which keys are restored, if any
   */
  async checkErasure(
    header: BackupHeader,
    { restoreErased = false }: { readonly restoreErased?: boolean },
    client?: Client,
  ): Promise<void> {
    const { base = this.#source, erasure: logged } = (await this.#replayed) ?? {};
    let erasure: KnownErasure | undefined =
      logged !== undefined && logged.revision > header.revision ? logged : undefined;
    erasure ??= await findNotedErasure(await openStorage(base), dirname(base), header, note);
    if (client !== undefined || this.#flags.target.source !== 'default')
      erasure ??= await askCluster(header, this.#flags, client).catch((error: unknown) => {
        // Only a restore as a new cluster must work while the cluster is gone.
        if (client !== undefined) throw error;
        this.#unasked = errorMessage(error);
        return undefined;
      });
    if (erasure === undefined) return;
    const message =
      `this state is from before the erasure of ${formatTimestamp(erasure.wallMs)} (revision ` +
      `${erasure.revision}), and may contain erased data`;
    if (restoreErased) return printWarning(`${message}. Delete and erase that data again after the restore.`);
    const advice = 'Add --restore-erased, and afterwards delete and erase that data again.';
    throw new CommandFailure('NOT_CONFIRMED', EXIT.badUsage, message, advice);
  }

  /** Says if `checkErasure` has not reached the cluster. Call it after the result, since that is no failure. */
  noteUnaskedCluster(): void {
    if (this.#unasked === undefined) return;
    note(
      `The former cluster could not be asked whether it erased data after this backup. If it did, erase that data again. (${this.#unasked})`,
    );
  }

  async #replay(): Promise<Replayed> {
    const source = this.#source;
    const flags = this.#flags;
    if (source === '-') throw badUsage('--time, --revision and --latest need a backup directory');
    const { replayToPoint } = await import('../../../../src/operations/backup/log/replay-to-point.ts');
    const target = { revision: flags.revision ?? Infinity, wallMs: flags.time ?? Infinity };
    const cluster = flags.fromCluster?.trim() ?? this.#lineage;
    const point = { target, isLatest: flags.latest === true, modules: flags.machine ?? [], cluster };
    const reading = await readingOf(source, flags, this.#identities);
    if (flags.fromCluster !== undefined && !(await reading.storage.isDirectory(source)))
      throw badUsage(FROM_CLUSTER_USAGE);
    const replayed = await replayToPoint(source, point, reading);
    const { revision, takenMs, position } = replayed.replay.header;
    const moment = `revision ${revision}, at ${formatTimestamp(takenMs)}`;
    if (point.isLatest && replayed.segments.every(({ lastIndex }) => lastIndex < position.index))
      printWarning(
        `there is no shipped log after ${replayed.base}, so this is only that full backup: ${moment}`,
      );
    else if (flags.json !== true) note(`replayed the log to ${moment}`);
    return replayed;
  }
}

/** Opens a backup: a file, or standard input for `-`. */
export async function openBackupInput(
  file: string,
  flags: JsonFlag,
  identities: Identities,
): Promise<AsyncIterable<Uint8Array>> {
  if (file !== '-') return openBackupFile(file, await readingOf(file, flags, identities));
  if (context().stdin.isTTY) throw badUsage('a backup is binary: name a file, or pipe one in');
  return decodeStream(context().stdin, identities, 'standard input');
}

export async function readingOf(
  source: string,
  { json }: JsonFlag,
  identities: Identities,
): Promise<BackupReading> {
  const storage = await openStorage(source);
  return { storage, identities, notify: note, onProgress: json === true ? () => undefined : note };
}

/** Returns the running cluster's latest erasure, if restoring the backup undoes it. */
async function askCluster(
  header: BackupHeader,
  flags: DataFlags,
  existingClient?: Client,
): Promise<Erasure | undefined> {
  const call = { timeoutMs: existingClient === undefined ? CLUSTER_TIMEOUT_MS : flags.timeout };
  const client = existingClient ?? (await connectTo(flags.target, { ...call, ...accessOf(flags) }));
  try {
    return await findErasureInCluster(header, client, call);
  } finally {
    if (existingClient === undefined) await client.close();
  }
}

/** Prints a summary of a valid backup: as JSON on stdout, or as text on stderr. */
export function printBackupSummary(
  what: string,
  { header, records, bytes, times }: CheckedBackup,
  json: boolean,
): void {
  const { clusterId, revision, takenMs } = header;
  const taken = new Date(takenMs).toISOString();
  const { leases, timedKeys } = times;
  if (json) return printJson({ clusterId, revision, taken, records, bytes, leases, timedKeys });
  note(`${what}: revision ${revision} of cluster ${clusterId}, taken at ${formatTimestamp(takenMs)}`);
  note(`${records} records with ${bytes} bytes`);
  if (leases + timedKeys > 0)
    note(
      `${plural(leases, 'lease')} and ${plural(timedKeys, 'key')} with a TTL: after a restore, they keep their remaining TTL`,
    );
}
