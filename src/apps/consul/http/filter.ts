import { isObject } from '../../../lib/base/is-object.ts';
import { ConsulError } from './consul-error.ts';
import type { FilterField, FilterFields } from './filter-fields.ts';

type Predicate = (item: unknown) => boolean;

const TOKEN = /\s*(?:("(?:[^"\\]|\\.)*"|`[^`]*`)|(==|!=|[()[\]])|([A-Za-z0-9_./-]+))/y;
const FILTER_LENGTH_MAX = 4_096;
const DEPTH_MAX = 32;

/**
 * Compiles a Consul `filter` expression, such as `Service.Meta.zone == "a" and "v2" in Service.Tags`.
 *
 * @param fields - fields that the items may have
 * @throws ConsulError 400
 */
export function compileFilter(text: string, fields: FilterFields): Predicate {
  if (text.length > FILTER_LENGTH_MAX) throw filterError(`it has more than ${FILTER_LENGTH_MAX} characters`);
  const parser = new FilterParser(tokensOf(text), fields);
  const test = parser.parseOr(0);
  parser.end();
  return test;
}

function filterError(detail: string): ConsulError {
  return new ConsulError(400, `Failed to create boolean expression evaluator: ${detail}`);
}

interface Token {
  readonly kind: 'text' | 'sign' | 'word';
  readonly text: string;
}

function tokensOf(text: string): readonly Token[] {
  const tokens: Token[] = [];
  TOKEN.lastIndex = 0;
  for (let at = 0; text.slice(at).trim() !== ''; at = TOKEN.lastIndex) {
    const [, quoted, sign, word] = TOKEN.exec(text) ?? [];
    if (quoted !== undefined) tokens.push({ kind: 'text', text: unquoted(quoted) });
    else if (sign !== undefined) tokens.push({ kind: 'sign', text: sign });
    else if (word !== undefined) tokens.push({ kind: 'word', text: word });
    else throw filterError(`unexpected ${JSON.stringify(text.slice(at).trim().slice(0, 20))}`);
  }
  return tokens;
}

function unquoted(text: string): string {
  if (text.startsWith('`')) return text.slice(1, -1);
  return text.slice(1, -1).replaceAll(/\\(.)/g, '$1');
}

class FilterParser {
  readonly #tokens: readonly Token[];
  readonly #fields: FilterFields;
  #at = 0;

  constructor(tokens: readonly Token[], fields: FilterFields) {
    this.#tokens = tokens;
    this.#fields = fields;
  }

  parseOr(depth: number): Predicate {
    if (depth > DEPTH_MAX) throw filterError('it is nested too deeply');
    let test = this.#parseAnd(depth);
    while (this.#accept('or')) {
      const one = test;
      const other = this.#parseAnd(depth);
      test = (item) => one(item) || other(item);
    }
    return test;
  }

  end(): void {
    const rest = this.#tokens[this.#at];
    if (rest !== undefined) throw filterError(`unexpected ${JSON.stringify(rest.text)}`);
  }

