import { readFileSync } from 'node:fs';
import type { KeyValue } from '../../../../src/client/kv/key-value.ts';
import { type Operation, op, type RangeResult } from '../../../../src/client/txn/operations.ts';
import type { Txn } from '../../../../src/client/txn/txn.ts';
import { errorMessage } from '../../../../src/lib/base/errors.ts';
import { parseTime, parseWhole } from '../../../input/parsers.ts';
import { badUsage } from '../../../output/failure.ts';
import { toJsonBytes, toLine, toWord } from '../../../output/output.ts';
import { type TextRange, toDeletedRange } from '../../../shared/internal-keys.ts';
import type { Mask } from '../../../shared/mask-secrets.ts';
import { parseLeaseId } from '../lease/lease-id.ts';

/** One operation of a transaction, and how its result is printed. */
export interface Step {
  readonly operation: Operation<unknown>;
  readonly line: (result: unknown, mask: Mask) => string;
  readonly json: (result: unknown, mask: Mask) => unknown;
  /** Returns a warning if the printed result is truncated; undefined if it is complete. */
  readonly warningOf?: (result: unknown) => string | undefined;
  /** The key that the operation puts. */
  readonly puts?: string;
  /** The key or the range that the operation deletes. */
  readonly deletes?: string | TextRange;
}

/** Adds a comparison to a transaction. */
type Condition = <Given extends Txn>(txn: Given) => Txn;

/** A parsed transaction. */
export interface TypedTxn {
  readonly conditions: readonly Condition[];
  readonly success: readonly Step[];
  readonly failure: readonly Step[];
}

/**
 * Parses a transaction in etcdctl's format: comparisons, an empty line, the operations to run if all comparisons
 * succeed, an empty line, and the operations to run otherwise. Lines that start with `#` are comments.
 *
 * @throws CommandFailure that names the invalid line
 */
export function readTxn(lines: readonly string[]): TypedTxn {
  const conditions: Condition[] = [];
  const branches: readonly Step[][] = [[], []];
  let section = 0;
  for (const [at, raw] of lines.entries()) {
    const line = raw.trim();
    if (line.startsWith('#')) continue;
    if (line === '') {
      section++;
      continue;
    }
    try {
      if (section === 0) conditions.push(readCondition(line));
      else if (section > 2) throw new Error('nothing can follow the third part');
      else branches[section - 1]?.push(readStep(line));
    } catch (error) {
      throw badUsage(`line ${at + 1}: ${errorMessage(error)}`);
    }
  }
  const [success = [], failure = []] = branches;
  if (conditions.length + success.length + failure.length === 0) throw badUsage('the transaction is empty');
  return { conditions, success, failure };
}

/** Matches text in double quotes, with escapes, or in single quotes, as in a shell. */
const QUOTED = `"[^"\\\\]*(?:\\\\.[^"\\\\]*)*"|'[^']*'`;
const WORD = new RegExp(`${QUOTED}|[^\\s"'][^\\s"]*`, 'y');
const CONDITION = new RegExp(
  `^(\\w+)\\s*\\(\\s*(${QUOTED}|[^"'\\s)][^"\\s)]*)\\s*\\)(?:\\s*(!=|=|<|>)\\s*(${QUOTED}|[^\\s"'][^\\s"]*))?$`,
);

/** Comparison targets, by the names that etcdctl and the client use. */
const TARGETS = {
  value: 'value',
  val: 'value',
  version: 'version',
  ver: 'version',
  create: 'createRevision',
  c: 'createRevision',
  mod: 'modRevision',
  m: 'modRevision',
  lease: 'lease',
  count: 'count',
} as const;

function readCondition(line: string): Condition {
  if (/^(?:get|put|del|delete|command)\s/.test(line))
    throw new Error('an empty line must precede the operations, also if there is no comparison');
  const [, name = '', quotedKey = '', is, quotedThan] = CONDITION.exec(line) ?? [];
  const key = unquoted(quotedKey);
  if (is === undefined && (name === 'exists' || name === 'missing')) return (txn) => txn.if(key, name);
  const what = Object.hasOwn(TARGETS, name) ? TARGETS[name as keyof typeof TARGETS] : undefined;
  if (what === undefined || is === undefined || quotedThan === undefined)
    throw new Error('a comparison looks like mod("key") = 17, value("key") = "text" or exists("key")');
  const than = unquoted(quotedThan);
  const comparator = is as '=' | '!=' | '<' | '>';
  if (what === 'value') return (txn) => txn.if(key, what, comparator, than);
  if (what === 'lease') {
    const lease = parseLeaseId(than);
    return (txn) => txn.if(key, what, comparator, lease);
  }
  const number = parseWhole(than);
  return (txn) => txn.if(what === 'count' ? { prefix: key } : key, what, comparator, number);
}

