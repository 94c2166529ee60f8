import { StoreError } from '../../lib/base/errors.ts';
import { isBuiltIn } from './built-in-requests.ts';
import type { AnyMachine } from './machine.ts';
import { checkDefinitions } from './versions/definitions.ts';

const NAME = /^[a-z][a-z0-9-]{0,31}$/;
const RESERVED_NAMES: readonly string[] = ['clock', 'root', 'history'];

/**
 * Sorts the state machines by name, so that all nodes process their deadlines in the same order.
 *
 * @throws StoreError CONFIG_INVALID if a name is malformed, reserved or used twice, or the versions are invalid
 */
export function machinesByName(machines: readonly AnyMachine[]): ReadonlyMap<string, AnyMachine> {
  const named = new Map<string, AnyMachine>();
  for (const machine of [...machines].sort((left, right) => (left.name < right.name ? -1 : 1))) {
    const { name } = machine;
    if (!NAME.test(name)) {
      throw new StoreError(
        'CONFIG_INVALID',
        `${JSON.stringify(name)} is no machine name: it must match ${NAME.source}`,
      );
    }
    if (RESERVED_NAMES.includes(name))
      throw new StoreError('CONFIG_INVALID', `the machine name ${name} is reserved`);
    if (named.has(name)) {
      const advice = isBuiltIn(name) ? 'A built-in state machine has this name. Rename yours.' : undefined;
      throw new StoreError('CONFIG_INVALID', `there are two machines named ${name}`, { advice });
    }
    checkDefinitions(machine);
    named.set(name, machine);
  }
  return named;
}
