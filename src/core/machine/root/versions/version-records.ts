/**
 * The records of `kvorum-machines`, for each custom state machine:
 * - `a/<machine>`: the active version, and the progress of its migration
 * - `k/<machine>`: the commands and fields that every member has known (see `request-shape.ts`)
 * - `w/<machine>/<key>`: marks a record that was written ahead of the migration, and so has the new shape already
 */

import type { ReadRecords, Records } from '../../../records/records.ts';

export interface ActiveVersion {
  readonly version: number;
  /** Absent if no migration is running. */
  readonly migration?: RunningMigration;
}

/** A migration converts the records from `next` to `last`, in key order. */
export interface RunningMigration {
  /** Versions whose migration functions each record passes through, in ascending order. */
  readonly versions: readonly number[];
  readonly next: string;
  /** The highest key when the migration began. */
  readonly last: string;
  /** Set while the migration cannot continue. Overwriting or deleting the record clears it, as does a new version. */
  readonly failure?: MigrationFailure;
}

export interface MigrationFailure {
  readonly key: string;
  readonly message: string;
}

const UNVERSIONED: ActiveVersion = { version: 0 };

export function readActive(state: ReadRecords, machine: string): ActiveVersion {
  return state.get<ActiveVersion>(`a/${machine}`) ?? UNVERSIONED;
}

export function writeActive(state: Records, machine: string, active: ActiveVersion): void {
  state.put(`a/${machine}`, active);
}

/** Returns undefined until the members have agreed on the machine for the first time. */
export function readKnown(state: ReadRecords, machine: string): readonly string[] | undefined {
  return state.get(`k/${machine}`);
}

/** Adds to the known commands and fields. None is ever removed, so the list covers every command in the log. */
export function addKnown(state: Records, machine: string, paths: readonly string[]): void {
  state.put(`k/${machine}`, [...new Set([...(readKnown(state, machine) ?? []), ...paths])]);
}

/** Returns the key of the mark for a record that was written ahead of the migration. */
export function writtenKey(machine: string, key: string): string {
  return `w/${machine}/${key}`;
}

export function isAhead({ next, last }: RunningMigration, key: string): boolean {
  return key >= next && key <= last;
}

/** Whether the record of this key, if there is one, still has the old shape. */
export function isUnmigrated(
  state: ReadRecords,
  machine: string,
  migration: RunningMigration,
  key: string,
): boolean {
  return isAhead(migration, key) && state.get(writtenKey(machine, key)) === undefined;
}

export function withoutFailure({ versions, next, last }: RunningMigration): RunningMigration {
  return { versions, next, last };
}
