import { isUtf8 } from 'node:buffer';
import type { Client } from '../../../src/client/client.ts';
import type { KeyValue } from '../../../src/client/kv/key-value.ts';
import { readKeySnapshot } from '../../../src/client/mvcc/replace-keys.ts';
import type { CallOptions } from '../../../src/client/options.ts';
import { EXIT } from '../../output/exit-status.ts';
import { CommandFailure, notFound } from '../../output/failure.ts';
import { isDirectoryMarker } from '../../shared/is-directory-marker.ts';

/** Variables that choose which code runs, or which cluster it reaches. Windows ignores the case of a name. */
const RESERVED = /^(?:PATH|NODE_OPTIONS|(?:KVORUM|LD|DYLD)_.*)$/i;

/**
 * Reads the keys with some prefixes, all at one revision, as environment variables for `--env-prefix`. The rest of each key
 * is the name, and a later prefix wins. The value loses the byte order mark and the final line break that an editor adds.
 *
 * @param ownNames - further names that the caller sets itself
 * @throws CommandFailure if a prefix has no key, or a key cannot be a variable
 */
export async function readPrefixVariables(
  client: Client,
  prefixes: readonly string[],
  call: CallOptions,
  ownNames: readonly string[] = [],
): Promise<Readonly<Record<string, string>>> {
  const winners = new Map<string, KeyValue>();
  let at = {};
  for (const prefix of prefixes) {
    const { entries, revision } = await readKeySnapshot(client.kv, { prefix }, { ...call, ...at });
    at = { revision };
    // A mistyped layer must not start the process with the values of the others.
    if (entries.size === 0) throw notFound(`there are no keys with the prefix ${JSON.stringify(prefix)}`);
    const inner = prefixes.filter((other) => other !== prefix && other.startsWith(prefix));
    for (const entry of entries.values())
      if (!isDirectoryMarker(entry) && !inner.some((other) => entry.key.startsWith(other)))
        winners.set(entry.key.slice(prefix.length), entry);
  }
  const variables = Array.from(
    winners,
    async ([name, entry]) => [name, valueOf(name, await client.secrets.open(entry, call), ownNames)] as const,
  );
  return Object.fromEntries(await Promise.all(variables));
}

function valueOf(name: string, entry: KeyValue, ownNames: readonly string[]): string {
  const problem = findProblem(name, entry, ownNames);
  if (problem === undefined) return entry.text().replaceAll(/^\ufeff|\r?\n$/g, '');
  const message = `the key ${JSON.stringify(entry.key)} cannot be an environment variable: ${problem}`;
  throw new CommandFailure(
    'BAD_USAGE',
    EXIT.badUsage,
    message,
    name.startsWith('/')
      ? 'End the prefix with a slash.'
      : 'Change or delete the key, or choose another prefix.',
  );
}

function findProblem(name: string, { value }: KeyValue, ownNames: readonly string[]): string | undefined {
  if (!/^[A-Za-z_][\w.-]*$/.test(name)) return `${JSON.stringify(name)} is no valid name`;
  if (RESERVED.test(name) || ownNames.includes(name)) return `${name} is reserved`;
  return isUtf8(value) && !value.includes(0) ? undefined : 'its value is not text';
}
