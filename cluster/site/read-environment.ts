import { isInCurlyQuotes } from '../../src/lib/text/is-in-curly-quotes.ts';

/** The variables of an environment file, and an error for each invalid line. */
export interface ReadEnvironment {
  readonly variables: Readonly<Record<string, string>>;
  /** Error messages with line numbers. They omit the variable's value, which may be a secret. */
  readonly errors: readonly string[];
}

/** A value as the process will receive it, or the reason why it is invalid. */
type Value = ({ readonly text: string } | { readonly fault: string }) & {
  /** Number of continuation lines that belong to the value. */
  readonly further?: number;
};

const VARIABLE = /^\s*(?:export\s+)?([\w.-]+)\s*=\s*(.*)$/;
const NOTHING = /^\s*(?:#.*)?$/;
const QUOTE = /^["'`]/;
const AFTER_QUOTE = /^(?:\s*|\s+#.*)$/;
const WINDOWS_PATH = /^(?:[A-Za-z]:\\|\\\\)/;

/**
 * Parses the `NAME=value` lines of an environment file. Rejects a line on which Node.js, Docker Compose and shells
 * would disagree, and a value that would be silently truncated.
 */
export function readEnvironment(text: string): ReadEnvironment {
  const lines = text.split(/\r\n|\r|\n/);
  const variables: Record<string, string> = {};
  const errors: string[] = [];
  for (let at = 0; at < lines.length; at++) {
    const line = lines[at] ?? '';
    if (NOTHING.test(line)) continue;
    const [, name, written = ''] = VARIABLE.exec(line) ?? [];
    if (name === undefined) {
      errors.push(`line ${at + 1}: is not a variable; each line must be NAME=value`);
      continue;
    }
    const value = QUOTE.test(written) ? quotedValue(written, lines.slice(at + 1)) : plainValue(written);
    if ('fault' in value) errors.push(`line ${at + 1}: \`${name}\` ${value.fault}`);
    else variables[name] = value.text;
    at += value.further ?? 0;
  }
  return { variables, errors };
}

/**
 * Parses an unquoted value. A `#` without a space before it is rejected, because only some parsers treat it as a comment.
 */
function plainValue(written: string): Value {
  const at = written.indexOf('#');
  const isComment = at === 0 ? /^#(?:\s|$)/.test(written) : /\s/.test(written.charAt(at - 1));
  if (at !== -1 && !isComment) return { fault: 'has a `#`, which starts a comment: put the value in quotes' };
  const text = (at === -1 ? written : written.slice(0, at)).trim();
  return isInCurlyQuotes(text) ? { fault: 'has curly quotes: use straight ones' } : { text };
}

/**
 * Parses a quoted value. The closing quote is the first matching quote at the end of a line, so the value may contain
 * quotes.
 */
function quotedValue(written: string, following: readonly string[]): Value {
  const quote = written.charAt(0);
  const first = written.slice(1);
  const end = endIn(first, quote);
  if (end !== -1) return unescaped(quote, first.slice(0, end));
  // A value such as a certificate may span several lines. A quote in the middle of a line means that the closing quote
  // was forgotten.
  const further = following.findIndex((line) => quoteIn(line, quote) !== -1);
  const last = following[further] ?? '';
  const position = quoteIn(last, quote);
  if (quoteIn(first, quote) !== -1 || position === -1 || !AFTER_QUOTE.test(last.slice(position + 1)))
    // Skip all later lines, because they could be part of the value.
    return { fault: `starts with the quote ${quote}, which is not closed`, further: Infinity };
  const lines = [first, ...following.slice(0, further), last.slice(0, position)];
  return { ...unescaped(quote, lines.join('\n')), further: further + 1 };
}

/**
 * Finds the closing quote on the first line of a value; -1 if there is none. As a last resort an escaped quote counts,
 * because a Windows path may end with `\`.
 */
function endIn(line: string, quote: string): number {
  const ends = Array.from(line.matchAll(new RegExp(quote, 'g')), ({ index }) => index).filter((at) =>
    AFTER_QUOTE.test(line.slice(at + 1)),
  );
  return ends.find((at) => !isEscaped(line, at, quote)) ?? ends.at(-1) ?? -1;
}

function quoteIn(line: string, quote: string): number {
  let at = line.indexOf(quote);
  while (at !== -1 && isEscaped(line, at, quote)) at = line.indexOf(quote, at + 1);
  return at;
}

/** Whether the quote at `at` is escaped by a backslash. Only double quotes support escapes. */
function isEscaped(line: string, at: number, quote: string): boolean {
  const [backslashes = ''] = /\\*$/.exec(line.slice(0, at)) ?? [];
  return quote === '"' && backslashes.length % 2 === 1;
}

/**
 * Unescapes a double-quoted value. Normally only the newline escape is expanded. A value that contains `\"` was written
 * for a shell, so `\"` and `\\` are unescaped too.
 */
function unescaped(quote: string, text: string): Value {
  if (quote !== '"') return { text };
  if (WINDOWS_PATH.test(text) && text.includes(String.raw`\n`))
    return { fault: 'is a path in double quotes, where `\\n` means a newline: use single quotes' };
  if (!text.includes(String.raw`\"`)) return { text: text.replaceAll(String.raw`\n`, '\n') };
  return { text: text.replaceAll(/\\([\\"n])/g, (_, sign: string) => (sign === 'n' ? '\n' : sign)) };
}
