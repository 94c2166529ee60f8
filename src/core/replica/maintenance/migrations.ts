import type { Term } from '../../../lib/base/flavor.ts';
import type { Activation, MigrateRecords } from '../../machine/framework/internal-command.ts';
import { type FailedMigration, MACHINES } from '../../machine/root/versions/machines-requests.ts';
import { type DryRun, dryRunRecords } from '../../machine/root/versions/migration.ts';
import { type MigrationFailure, readActive } from '../../machine/root/versions/version-records.ts';
import type { Raft } from '../../raft/raft.ts';
import type { RecordTree } from '../../records/record-tree.ts';
import type { ReplicaConfig } from '../shared/config.ts';
import type { LocalModule, LocalModules } from './local-modules.ts';

interface LeaderDryRun extends DryRun {
  readonly term: Term;
  readonly version: number;
  /** Ticks since the failure. */
  ticks: number;
}

/** A failed dry run tries the record again after this many ticks, since a command may have corrected or deleted it. */
const RETRY_TICKS = 250;

/**
 * The leader's part in migrations. Before a version is activated, the leader tries its migration on all records (a dry
 * run), so that a faulty one never enters the log. Afterwards, it proposes one step at a time.
 */
export class Migrations {
  readonly #raft: Raft;
  readonly #modules: LocalModules;
  /** Records per step. Each is read once and written once, so a step takes about as long as a turn's queries may. */
  readonly #stepRecords: number;
  /** The latest dry run for each state machine. */
  readonly #dryRuns = new Map<string, LeaderDryRun>();

  constructor({ queryWorkPerTurn }: ReplicaConfig, raft: Raft, modules: LocalModules) {
    this.#raft = raft;
    this.#modules = modules;
    this.#stepRecords = Math.ceil(queryWorkPerTurn / 2);
  }

  /** Continues the dry run for an activation by one step. Returns whether it has passed. */
  dryRun({ machine }: LocalModule, activation: Activation, tree: RecordTree): boolean {
    const { name, version, migrations } = activation;
    if (migrations.length === 0) return true;
    const { term } = this.#raft;
    const before = this.#dryRuns.get(name);
    const isSame = before?.term === term && before.version === version;
    if (isSame && before.next === undefined && before.failure === undefined) return true;
    // Repeating an overrun would block the leader again and again.
    if (isSame && before.isOverrun === true) return false;
    if (isSame && before.failure !== undefined && ++before.ticks < RETRY_TICKS) return false;
    const from = isSame ? (before.next ?? before.failure?.key ?? '') : '';
    const run = dryRunRecords(machine, tree, activation, from, this.#stepRecords);
    this.#dryRuns.set(name, { ...run, term, version, ticks: 0 });
    return run.next === undefined && run.failure === undefined;
  }

  /** Forgets the dry run of a state machine, because no activation is waiting for it. */
  cancelDryRun(name: string): void {
    this.#dryRuns.delete(name);
  }

  /** Returns the step that this leader should propose now. */
  due(tree: RecordTree): MigrateRecords | undefined {
    for (const { machine, active } of this.#modules.all) {
      if (active.migration !== undefined && failureOf(tree, machine.name) === undefined)
        return { migrate: machine.name, records: this.#stepRecords };
    }
    return undefined;
  }

  /** Returns the failed migrations. Only the leader reports them. */
  failures(tree: RecordTree): readonly FailedMigration[] {
    if (this.#raft.role !== 'leader') return [];
    return this.#modules.all.flatMap(({ machine: { name }, active }): readonly FailedMigration[] => {
      const failure = failureOf(tree, name);
      if (failure !== undefined)
        return [{ ...failure, machine: name, version: active.version, isActive: true }];
      const run = this.#dryRuns.get(name);
      if (run?.failure === undefined || run.term !== this.#raft.term) return [];
      return [{ ...run.failure, machine: name, version: run.version, isActive: false }];
    });
  }
}

/** Reads the failure from the records, since an ordinary command can clear it. */
function failureOf(tree: RecordTree, name: string): MigrationFailure | undefined {
  return readActive(tree.space(MACHINES), name).migration?.failure;
}