function readStep(line: string): Step {
  const [, machine, body] = /^command\s+(\S+)\s+(\{.*\})$/.exec(line) ?? [];
  if (machine !== undefined && body !== undefined) {
    const operation = op.command(machine, JSON.parse(body) as object);
    return { operation, line: (result) => JSON.stringify(result), json: (result) => result };
  }
  const [verb = '', ...args] = wordsOf(line);
  const flags = new OperationArguments(args);
  switch (verb) {
    case 'get':
      return readGet(flags);
    case 'put':
      return readPut(flags);
    case 'delete':
    case 'del': {
      const keys = readDeletedKeys(flags);
      return { ...deleteStep(keys), deletes: keys };
    }
    default:
      throw new Error(
        `an operation must start with get, put, delete or command, not ${JSON.stringify(verb)}`,
      );
  }
}

/** Parses `KEY`, `KEY END` or `PREFIX --prefix`. */
function readKeys(verb: string, flags: OperationArguments): string | TextRange {
  if (flags.has('--prefix')) return { prefix: flags.finish(`${verb} --prefix PREFIX`, 1)[0] };
  const [from, to] = flags.finish(`${verb} KEY or ${verb} KEY END`, 1, 2);
  if (to === '' && verb === 'delete') throw new Error('the end of the range is empty');
  // As in etcdctl, an empty range end of a read means the single key.
  return to === undefined || to === '' ? from : { from, to };
}

/** Like `readKeys`, but "all" must be spelled out, as in the command `delete`. */
function readDeletedKeys(flags: OperationArguments): string | TextRange {
  if (flags.isOnly('--all')) return { prefix: '' };
  const keys = flags.has('--to-end')
    ? { from: flags.finish('delete KEY --to-end', 1)[0] }
    : readKeys('delete', flags);
  if (typeof keys !== 'string' && ('prefix' in keys ? keys.prefix : keys.from) === '')
    throw new Error('the prefix or start of the range is empty; to delete all keys, write delete --all');
  return keys;
}

function readGet(flags: OperationArguments): Step {
  const limit = flags.take('--limit', parseWhole);
  const keys = readKeys('get', flags);
  if (typeof keys === 'string' && limit !== undefined)
    throw new Error('--limit has no effect on the get of one key');
  if (typeof keys === 'string')
    return step(
      op.get(keys),
      (entry, mask) => (entry === undefined ? '(none)' : lineOf(entry, mask)),
      (entry, mask) => (entry === undefined ? null : jsonOf(entry, mask)),
    );
  const range = step(
    op.range(keys, limit === undefined ? {} : { limit }),
    ({ entries }, mask) =>
      entries.length === 0 ? '(none)' : entries.map((entry) => lineOf(entry, mask)).join('\n'),
    ({ entries, more }, mask) => ({ entries: entries.map((entry) => jsonOf(entry, mask)), more }),
  );
  const name = JSON.stringify('prefix' in keys ? keys.prefix : keys.from);
  return { ...range, warningOf: (result) => truncationWarning(name, result as RangeResult, limit) };
}

function truncationWarning(
  name: string,
  { entries, more }: RangeResult,
  limit = Infinity,
): string | undefined {
  if (!more || entries.length >= limit) return undefined;
  return `get ${name} returned only its first ${entries.length} keys, since the results of a transaction are limited.
Read the rest starting from the last key, or all with: npx kvorum get --prefix`;
}

function readPut(flags: OperationArguments): Step {
  const ttlMs = flags.take('--ttl', parseTime);
  const lease = flags.take('--lease', parseLeaseId);
  const [key, text = ''] = flags.finish('put KEY VALUE', 2);
  const value = flags.endsWithQuote ? text : resolveValue(text);
  const put = step(
    op.put(key, value, { ...(ttlMs !== undefined && { ttlMs }), ...(lease !== undefined && { lease }) }),
    ({ revision }) => `revision ${revision}`,
    ({ revision, createRevision, version }) => ({ revision, createRevision, version }),
  );
  return { ...put, puts: key };
}

