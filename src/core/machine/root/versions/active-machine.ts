import type { RecordEntry, RecordRangeOptions, ReadRecords, Records } from '../../../records/records.ts';
import type { ReadSpaces } from '../../../records/spaces.ts';
import type { AnyMachine, At, MachineEvent, Tracker, VersionedAt } from '../../framework/machine.ts';
import { firstUnknown, NO_SHAPE } from '../../framework/request-shape.ts';
import { definitionAt, migrationTo } from './definitions.ts';
import { MACHINES } from './machines-requests.ts';
import {
  isAhead,
  isUnmigrated,
  readActive,
  type RunningMigration,
  withoutFailure,
  writeActive,
  writtenKey,
} from './version-records.ts';

/** Isolates a custom state machine. If it declares a version, its definitions are isolated once they become active. */
export function withVersions(
  code: AnyMachine,
  isolate: (machine: AnyMachine) => AnyMachine,
  tracker: Tracker,
): AnyMachine {
  const isolated = isolate(code);
  return code.version === undefined
    ? isolated
    : { ...isolated, versions: { code, isolate, tracker, cache: new Map() } };
}

/**
 * Returns a state machine as it behaves at the active version: the definition for that version, with `version` set to
 * the active one. While a migration runs, its functions see every record in the new shape.
 *
 * The result is valid until the next clock command.
 */
export function activeMachine(machine: AnyMachine, spaces: ReadSpaces): AnyMachine {
  if (machine.versions === undefined) return machine;
  const { code, isolate, tracker, cache } = machine.versions;
  // The casts are safe: only `apply` and `expire` can write, and they run against the tree.
  const state = spaces.space(MACHINES) as ReadRecords as Records;
  const { version, migration } = readActive(state, code.name);
  if (migration !== undefined) {
    const view = (records: ReadRecords): Records =>
      new MigratingRecords(
        definitionAt(code, version),
        migration,
        records as Records,
        tracker.records(state),
      );
    return isolate(machineAt(code, version, view));
  }
  let active = cache.get(version);
  if (active === undefined) {
    active = isolate(machineAt(code, version, (records) => records as Records));
    cache.set(version, active);
  }
  return active;
}

function machineAt(
  machine: AnyMachine,
  version: number,
  view: (records: ReadRecords) => Records,
): AnyMachine {
  const definition = definitionAt(machine, version);
  const active: { -readonly [Name in keyof AnyMachine]: AnyMachine[Name] } = {
    name: machine.name,
    parseCommand: (value) => machine.parseCommand(value),
    parseQuery: (value) => machine.parseQuery(value),
    apply: (records, command, at) => definition.apply(view(records), command, withVersion(at, version)),
    query: (records, query) => definition.query(view(records), query),
  };
  if (version > 0) active.version = version;
  if (definition.expire !== undefined)
    active.expire = (records, at) =>
      definition.expire?.(view(records), withVersion(at, version)) as readonly MachineEvent[];
  if (definition.nextDeadlineMs !== undefined)
    active.nextDeadlineMs = (records) => definition.nextDeadlineMs?.(view(records));
  if (definition.upgrade !== undefined)
    active.upgrade = (records, before, at) =>
      definition.upgrade?.(view(records), before, withVersion(at, version));
  return active;
}

function withVersion(at: At, version: number): At | VersionedAt {
  // At version 0, the code gets exactly what it gets on a node whose module has no version.
  if (version === 0) return at;
  const { index, term, timeMs, wallMs, revision, clusterVersion } = at;
  return { index, term, timeMs, wallMs, revision, clusterVersion, version };
}

/** Returns why the active definition cannot answer a query that the newest one has parsed; undefined if it can. */
export function whyQueryIsEarly(machine: AnyMachine, spaces: ReadSpaces, query: unknown): string | undefined {
  if (machine.previous === undefined) return undefined;
  const { version } = readActive(spaces.space(MACHINES), machine.name);
  const { queryShape = NO_SHAPE } = definitionAt(machine, version);
  const unknown = firstUnknown(query, machine.queryShape ?? NO_SHAPE, queryShape);
  return (
    unknown && `${machine.name} has the query ${unknown} only after version ${version}, which is still active`
  );
}

/** Converts one value, by the definition's migrations to these versions. */
export function migrated(
  definition: AnyMachine,
  versions: readonly number[],
  key: string,
  old: unknown,
): unknown {
  let value = old;
  for (const version of versions) {
    value = migrationTo(definition, version)?.(value as never, key);
    if (value === undefined) throw new Error(`the migration to version ${version} returned no value`);
  }
  return value;
}

/**
 * The records of a state machine during a migration. A record that the migration has not reached is converted on each
 * read. One that is written there is marked, so that it is not converted again.
 */
class MigratingRecords implements Records {
  readonly #definition: AnyMachine;
  readonly #migration: RunningMigration;
  readonly #records: Records;
  readonly #state: Records;

  /** @param state - the records of `kvorum-machines` */
  constructor(definition: AnyMachine, migration: RunningMigration, records: Records, state: Records) {
    this.#definition = definition;
    this.#migration = migration;
    this.#records = records;
    this.#state = state;
  }

  get<T>(key: string): T | undefined {
    const value = this.#records.get(key);
    return value === undefined ? undefined : (this.#current(key, value) as T);
  }

  *range<T>(from: string, to: string | undefined, options?: RecordRangeOptions): Iterable<RecordEntry<T>> {
    for (const [key, value] of this.#records.range(from, to, options))
      yield [key, this.#current(key, value) as T];
  }

  head<T extends readonly unknown[]>(key: string, itemsMax: T['length']): T | undefined {
    if (!this.#isUnmigrated(key)) return this.#records.head<T>(key, itemsMax);
    return this.get<T>(key)?.slice(0, itemsMax) as T | undefined;
  }

  put(key: string, value: unknown): void {
    this.#records.put(key, value);
    if (!this.#isUnmigrated(key)) return;
    this.#state.put(writtenKey(this.#definition.name, key), true);
    this.#clearFailure(key);
  }

  delete(key: string): boolean {
    const existed = this.#records.delete(key);
    if (isAhead(this.#migration, key)) this.#state.delete(writtenKey(this.#definition.name, key));
    this.#clearFailure(key);
    return existed;
  }

  #isUnmigrated(key: string): boolean {
    return isUnmigrated(this.#state, this.#definition.name, this.#migration, key);
  }

  #current(key: string, value: unknown): unknown {
    return this.#isUnmigrated(key) ? migrated(this.#definition, this.#migration.versions, key, value) : value;
  }

  #clearFailure(key: string): void {
    if (this.#migration.failure?.key !== key) return;
    const { name } = this.#definition;
    const { version } = readActive(this.#state, name);
    writeActive(this.#state, name, { version, migration: withoutFailure(this.#migration) });
  }
}
