import type { AnyMachine } from '../core/machine/framework/machine.ts';
import { chainOf } from '../core/machine/root/versions/definitions.ts';
import { StoreError } from '../lib/base/errors.ts';
import { isObject } from '../lib/base/is-object.ts';
import { importModule } from '../lib/files/import-module.ts';
import { interceptSources } from '../lib/process/watch-sources.ts';

/**
 * Loads all state machines that these modules export, under any export name. Every node of a cluster must load the same
 * state machines.
 *
 * @throws StoreError CONFIG_INVALID for a file that does not load or exports no state machine
 */
export async function loadMachines(files: readonly string[]): Promise<readonly AnyMachine[]> {
  // This comes first, because a module may copy `Date.now` or `randomUUID` to a variable while it loads.
  if (files.length > 0) interceptSources();
  return (await Promise.all(files.map(loadFile))).flat();
}

async function loadFile(file: string): Promise<readonly AnyMachine[]> {
  const machines = Object.values(await importModule(file)).filter(isMachine);
  // A module may also export the earlier definitions of its machines.
  const earlier = machines.flatMap((machine) => chainOf(machine).slice(1));
  if (machines.length > 0) return machines.filter((machine) => !earlier.includes(machine));
  throw new StoreError('CONFIG_INVALID', `${file} exports no state machine; see defineMachine`);
}

function isMachine(value: unknown): value is AnyMachine {
  if (!isObject(value)) return false;
  const { name, parseCommand, parseQuery, apply, query } = value as Partial<AnyMachine>;
  const methods = [parseCommand, parseQuery, apply, query];
  return typeof name === 'string' && methods.every((method) => typeof method === 'function');
}
