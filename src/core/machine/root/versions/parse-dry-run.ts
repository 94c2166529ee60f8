import type { AnyMachine, Parsed } from '../../framework/machine.ts';
import { malformed, parse } from '../../framework/parse.ts';
import { SESSION_REQUESTS } from '../../store/sessions/sessions-requests.ts';
import { isBuiltIn } from '../built-in-requests.ts';
import { TXN } from '../txn/txn-requests.ts';
import { createTxn } from '../txn/txn.ts';
import type { DryRunQuery } from './machines-requests.ts';

export interface MachineLookup {
  get(name: string): AnyMachine | undefined;
}

/** Lets each command's state machine parse it. Custom ones are refused unparsed, because their code needs a time limit. */
export function parseDryRun(query: DryRunQuery, machines: MachineLookup): Parsed<DryRunQuery> {
  const builtIn = (name: string): AnyMachine | undefined =>
    isBuiltIn(name) && name !== SESSION_REQUESTS.name ? machines.get(name) : undefined;
  const txn = createTxn({ get: builtIn });
  return parse(() => ({
    ...query,
    commands: query.commands.map(({ machine, body }) => {
      const parser = machine === TXN ? txn : builtIn(machine);
      const parsed =
        parser?.parseCommand(body) ?? malformed(`commands of ${JSON.stringify(machine)} have no dry run`);
      return {
        machine,
        body: parsed.kind === 'parsed' ? parsed.value : malformed(parsed.message, parsed.code),
      };
    }),
  }));
}
