/** A custom state machine and its `previous` definitions form a chain, from the newest version to the oldest. */

import { StoreError } from '../../../../lib/base/errors.ts';
import type { AnyMachine, Migration } from '../../framework/machine.ts';

/** Highest version. It has 14 digits, so a timestamp can serve as a version. */
const VERSION_MAX = 99_999_999_999_999;

export function chainOf(machine: AnyMachine): readonly AnyMachine[] {
  return machine.previous ? [machine, ...chainOf(machine.previous)] : [machine];
}

/** Returns the definition that runs while this version is active: the oldest one that is not older than the version. */
export function definitionAt(machine: AnyMachine, version: number): AnyMachine {
  const { previous } = machine;
  return previous === undefined || (previous.version ?? 0) < version
    ? machine
    : definitionAt(previous, version);
}

/** Returns a definition's migration to this version. A newer definition's function replaces that of an older one. */
export function migrationTo(definition: AnyMachine, version: number): Migration | undefined {
  return chainOf(definition).find(({ migrations }) => migrations?.[version] !== undefined)?.migrations?.[
    version
  ];
}

/** Returns the versions above `from` and up to `to` that have a migration, in ascending order. */
export function migrationsBetween(machine: AnyMachine, from: number, to: number): readonly number[] {
  const versions = new Set(chainOf(definitionAt(machine, to)).flatMap(migratedVersions));
  return [...versions]
    .filter((version) => version > from && version <= to)
    .sort((left, right) => left - right);
}

/**
 * Whether a module can run while this version is active. A definition with a migration to a later version cannot: it
 * expects records of a shape that they do not have yet.
 */
export function hasCodeFor(machine: AnyMachine, version: number): boolean {
  if (version > (machine.version ?? 0)) return false;
  return migratedVersions(definitionAt(machine, version)).every((each) => each <= version);
}

function migratedVersions({ migrations = {} }: AnyMachine): readonly number[] {
  return Object.keys(migrations).map(Number);
}

/** @throws StoreError CONFIG_INVALID if `version`, `previous` or `migrations` is invalid */
export function checkDefinitions({ name, version, previous, migrations = {} }: AnyMachine): void {
  const invalid = (what: string, rule: string): StoreError =>
    new StoreError('CONFIG_INVALID', `${what} of the machine ${name} ${rule}`);
  if (version !== undefined && !isVersion(version))
    throw invalid('the version', `must be an integer from 1 to ${VERSION_MAX}`);
  if (previous !== undefined) {
    if (typeof previous?.apply !== 'function' || previous.name !== name)
      throw invalid('`previous`', 'must be a machine of the same name, as `defineMachine` returns it');
    if ((previous.version ?? 0) >= (version ?? 0))
      throw invalid('the version', 'must be above that of `previous`');
    checkDefinitions(previous);
  }
  const oldest = previous === undefined ? Infinity : (chainOf(previous).at(-1)?.version ?? 0);
  for (const [key, migration] of Object.entries(migrations)) {
    const to = Number(key);
    if (!isVersion(to) || to > (version ?? 0) || typeof migration !== 'function')
      throw invalid(`the migration ${key}`, "must be a function, under a version up to the machine's");
    if (to <= oldest)
      throw invalid(`the migration ${key}`, 'needs `previous`: the definition that handles the old records');
  }
}

function isVersion(version: number): boolean {
  return Number.isInteger(version) && version >= 1 && version <= VERSION_MAX;
}
