import type { Command } from 'commander';
import { shellQuote } from '../../src/lib/text/shell-quote.ts';
import { badUsage } from '../output/failure.ts';
import type { TextRange } from '../shared/internal-keys.ts';

/** Flags that select a range of keys. */
export interface RangeFlags {
  readonly prefix?: string;
  readonly to?: string;
}

export function addRangeFlags(command: Command): Command {
  return command
    .option('--prefix <prefix>', "all keys with this prefix; '' means every key")
    .option(
      '--to <key>',
      "all keys from the given one up to, but excluding, this one; '' means no upper bound",
    );
}

/**
 * Returns the range that the flags select; undefined if the command names single keys.
 *
 * @throws CommandFailure BAD_USAGE
 */
export function rangeOf(keys: readonly string[], { prefix, to }: RangeFlags): TextRange | undefined {
  const [from] = keys;
  if ((from === undefined) === (prefix === undefined)) throw badUsage('give either a key or --prefix');
  if (to === undefined) return prefix === undefined ? undefined : { prefix };
  if (from === undefined || keys.length > 1) throw badUsage('--to needs a key, and only one');
  return to === '' ? { from } : { from, to };
}

/**
 * Returns the advice for two keys, which etcdctl reads as the bounds of a range.
 *
 * @param verb - the command to suggest. It is `delete` only if the user has typed etcdctl's deletion of that range
 */
export function rangeAdvice(keys: readonly string[], verb = 'get'): string {
  const [from = '', to = ''] = keys.map(shellQuote);
  return keys.length === 2 ? `For the range between them: npx kvorum ${verb} ${from} --to ${to}` : '';
}

/** Returns the advice for a missing key that looks like a directory or a pattern. */
export function prefixAdvice(key: string): string {
  if (!/[/:*]$/.test(key)) return '';
  return `For all keys with this prefix: npx kvorum get --prefix ${shellQuote(key.replace(/\*+$/, ''))}`;
}
