/** A value in HCL, Consul's configuration language. */
export type HclValue = string | number | boolean | readonly HclValue[] | HclObject;

export interface HclObject {
  readonly [name: string]: HclValue;
}

interface Token {
  readonly kind: 'text' | 'word' | 'sign';
  readonly text: string;
  readonly line: number;
}

const GAP = /(?:\s+|#[^\n]*|\/\/[^\n]*|\/\*[\s\S]*?\*\/)*/y;
const TOKEN =
  /("(?:[^"\\\n]|\\.)*")|<<(-?)([A-Za-z_]\w*)[^\S\n]*\r?\n([\s\S]*?)^[^\S\n]*\3[^\S\n]*$|([{}[\]=:,])|([\w.+-]+)/my;
const DEPTH_MAX = 32;

/**
 * Parses a service definition file such as `web.hcl`. Repeated blocks of the same name become a list.
 *
 * @throws SyntaxError that names the line
 */
export function readHcl(text: string): HclObject {
  const reader = new HclReader(tokensOf(text));
  return reader.object(undefined, 0);
}

function tokensOf(text: string): readonly Token[] {
  const tokens: Token[] = [];
  let line = 1;
  for (let at = 0; ;) {
    GAP.lastIndex = at;
    const gap = GAP.exec(text)?.[0] ?? '';
    line += linesIn(gap);
    at += gap.length;
    if (at === text.length) return tokens;
    TOKEN.lastIndex = at;
    const match = TOKEN.exec(text);
    if (match === null) throw syntaxError(line, `cannot parse ${JSON.stringify(text.slice(at, at + 20))}`);
    const [all, quoted, indent, , lines, sign, word = ''] = match;
    if (quoted !== undefined) tokens.push({ kind: 'text', text: unquoted(quoted, line), line });
    else if (lines !== undefined) tokens.push({ kind: 'text', text: dedent(lines, indent), line });
    else tokens.push({ kind: sign === undefined ? 'word' : 'sign', text: sign ?? word, line });
    line += linesIn(all);
    at += all.length;
  }
}

class HclReader {
  readonly #tokens: readonly Token[];
  #at = 0;

  constructor(tokens: readonly Token[]) {
    this.#tokens = tokens;
  }

  /** @param end - token that closes the object; undefined for the end of the file */
  object(end: '}' | undefined, depth: number): HclObject {
    const fields = new Map<string, HclValue>();
    while (!this.#accept(end)) {
      const { kind, text, line } = this.#next();
      if (kind === 'sign') throw syntaxError(line, `${text} is not expected here`);
      const isBlock = !this.#accept('=') && !this.#accept(':');
      if (isBlock && this.#tokens[this.#at]?.text !== '{') throw syntaxError(line, `${text} has no value`);
      const value = this.#value(depth + 1);
      const before = fields.get(text);
      if (before !== undefined && !isBlock) throw syntaxError(line, `${text} is set twice`);
      if (before === undefined) fields.set(text, value);
      else if (Array.isArray(before)) before.push(value);
      else fields.set(text, [before, value]);
      this.#accept(',');
    }
    return Object.fromEntries(fields);
  }

  #value(depth: number): HclValue {
    const { kind, text, line } = this.#next();
    if (depth > DEPTH_MAX) throw syntaxError(line, `nesting exceeds ${DEPTH_MAX} levels`);
    if (kind === 'text') return text;
    if (text === '{') return this.object('}', depth);
    if (text === '[') {
      const items: HclValue[] = [];
      while (!this.#accept(']')) {
        items.push(this.#value(depth + 1));
        this.#accept(',');
      }
      return items;
    }
    if (text === 'true' || text === 'false') return text === 'true';
    if (kind === 'word' && /^[+-]?\d+(?:\.\d+)?$/.test(text)) return Number(text);
    throw syntaxError(line, `${text} is not a value: strings need quotes`);
  }

  #next(): Token {
    const token = this.#tokens[this.#at++];
    if (token === undefined) throw syntaxError(this.#tokens.at(-1)?.line ?? 1, 'unexpected end of file');
    return token;
  }

  /** Consumes the given punctuation if it comes next. Undefined matches the end of the file. */
  #accept(sign: string | undefined): boolean {
    const token = this.#tokens[this.#at];
    if (sign === undefined) return token === undefined;
    if (token?.kind !== 'sign' || token.text !== sign) return false;
    this.#at += 1;
    return true;
  }
}

function unquoted(text: string, line: number): string {
  try {
    return JSON.parse(text) as string;
  } catch {
    throw syntaxError(line, `${text.slice(0, 100)} has an invalid escape sequence after \\`);
  }
}

/** Removes the common indentation of a heredoc that starts with `<<-`. */
function dedent(text: string, indent: string | undefined): string {
  if (indent !== '-') return text;
  const depths = text
    .split('\n')
    .flatMap((line) => (line.trim() === '' ? [] : [/^\s*/.exec(line)?.[0].length ?? 0]));
  const depth = depths.reduce((least, each) => Math.min(least, each), Infinity);
  return text
    .split('\n')
    .map((line) => line.slice(depth))
    .join('\n');
}

function linesIn(text: string): number {
  return text.split('\n').length - 1;
}

function syntaxError(line: number, reason: string): SyntaxError {
  return new SyntaxError(`line ${line}: ${reason}`);
}