/** Resolves a value without quotes, as the command `put` does. */
function resolveValue(word: string): string | Uint8Array {
  if (word === '-')
    throw new Error('a transaction cannot read a value from standard input; write @FILE, or "-" for a dash');
  if (!word.startsWith('@')) return word;
  try {
    return readFileSync(word.slice(1));
  } catch (cause) {
    throw new Error(`${errorMessage(cause)}; to store the text itself, write ${JSON.stringify(word)}`, {
      cause,
    });
  }
}

function deleteStep(keys: string | TextRange): Step {
  if (typeof keys !== 'string')
    return step(
      op.deleteRange(toDeletedRange(keys)),
      ({ deleted }) => `deleted ${deleted}`,
      ({ deleted }) => ({ deleted }),
    );
  return step(
    op.delete(keys),
    (result) => `deleted ${count(result)}`,
    (result) => ({ deleted: count(result) }),
  );
}

function count({ existed }: { readonly existed: boolean }): number {
  return existed ? 1 : 0;
}

function step<Result>(
  operation: Operation<Result>,
  line: (result: Result, mask: Mask) => string,
  json: (result: Result, mask: Mask) => unknown,
): Step {
  return { operation, line: line as Step['line'], json: json as Step['json'] };
}

function lineOf(entry: KeyValue, mask: Mask): string {
  return `${toWord(entry.keyBytes)} ${toLine(mask(entry))}`;
}

function jsonOf(entry: KeyValue, mask: Mask): object {
  const { keyBytes, createRevision, modRevision, version } = entry;
  return {
    key: toJsonBytes(keyBytes),
    value: toJsonBytes(mask(entry)),
    createRevision,
    modRevision,
    version,
  };
}

/** The arguments of an operation. Flags may appear anywhere; a quoted argument is never a flag. */
class OperationArguments {
  readonly #args: string[];

  constructor(args: readonly string[]) {
    this.#args = [...args];
  }

  get endsWithQuote(): boolean {
    return /^["']/.test(this.#args.at(-1) ?? '');
  }

  isOnly(flag: string): boolean {
    return this.#args.length === 1 && this.#args[0] === flag;
  }

  has(flag: string): boolean {
    const at = this.#args.indexOf(flag);
    if (at !== -1) this.#args.splice(at, 1);
    return at !== -1;
  }

  take<T>(flag: string, parse: (text: string) => T): T | undefined {
    const at = this.#args.findIndex((word) => word === flag || word.startsWith(`${flag}=`));
    if (at === -1) return undefined;
    const [word = '', next = ''] = this.#args.splice(at, this.#args[at] === flag ? 2 : 1);
    return parse(unquoted(word === flag ? next : word.slice(flag.length + 1)));
  }

  /** Returns the remaining arguments, of which there must be between `least` and `most`. */
  finish(usage: string, least: number, most: number = least): readonly [string, ...string[]] {
    const unknown = this.#args.find((word) => word.startsWith('--'));
    if (unknown !== undefined) throw new Error(`there is no flag ${unknown} here`);
    const [first, ...rest] = this.#args.map(unquoted);
    if (first === undefined || rest.length < least - 1 || rest.length >= most)
      throw new Error(`it must be ${usage}; put text with spaces in double quotes`);
    return [first, ...rest];
  }
}

function wordsOf(line: string): readonly string[] {
  const args: string[] = [];
  for (let at = 0; at < line.length;) {
    if (/\s/.test(line[at] ?? '')) {
      at++;
      continue;
    }
    WORD.lastIndex = at;
    const [word] = WORD.exec(line) ?? [];
    if (word === undefined) throw new Error(`the quote at character ${at + 1} is not closed`);
    args.push(word);
    at += word.length;
  }
  return args;
}

/** Parses a double-quoted word as a JSON string, and strips single quotes. Returns any other word unchanged. */
function unquoted(word: string): string {
  if (word.startsWith("'")) return word.slice(1, -1);
  if (!word.startsWith('"')) return word;
  try {
    return JSON.parse(word) as string;
  } catch {
    throw new Error(`${word} is not a valid quoted string; use JSON syntax`);
  }
}
