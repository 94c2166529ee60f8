import { isUtf8 } from 'node:buffer';
import type { Client } from '../../../src/client/client.ts';
import type { KeyValue } from '../../../src/client/kv/key-value.ts';
import type { CallOptions } from '../../../src/client/options.ts';
import { EXIT } from '../../output/exit-status.ts';
import { CommandFailure, notFound } from '../../output/failure.ts';

/** Variables that choose which code runs, or which cluster it reaches. Windows ignores the case of a name. */
const RESERVED = /^(?:PATH|NODE_OPTIONS|(?:KVORUM|LD|DYLD)_.*)$/i;

/**
 * Reads the keys with a prefix, at one revision, as environment variables for `--env-prefix`. The rest of each key is the
 * name. The value loses its final line break, which an editor adds to an imported file.
 *
 * @param ownNames - further names that the caller sets itself
 * @throws CommandFailure if there is no key, or a key cannot be a variable
 */
export async function readPrefixVariables(
  client: Client,
  prefix: string,
  call: CallOptions,
  ownNames: readonly string[] = [],
): Promise<Readonly<Record<string, string>>> {
  const variables = new Map<string, string>();
  for await (const entry of client.kv.scan({ prefix }, { ...call, snapshot: true })) {
    const name = entry.key.slice(prefix.length);
    const problem = findProblem(name, entry, ownNames);
    if (problem !== undefined) {
      const message = `the key ${JSON.stringify(entry.key)} cannot be an environment variable: ${problem}`;
      throw new CommandFailure(
        'BAD_USAGE',
        EXIT.badUsage,
        message,
        'Change or delete the key, or choose another prefix.',
      );
    }
    variables.set(name, entry.text().replace(/\r?\n$/, ''));
  }
  if (variables.size === 0) throw notFound(`there are no keys with the prefix ${JSON.stringify(prefix)}`);
  return Object.fromEntries(variables);
}

function findProblem(name: string, { value }: KeyValue, ownNames: readonly string[]): string | undefined {
  if (!/^[A-Za-z_]\w*$/.test(name)) return `${JSON.stringify(name)} is no valid name`;
  if (RESERVED.test(name) || ownNames.includes(name)) return `${name} is reserved`;
  return isUtf8(value) && !value.includes(0) ? undefined : 'its value is not text';
}
