import { isObject } from '../../../../lib/base/is-object.ts';
import type { AnyMachine, Parsed } from '../../framework/machine.ts';
import { malformed, parse } from '../../framework/parse.ts';
import { SESSION_REQUESTS } from '../../store/sessions/sessions-requests.ts';
import { isBuiltIn } from '../built-in-requests.ts';
import { TXN } from '../txn/txn-requests.ts';
import { createTxn } from '../txn/txn.ts';
import { DRY_RUN_BYTES_MAX, type DryRunQuery } from './machines-requests.ts';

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
    commands: firstThatFit(query.commands).map(({ machine, body }) => {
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

/** The others are not even parsed, and get no outcome. */
function firstThatFit(commands: DryRunQuery['commands']): DryRunQuery['commands'] {
  let bytes = 0;
  const end = commands.findIndex(({ body }) => (bytes += bytesOf(body)) > DRY_RUN_BYTES_MAX);
  return end === -1 ? commands : commands.slice(0, end);
}

/** Unlike `sizeOf`, this accepts a body that is not validated. Each value counts as at least 8 bytes. */
function bytesOf(value: unknown): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return 8 + value.length;
  return isObject(value) ? Object.values(value).reduce<number>((sum, each) => sum + bytesOf(each), 8) : 8;
}
