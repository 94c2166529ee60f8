import type { Client } from '../../client/client.ts';
import { expectKind } from '../../client/machine-client.ts';
import type { CallOptions, ReadOptions } from '../../client/options.ts';
import {
  BACKUP_REQUESTS,
  type BackupHistory,
  type BackupList,
  type BackupPlan,
  type BackupReport,
  type BackupRun,
  type BackupSchedule,
  type ClusterIdentity,
  type LogCommand,
  type LogDestination,
  type LogRange,
  LOST_FILES_MAX,
  type LostFiles,
  type PlanRetention,
} from '../../core/machine/features/backup/backup-requests.ts';
import { present } from '../../lib/base/assert.ts';
import { StoreError } from '../../lib/base/errors.ts';

type FieldsOf<Kind> = Omit<Extract<LogCommand, { readonly kind: Kind }>, 'kind'>;

/** Reads and updates the backup plans and run reports that the cluster stores. */
export class BackupsClient {
  readonly #machine;

  constructor(client: Client) {
    this.#machine = client.machine(BACKUP_REQUESTS);
  }

  async list(options: ReadOptions = {}): Promise<BackupList> {
    return expectKind((await this.#machine.query({ kind: 'list' }, options)).result, 'list');
  }

  /** Reads the lost files of all plans, and the backup names that one plan has used. */
  async history(of: { readonly plan?: string }, options: ReadOptions = {}): Promise<BackupHistory> {
    return expectKind((await this.#machine.query({ kind: 'history', ...of }, options)).result, 'history');
  }

  /**
   * Reserves the name of a backup before it is stored. Otherwise a crash before the report would leave a file that the
   * cluster does not know, which looks like a rollback.
   */
  async announce(plan: string, slotMs: number, options: CallOptions = {}): Promise<void> {
    await this.#machine.command({ kind: 'announce', plan, slotMs }, options);
  }

  /**
   * Records files that hold changes which the cluster has lost in a rollback.
   *
   * @throws StoreError TOO_BUSY beyond `LOST_FILES_MAX`
   */
  async recordLost(lost: LostFiles, options: CallOptions = {}): Promise<void> {
    const { result } = await this.#machine.command({ kind: 'record-lost', ...lost }, options);
    if (result.kind !== 'refused') return;
    throw new StoreError('TOO_BUSY', `the cluster cannot record more than ${LOST_FILES_MAX} lost backups`, {
      advice: 'Copy those that you need, and run `npx kvorum backup prune --delete-lost`.',
      outcome: 'not-applied',
    });
  }

  /** Records that the lost history at a destination was deleted. */
  async forgetLost(destination: LogDestination, options: CallOptions = {}): Promise<void> {
    await this.#machine.command({ kind: 'forget-lost', ...destination }, options);
  }

  /** Stores a backup schedule. Resolves to the stored plan, which includes the time at which the schedule took effect. */
  async plan(schedule: BackupSchedule, options: CallOptions = {}): Promise<BackupPlan> {
    const { result } = await this.#machine.command({ kind: 'plan', ...schedule }, options);
    if (result.kind === 'refused') throw tooManyPlans();
    return expectKind(result, 'planned').plan;
  }

  /** Stores the retention policy of a plan. */
  async retain(retention: PlanRetention, options: CallOptions = {}): Promise<void> {
    const { result } = await this.#machine.command({ kind: 'retain', ...retention }, options);
    if (result.kind === 'refused') throw tooManyPlans();
  }

  /** Deletes a plan. Resolves to false if no plan has this name. */
  async unplan(plan: string, options: CallOptions = {}): Promise<boolean> {
    const { result } = await this.#machine.command({ kind: 'unplan', plan }, options);
    return expectKind(result, 'unplanned').existed;
  }

  /** Records a former identity of the cluster. */
  async adopt({ clusterId, clusterNumber = 0 }: ClusterIdentity, options: CallOptions = {}): Promise<void> {
    await this.#machine.command({ kind: 'adopt', clusterId, clusterNumber }, options);
  }

  /** Records the outcome of a backup run. */
  async report(report: BackupReport, options: CallOptions = {}): Promise<void> {
    await this.#machine.command({ kind: 'report', ...report }, options);
  }

  /** Records that the files of these runs are gone. */
  async markDeleted(ids: readonly number[], options: CallOptions = {}): Promise<void> {
    await this.#machine.command({ kind: 'mark-deleted', ids }, options);
  }

  /** Begins a new range of shipped log entries, and closes the plan's previous one. */
  async beginLog(range: FieldsOf<'begin-log'>, options: CallOptions = {}): Promise<LogRange> {
    const { result } = await this.#machine.command({ kind: 'begin-log', ...range }, options);
    if (result.kind === 'refused') throw tooManyPlans();
    return present(expectKind(result, 'logged').range, 'a new range is returned');
  }

  /** Reports a stored segment, or a range's first full backup. Resolves to false if the range is closed. */
  async extendLog(report: FieldsOf<'extend-log'>, options: CallOptions = {}): Promise<boolean> {
    const { result } = await this.#machine.command({ kind: 'extend-log', ...report }, options);
    return expectKind(result, 'logged').range !== undefined;
  }

  /**
   * Appends a log entry that changes nothing, and returns its index. The last index that a node reports may be stale,
   * but this index is after every entry that was committed before the call.
   */
  async appendBarrier(options: CallOptions = {}): Promise<number> {
    return (await this.#machine.command({ kind: 'extend-log', id: 0, lastIndex: 0 }, options)).index;
  }

  /** Corrects what a range can restore, after its files were inspected. */
  async correctLog(correction: FieldsOf<'correct-log'>, options: CallOptions = {}): Promise<void> {
    await this.#machine.command({ kind: 'correct-log', ...correction }, options);
  }

  /** Records the result of comparing a range with the files at its destination. */
  async checkLog(check: FieldsOf<'check-log'>, options: CallOptions = {}): Promise<void> {
    await this.#machine.command({ kind: 'check-log', ...check }, options);
  }

  /** Switches a plan's continuous backup off, if it is on. Resolves to whether it was. */
  async endLog(plan: string, options: CallOptions = {}): Promise<boolean> {
    const { logRanges = [] } = await this.list(options);
    const isOn = logRanges.some((range) => range.isOpen && range.plan === plan);
    if (isOn) await this.#machine.command({ kind: 'end-log', plan }, options);
    return isOn;
  }

  /** Records that the segments up to an index are deleted. */
  async pruneLog(pruned: FieldsOf<'prune-log'>, options: CallOptions = {}): Promise<void> {
    await this.#machine.command({ kind: 'prune-log', ...pruned }, options);
  }
}

/** Returns the successful runs of a plan, newest first. */
export function goodRunsOf({ runs, good }: BackupList, plan: string): readonly BackupRun[] {
  return [...runs, ...good].filter((run) => run.plan === plan && run.fault === undefined);
}

function tooManyPlans(): StoreError {
  const advice =
    'List the plans with `npx kvorum backup list`, and remove one with `npx kvorum backup unplan`.';
  return new StoreError('TOO_BUSY', 'the cluster has too many backup plans', {
    advice,
    outcome: 'not-applied',
  });
}
