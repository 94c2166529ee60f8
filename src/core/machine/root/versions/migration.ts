/**
 * Activates versions of custom state machines, and migrates their records. Both happen through clock commands, so every
 * node, and every replay of the log, does so at the same entries. The progress is a record, so a migration continues
 * after a failover, a restart or a restore.
 */

import { present } from '../../../../lib/base/assert.ts';
import type { RecordTree } from '../../../records/record-tree.ts';
import type { ReadRecords, Records } from '../../../records/records.ts';
import { sizeOf } from '../../../records/size-of.ts';
import type { Activation, MigrateRecords } from '../../framework/internal-command.ts';
import type { AnyMachine, At } from '../../framework/machine.ts';
import type { RootState } from '../../framework/root-records.ts';
import type { AppliedEntry } from '../applied-entry.ts';
import { executeQuery } from '../execute-query.ts';
import { clearExpireBackoff } from '../isolation/expire-backoff.ts';
import { runCommand } from '../run-machine.ts';
import { migrated } from './active-machine.ts';
import { definitionAt } from './definitions.ts';
import { MACHINES } from './machines-requests.ts';
import {
  addKnown,
  type MigrationFailure,
  readActive,
  withoutFailure,
  writeActive,
  writtenKey,
} from './version-records.ts';

/** A step ends once it has read this many bytes of values. */
const STEP_BYTES_MAX = 1024 * 1024;

/** Applies an activation. It runs none of the machine's code, so a node with an older module can apply it too. */
export function activate(tree: RecordTree, { name, version, migrations, known }: Activation): void {
  const state = tree.space(MACHINES);
  const active = readActive(state, name);
  // Only one migration runs at a time.
  if (active.migration !== undefined && migrations.length > 0) return;
  addKnown(state, name, known);
  if (version <= active.version) return;
  const records = tree.space(name);
  const [last] = migrations.length === 0 ? [] : records.keys('', undefined, { reverse: true, limit: 1 });
  const begun = last === undefined ? undefined : { versions: migrations, next: '', last };
  const migration = active.migration === undefined ? begun : withoutFailure(active.migration);
  writeActive(state, name, migration === undefined ? { version } : { version, migration });
  // The cached deadline and the backoff came from the code of the earlier version.
  clearExpireBackoff(tree, name);
  records.derived = undefined;
}

/** Migrates the next records. The step runs like a command, so a migration is held to the same rules as `apply`. */
export function migrateRecords(entry: AppliedEntry, root: RootState, command: MigrateRecords, at: At): void {
  const { migrate: name, records: limit } = command;
  const { tree, rules } = entry;
  const machine = present(rules.machines.get(name), 'a migration is of a machine that runs here');
  const state = tree.space(MACHINES);
  const { version, migration } = readActive(state, name);
  if (migration === undefined || migration.failure !== undefined) return;
  const definition = definitionAt(machine, version);
  const { keys, next } = batchOf(tree, name, migration.next, `${migration.last}\0`, limit);
  let reached = migration.next;
  const markers = versionsOf(machine).tracker.records(state);
  const step = (records: Records): void => {
    for (reached of keys) {
      if (markers.delete(writtenKey(name, reached))) continue;
      records.put(reached, migrated(definition, migration.versions, reached, records.get(reached)));
    }
  };
  const { outcome } = runCommand(asMachine(machine, version, step), tree, root, MIGRATION, at, rules.history);
  if (outcome.kind === 'refused') {
    const failure = { key: reached, message: outcome.message };
    writeActive(state, name, { version, migration: { ...migration, failure } });
  } else
    writeActive(
      state,
      name,
      next === undefined ? { version } : { version, migration: { ...migration, next } },
    );
}

/** Stops a migration instead of applying a step, because an operator has skipped the step. */
export function stopMigration(tree: RecordTree, { migrate: name }: MigrateRecords): void {
  const state = tree.space(MACHINES);
  const { version, migration } = readActive(state, name);
  if (migration === undefined) return;
  const [key = migration.next] = tree.space(name).keys(migration.next, undefined, { limit: 1 });
  const failure = { key, message: 'it or a later record exceeded the time limit' };
  writeActive(state, name, { version, migration: { ...migration, failure } });
}

/** Progress of a dry run: where it continues, or why it failed. Both are undefined once it has passed. */
export interface DryRun {
  readonly next: string | undefined;
  readonly failure: MigrationFailure | undefined;
  /** Set if the failure is an overrun of the time limit. */
  readonly isOverrun?: true;
}

/** Converts the next records without storing the results. The step runs like a query. */
export function dryRunRecords(
  machine: AnyMachine,
  tree: RecordTree,
  { version, migrations }: Activation,
  from: string,
  limit: number,
): DryRun {
  const definition = definitionAt(machine, version);
  const { keys, next } = batchOf(tree, machine.name, from, undefined, limit);
  let reached = from;
  const step = (records: ReadRecords): void => {
    for (reached of keys) {
      const old = present(records.get(reached), 'a listed key has a record');
      sizeOf(migrated(definition, migrations, reached, old));
    }
  };
  let run: DryRun = { next, failure: undefined };
  const overrun = versionsOf(machine).tracker.inTime(() => {
    const outcome = executeQuery(asMachine(machine, version, step), tree, MIGRATION);
    if (outcome.kind === 'refused')
      run = { next: undefined, failure: { key: reached, message: outcome.message } };
  });
  if (overrun === undefined) return run;
  return { next: undefined, failure: { key: reached, message: overrun }, isOverrun: true };
}

/** Returns the keys of one step, and the first key of the next step, if there is one. */
function batchOf(
  tree: RecordTree,
  name: string,
  from: string,
  to: string | undefined,
  limit: number,
): { readonly keys: readonly string[]; readonly next: string | undefined } {
  const records = tree.space(name);
  const keys: string[] = [];
  let bytes = 0;
  for (const key of records.keys(from, to, { limit: limit + 1 })) {
    if (keys.length === limit || bytes >= STEP_BYTES_MAX) return { keys, next: key };
    keys.push(key);
    bytes += records.bytesOf(key);
  }
  return { keys, next: undefined };
}

/** The request under which logs and alarms name a step. */
const MIGRATION = { kind: 'migration' };

/** Returns an isolated state machine whose only command and query is `step`. */
function asMachine(machine: AnyMachine, version: number, step: (records: Records) => void): AnyMachine {
  const run = (records: ReadRecords): null => {
    // The cast is safe: the step of a dry run only reads.
    step(records as Records);
    return null;
  };
  return versionsOf(machine).isolate({
    name: machine.name,
    version,
    parseCommand: (value) => ({ kind: 'parsed', value }),
    parseQuery: (value) => ({ kind: 'parsed', value }),
    apply: (records) => ({ result: run(records), events: [] }),
    query: run,
  });
}

function versionsOf({ versions }: AnyMachine): NonNullable<AnyMachine['versions']> {
  return present(versions, 'a machine with a migration has a version');
}
