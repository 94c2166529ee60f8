import { isUtf8 } from 'node:buffer';
import type { Command } from 'commander';
import { isDirectoryMarker } from '../../../src/apps/directories/is-directory-marker.ts';
import type { Client } from '../../../src/client/client.ts';
import type { KeyValue } from '../../../src/client/kv/key-value.ts';
import { readKeySnapshot } from '../../../src/client/mvcc/replace-keys.ts';
import type { CallOptions } from '../../../src/client/options.ts';
import { shellQuote } from '../../../src/lib/text/shell-quote.ts';
import { collect } from '../../input/parsers.ts';
import { EXIT } from '../../output/exit-status.ts';
import { badUsage, CommandFailure, notFound } from '../../output/failure.ts';

/** Variables that choose which code runs, or which cluster it reaches. Windows ignores the case of a name. */
const RESERVED = /^(?:PATH|NODE_OPTIONS|(?:KVORUM|LD|DYLD)_.*)$/i;

/** The flags that name the layers of variables. */
export interface PrefixFlags {
  readonly envPrefix?: readonly string[];
  readonly optionalPrefix?: readonly string[];
}

/** Adds `--optional-prefix`, and refuses one that is no `--env-prefix`. */
export function addOptionalPrefixFlag(command: Command): void {
  command.option('--optional-prefix <prefix>', 'an --env-prefix that may have no keys; repeatable', collect);
  command.hook('preAction', () => {
    const { envPrefix = [], optionalPrefix = [] } = command.opts<PrefixFlags>();
    const unknown = optionalPrefix.find((prefix) => !envPrefix.includes(prefix));
    if (unknown !== undefined)
      throw badUsage(`--optional-prefix ${shellQuote(unknown)} needs the same --env-prefix`);
  });
}

/**
 * Reads the keys with some prefixes, all at one revision, as environment variables for `--env-prefix`. The rest of each key
 * is the name, and a later prefix wins. The value loses the byte order mark and the final line break that an editor adds.
 *
 * @param ownNames - further names that the caller sets itself
 * @throws CommandFailure if a prefix that is not optional has no key, or a key cannot be a variable
 */
export async function readPrefixVariables(
  client: Client,
  { envPrefix: prefixes = [], optionalPrefix = [] }: PrefixFlags,
  call: CallOptions,
  ownNames: readonly string[] = [],
): Promise<Readonly<Record<string, string>>> {
  const winners = new Map<string, KeyValue>();
  let at = {};
  for (const prefix of prefixes) {
    const { entries, revision } = await readKeySnapshot(client.kv, { prefix }, { ...call, ...at });
    at = { revision };
    // A mistyped layer must not start the process with the values of the others.
    if (entries.size === 0 && !optionalPrefix.includes(prefix))
      throw notFound(
        `there are no keys with the prefix ${JSON.stringify(prefix)}; if that is intended, add --optional-prefix ${shellQuote(prefix)}`,
      );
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
