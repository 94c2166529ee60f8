import { type Document, isScalar, visit, type YAMLParseError } from 'yaml';

/** A YAML syntax error and its position. */
export interface YamlIssue {
  /** Character offset, starting at 0. */
  readonly offset: number;
  readonly detail: string;
}

/** Patterns of lines that are not YAML and make the parser misread the rest of the file, each with its message. */
const NON_YAML_LINES: readonly (readonly [RegExp, string])[] = [
  [/^ *\t[^\S\n]*\S/m, 'starts with a tab; YAML requires spaces'],
  [/^(<{7}|={7}|>{7})( |$)/m, 'is a merge conflict marker; keep one of the two versions'],
  [/^ *```/m, 'is a Markdown code fence; remove it'],
  [/^\s*\/\//m, 'starts with `//`; YAML comments start with `#`'],
];

const INDENTATION = 'is not indented like the other fields or items of its group';

const BACKSLASH =
  'a `\\` in double quotes must be written twice, since `\\t` is a tab there, and `\\n` ends a line';

/** Plain-language replacements for the YAML parser's error messages. */
const MEANINGS: readonly (readonly [RegExp, string])[] = [
  [
    /^Source contains multiple documents/,
    'starts a second document; keep the configuration in one, without `---`',
  ],
  [
    /^(Implicit map keys need|Implicit keys need|Missing space after :)/,
    'a field needs a colon and a space, as in `to: orders`',
  ],
  [
    /^Nested mappings are not allowed/,
    'has two fields on one line; give each its own line, or quote a value that contains a colon',
  ],
  [/^(All (mapping|sequence) items must start|Sequence item without -)/, INDENTATION],
  [/^Missing closing (["'])/, 'starts a quoted string that is never closed'],
  [/^Flow map .*must .*end with a }/, 'a `{` has no `}`'],
  [/^Flow sequence .* must .*end with a ]/, 'a `[` has no `]`'],
  [
    /^(Missing|Unexpected|Block collections) /,
    'cannot be parsed; a comma, a quote or a bracket may be missing there or before',
  ],
  [/^With stringKeys/, 'a string that starts with `{` or `[` needs quotes'],
  [/^Alias cannot be an empty string/, 'a single `*` needs quotes: `"*"`'],
];

/** Explains why a text is not valid YAML. Reports at most one error per line, since the first error causes the others. */
export function findYamlIssues(text: string, document: Document): readonly YamlIssue[] {
  const { errors } = document;
  if (errors.length === 0) return [...missingAnchors(document), ...misreadStrings(document)];
  const strange = NON_YAML_LINES.flatMap(([pattern, detail]) => {
    const found = pattern.exec(text);
    return found === null ? [] : [{ offset: found.index + found[0].length - 1, detail }];
  });
  if (strange.length > 0) return strange;
  return errors.map(
    (error) =>
      overIndented(error, text) ?? { offset: offsetOf(error, document), detail: meaningOf(error, text) },
  );
}

/** A value without a colon, followed by a line that starts a field. */
const VALUE_THEN_FIELD = /^(?:[^:\n]|:\S)*\n\s*(?=(?:- +)?[^\s:]+:(?:\s|$))/;

/**
 * Finds a field that is indented further than the one before it. The parser reads it as a continuation of that field's
 * value, and blames that field's line.
 */
function overIndented({ code, pos: [at] }: YAMLParseError, text: string): YamlIssue | undefined {
  if (code !== 'BLOCK_AS_IMPLICIT_KEY' && code !== 'MULTILINE_IMPLICIT_KEY') return undefined;
  const isValue = /: +$/.test(text.slice(text.lastIndexOf('\n', at) + 1, at));
  const [skipped] = (isValue ? VALUE_THEN_FIELD.exec(text.slice(at)) : undefined) ?? [];
  if (skipped === undefined) return undefined;
  const detail = 'is indented further than the field above it; start both in the same column';
  return { offset: at + skipped.length, detail };
}

/** Finds aliases without an anchor. An unquoted `*` starts an alias, but usually means a wildcard: `*.example.com`. */
export function missingAnchors(document: Document): readonly YamlIssue[] {
  const anchors = new Set<string>();
  const issues: YamlIssue[] = [];
  visit(document, {
    Alias: (_, { source, range }) => {
      if (anchors.has(source)) return;
      issues.push({
        offset: range?.[0] ?? 0,
        detail: `a string that starts with \`*\` needs quotes: "*${source}"`,
      });
    },
    Value: (_, { anchor }) => {
      if (anchor !== undefined) anchors.add(anchor);
    },
  });
  return issues;
}

/** A Windows drive letter followed by the control character that `\t` or `\n` has become. */
const BROKEN_PATH = /^[A-Za-z]:\p{Cc}\w/u;

/** The same after other words of a double-quoted string, as in a command. */
const BROKEN_ARGUMENT = /[ ="'][A-Z]:\p{Cc}\w/u;

/** Finds strings that YAML silently parses as something other than what the author wrote. */
function misreadStrings(document: Document): readonly YamlIssue[] {
  const issues: YamlIssue[] = document.warnings
    .filter(({ code }) => code === 'TAG_RESOLVE_FAILED')
    .map(({ pos: [offset] }) => ({ offset, detail: needsQuotes('!') }));
  visit(document, {
    Scalar: (_, { value, source, tag, anchor, range, type }) => {
      const offset = range?.[0] ?? 0;
      if (source === '' && tag === '!') issues.push({ offset, detail: needsQuotes('!') });
      if (source === '' && anchor !== undefined) issues.push({ offset, detail: needsQuotes('&') });
      if (typeof value !== 'string') return;
      if (BROKEN_PATH.test(value) || (type === 'QUOTE_DOUBLE' && BROKEN_ARGUMENT.test(value)))
        issues.push({ offset, detail: BACKSLASH });
      if (value.includes('\0')) issues.push({ offset, detail: 'contains a NUL byte, which is not allowed' });
    },
  });
  return issues;
}

function needsQuotes(sign: string): string {
  return `a string that starts with \`${sign}\` needs quotes`;
}

function meaningOf({ code, message, pos: [at] }: YAMLParseError, text: string): string {
  if (code === 'DUPLICATE_KEY') {
    const [, name = ''] = /^["']?([^\s:"',}]*)/.exec(text.slice(at, at + 100)) ?? [];
    return `\`${name}\` is a duplicate key`;
  }
  if (code === 'BAD_SCALAR_START') return needsQuotes(text.charAt(at));
  if (code === 'BAD_DQ_ESCAPE') return BACKSLASH;
  return MEANINGS.find(([pattern]) => pattern.test(message))?.[1] ?? message;
}

/**
 * Returns an error's offset. For an unclosed quote, returns the opening quote's offset, because the parser reports the
 * end of the text.
 */
function offsetOf({ message, pos: [at] }: YAMLParseError, document: Document): number {
  let offset = at;
  if (message.startsWith('Missing closing'))
    visit(document, {
      Scalar: (_, node) => {
        const [start, end] = node.range ?? [0, 0];
        if (isScalar(node) && node.type?.startsWith('QUOTE') === true && start < at && at <= end)
          offset = start;
      },
    });
  return offset;
}
