import type { Command } from 'commander';
import type { Collection } from '../../../../src/client/collection/collection.ts';
import type { UntypedCollection } from '../../../../src/client/collection/collections-client.ts';
import type { CliContext } from '../../../connection/data-command.ts';
import { printWarning } from '../../../output/output.ts';

export interface ForceFlag {
  readonly force?: boolean;
}

const ADVICE =
  "Correct the document, name the module that exports the application's definition with --schema, or add --force.";

export function addForceFlag(command: Command): Command {
  return command.option(
    '--force',
    "write values as they are: against the collection's published shape, and without its transformations and derived fields",
  );
}

/** Opens a collection whose refusals name flags. A forced write warns instead. `selectDocuments` checks the ranges. */
export function openForCommand(
  { client, call }: CliContext,
  name: string,
  { force }: ForceFlag = {},
): Promise<Collection<UntypedCollection>> {
  const warned = new Set<string>();
  const warn = (message: string): void => {
    if (!warned.has(message)) printWarning(message);
    warned.add(message);
  };
  return client.collections.openForTool(name, { ...call, force, missing: 'omit' }, { advice: ADVICE, warn });
}
