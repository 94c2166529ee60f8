/** Handles the keys and values that etcdctl, consul and redis-cli read differently from Kvorum. */

import type { Command } from 'commander';
import { badUsage } from '../output/failure.ts';
import type { Word } from './argument-aliases.ts';
import { rangeAdvice } from './key-range.ts';

/** For each Redis command that stores a value, the position of that value. */
const REDIS_VALUES = new Map(
  Object.entries({ set: 2, setnx: 2, getset: 2, setex: 3, psetex: 3, lpush: 2, rpush: 2 }),
);

/** Matches the flags, with their values, that only etcdctl has. */
const ETCDCTL_FLAG =
  /^(?:-w|--(?:write-out|cacert|command-timeout|dial-timeout|count-only|from-key|ignore-lease|keys-only|order|prev-kv|print-value-only|sort-by|consistency=[ls]))(?:=|$)/;

/** Returns the position of a value that the other tool stores literally, but that Kvorum would read as a flag or a source. */
export function literalValueIn(typed: readonly string[]): number | undefined {
  const [first = '', second = ''] = typed;
  // Lower-case `set` is Kvorum's own, unless it has an option of Redis.
  const isOwn = first === 'set' && !/^(?:ex|px|nx|get|keepttl)$/i.test(typed[3] ?? '');
  if (isOwn || typed.includes('--')) return undefined;
  const at = REDIS_VALUES.get(first.toLowerCase());
  if (at !== undefined && !second.startsWith('-'))
    return /^(?:@|-(?!-[a-z]))/.test(typed[at] ?? '') ? at : undefined;
  if (first !== 'kv' || second !== 'put') return undefined;
  // Consul reads `-` and `@file` as Kvorum does, but no flag after the key except for help. A long flag is Kvorum's.
  const last = typed.length - 1;
  return consulKeyIn(typed) === last - 1 && /^-(?!h$|help$|-[a-z])./.test(typed[last] ?? '')
    ? last
    : undefined;
}

/** Refuses a key that `consul kv` reads differently, and translates `get -keys`, which lists one level without `-recurse`. */
export function adaptConsulLine(line: readonly string[]): readonly string[] {
  const [first, verb, ...rest] = line;
  if (first !== 'kv' || verb === 'import') return line;
  if (line[consulKeyIn(line)]?.startsWith('/') === true)
    throw badUsage("Consul drops a key's leading slash, but Kvorum keeps it: omit the slash, or the word kv");
  const others = rest.filter((word) => !/^-keys(?:=true)?$/.test(word));
  if (verb !== 'get' || others.length === rest.length) return line;
  const isRecursive = others.some((word) => /^(?:--?recurse(?:=true)?|--prefix(?:=.*)?)$/.test(word));
  return isRecursive ? line : ['ls', '--delimiter=/', ...others];
}

/** Returns the position of the first operand. Of the flags that are translated, the listed ones take a value. */
function consulKeyIn(line: readonly string[]): number {
  const takesValue =
    /^--?(?:modify-index|cacert|ca-file|client-cert|client-key|token-file|endpoints|timeout|ttl|lease|ca|cert|key)$/;
  return line.findIndex(
    (word, at) => at > 1 && !word.startsWith('-') && !takesValue.test(line[at - 1] ?? ''),
  );
}

/**
 * Checks the words of a key command that has another tool's flags. Returns them without etcdctl's `--limit 0` and
 * `--rev 0`, which mean no limit and the latest revision. Operands that the two tools read differently are refused,
 * since a flag does not prove that the line was written for etcdctl.
 *
 * @throws CommandFailure BAD_USAGE if Kvorum would drop a condition, or if an operand is ambiguous
 */
export function adaptKeyWords(command: Command, words: readonly Word[]): readonly Word[] {
  const name = command.name();
  const has = (pattern: RegExp): boolean => hasFlag(words, pattern);
  if (has(/^--?cas(?:=true)?$/) && !has(/^--?(?:modify-index|if-rev)\b/))
    throw badUsage('-cas needs -modify-index; with 0, a put succeeds only if the key does not exist');
  const operands = words.flatMap(({ flag, typed }) => (flag === undefined ? typed : []));
  if (!hasEtcdctlFlag(name, words)) return words;
  if (['get', 'delete'].includes(name) && operands.length === 2 && !has(/^--prefix/))
    throw badUsage(`etcdctl reads two keys as a range, but Kvorum does not. ${rangeAdvice(operands, name)}`);
  if (name === 'put' && words.at(-2)?.flag !== '--' && /^(?:@|-$)/.test(operands[1] ?? ''))
    throw badUsage(
      `etcdctl stores ${operands[1]} literally, but Kvorum reads from it: use put with Kvorum's flags, or -- before a literal value`,
    );
  return withoutZeroFlags(words);
}

/** Whether the words of a key command have a flag that only etcdctl has. */
export function hasEtcdctlFlag(command: string, words: readonly Word[]): boolean {
  return hasFlag(words, ETCDCTL_FLAG) || (command === 'watch' && hasFlag(words, /^--rev\b/));
}

function hasFlag(words: readonly Word[], pattern: RegExp): boolean {
  return words.some(({ flag, typed }) => flag !== undefined && pattern.test(typed.join('=')));
}

/** Removes etcdctl's `--limit 0` and `--rev 0`. */
export function withoutZeroFlags(words: readonly Word[]): readonly Word[] {
  return words.filter(
    ({ flag, typed }) => flag === undefined || !/^--(?:limit|rev)=0$/.test(typed.join('=')),
  );
}