  #parseAnd(depth: number): Predicate {
    let test = this.#parseUnary(depth);
    while (this.#accept('and')) {
      const one = test;
      const other = this.#parseUnary(depth);
      test = (item) => one(item) && other(item);
    }
    return test;
  }

  #parseUnary(depth: number): Predicate {
    if (this.#accept('not')) {
      const test = this.#parseUnary(depth + 1);
      return (item) => !test(item);
    }
    if (this.#accept('(')) {
      const test = this.parseOr(depth + 1);
      if (!this.#accept(')')) throw filterError('a parenthesis is not closed');
      return test;
    }
    return this.#comparison();
  }

  #comparison(): Predicate {
    const first = this.#next();
    const isNotIn = this.#acceptPair('not', 'in');
    if (isNotIn || this.#accept('in'))
      return this.#test(this.#selector(this.#next()), contains(first.text), isNotIn);
    const selector = this.#selector(first);
    if (this.#accept('==')) return this.#test(selector, equals(this.#next().text), false);
    if (this.#accept('!=')) return this.#test(selector, equals(this.#next().text), true);
    if (this.#accept('is')) {
      const isNegated = this.#accept('not');
      if (!this.#accept('empty')) throw filterError('`is` needs `empty`');
      return this.#test(selector, IS_EMPTY, isNegated);
    }
    const isNegated = this.#accept('not');
    if (this.#accept('contains')) return this.#test(selector, contains(this.#next().text), isNegated);
    if (this.#accept('matches')) return this.#test(selector, matches(this.#next().text), isNegated);
    throw filterError(`${JSON.stringify(first.text)} needs a comparison, such as ==`);
  }

  /** Builds a predicate that applies a comparison to the selected field. In a list of objects, any element may match. */
  #test({ path, field }: Selector, { test, takes }: Comparison, isNegated: boolean): Predicate {
    const kind = typeof field === 'object' ? 'names' : field;
    if (kind !== 'unknown' && !takes.includes(kind))
      throw filterError(`${path.join('.')} is not a single value: use \`contains\` or \`is empty\``);
    return (item) => anyAt(item, path, isNegated ? (value) => !test(value) : test);
  }

  /** Parses a selector such as `Service.Meta.zone` or `Meta["zone-1"]`. */
  #selector({ kind, text }: Token): Selector {
    if (kind !== 'word') throw filterError(`${JSON.stringify(text)} is not a field`);
    const path = text.split('.').filter((step) => step !== '');
    while (this.#accept('[')) {
      path.push(this.#next().text);
      if (!this.#accept(']')) throw filterError('a bracket is not closed');
    }
    let field: Selector['field'] | undefined = this.#fields;
    for (const step of path) {
      if (field === 'names' || field === 'unknown') field = 'unknown';
      else field = typeof field === 'object' && Object.hasOwn(field, step) ? field[step] : undefined;
    }
    if (field === undefined) throw filterError(`Selector ${JSON.stringify(path.join('.'))} is not valid`);
    return { path, field };
  }

  #next(): Token {
    const token = this.#tokens[this.#at];
    if (token === undefined) throw filterError('unexpected end of expression');
    this.#at += 1;
    return token;
  }

  #acceptPair(one: string, other: string): boolean {
    if (this.#tokens[this.#at + 1]?.text !== other || !this.#accept(one)) return false;
    return this.#accept(other);
  }

  #accept(text: string): boolean {
    const token = this.#tokens[this.#at];
    if (token?.kind === 'text' || token?.text !== text) return false;
    this.#at += 1;
    return true;
  }
}

interface Selector {
  readonly path: readonly string[];
  /** Kind of the selected field; `unknown` if the path descends into a map with user-defined keys. */
  readonly field: FilterField | 'unknown';
}

interface Comparison {
  readonly test: Predicate;
  /** Kinds of fields to which the comparison applies. */
  readonly takes: readonly FilterField[];
}

const IS_EMPTY: Comparison = {
  takes: ['value', 'texts', 'names'],
  test: (value) =>
    isObject(value) ? Object.keys(value).length === 0 : value === undefined || value === null || value === '',
};

function equals(expected: string): Comparison {
  return { takes: ['value'], test: (value) => textOf(value) === expected };
}

function contains(expected: string): Comparison {
  return {
    takes: ['value', 'texts', 'names'],
    test: (value) => {
      if (Array.isArray(value)) return value.includes(expected);
      if (isObject(value)) return Object.hasOwn(value, expected);
      return textOf(value).includes(expected);
    },
  };
}

function matches(pattern: string): Comparison {
  const test = plainPattern(pattern);
  if (test === undefined)
    throw filterError(`\`matches\` supports only literal text with ^ and $, not ${JSON.stringify(pattern)}`);
  return { takes: ['value'], test: (value) => test(textOf(value)) };
}

/**
 * Compiles a pattern that matches a literal substring, prefix or suffix. Returns undefined for any other pattern,
 * because an arbitrary regular expression from a caller could run forever (ReDoS).
 */
export function plainPattern(pattern: string): ((value: string) => boolean) | undefined {
  const [, isBegin, text = '', isEnd] = /^(\^|\.\*)?([\w\s./:-]*)(\$|\.\*)?$/.exec(pattern) ?? [];
  if (text === '') return undefined;
  return (value) => {
    if (isBegin === '^' && isEnd === '$') return value === text;
    if (isBegin === '^') return value.startsWith(text);
    return isEnd === '$' ? value.endsWith(text) : value.includes(text);
  };
}

/** Tests the value at a path. In a list of objects, any element may match. */
function anyAt(item: unknown, path: readonly string[], test: Predicate): boolean {
  const [step, ...rest] = path;
  if (step === undefined) return test(item);
  if (Array.isArray(item)) return item.some((each) => anyAt(each, path, test));
  const isThere = isObject(item) && Object.hasOwn(item, step);
  return isThere ? anyAt(item[step], rest, test) : test(undefined);
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : value === undefined ? '' : JSON.stringify(value);
}
