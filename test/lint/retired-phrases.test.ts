import { expect, test } from 'vitest';
import { rewordStored } from '../../src/lib/text/reword-stored.ts';
import { filesIn, GENERATED, readPage, SHIPPED_PAGES } from '../system/manual/pages.ts';
import { retiredPhrases, type Text, textsOfPage, textsOfSource } from './retired-phrases.ts';

/** Whole strings that must not change, by file. */
const EXEMPT: Readonly<Record<string, readonly string[]>> = {
  // The heading of a table on standard output, which scripts read.
  'cli/commands/security/role.ts': ['RIGHTS'],
  // The name of a log event, which log queries match.
  'src/node/disk/restore.ts': ['state set aside'],
  // Names of the simulator's properties and situations, which are values in the output of `kvorum sim --json`.
  'src/testing/simulation/checkers/permissions-history.ts': ['rights model'],
  'src/testing/simulation/run.ts': ['key ended by itself'],
  'src/testing/simulation/monitors/safety.ts': ['sound nodes contradict nobody'],
  'src/testing/simulation/reports/situations.ts': ['key ended by itself'],
};

/** Files with replicated texts. These stay as stored, so the test checks the wording in which they are shown. */
const STORED = /^src\/core\/machine\/|^src\/lib\/text\/reword-stored\.ts$/;

const isReference = (page: string): boolean => page.startsWith('src/docs/reference/');

test('handwritten pages contain no retired phrase', () => {
  const found = SHIPPED_PAGES.filter((page) => !isReference(page)).flatMap((page) => {
    const text = readPage(page).replaceAll(GENERATED, (table) => table.replaceAll(/.+/g, ''));
    return findings(page, textsOfPage(text));
  });
  expect(found).toEqual([]);
});

test('the generated reference and tables contain no retired phrase', () => {
  const found = SHIPPED_PAGES.flatMap((page) => {
    const text = readPage(page);
    if (isReference(page)) return findings(page, textsOfPage(text));
    return (text.match(GENERATED) ?? []).flatMap(retiredPhrases).map((phrase) => `${page}: ${phrase}`);
  });
  expect(found).toEqual([]);
});

test('help pages, messages and labels contain no retired phrase', () => {
  const paths = filesIn(['src', 'cli', 'cluster'], /\.(?:tsx?|mjs)$/);
  expect(paths.length).toBeGreaterThan(400);
  const found = paths.flatMap((path) => {
    const source = readPage(path);
    // Parsing is slow, and most files contain no retired phrase even in their comments and identifiers.
    if (retiredPhrases(source.replaceAll(/`|\\n/g, ' ')).length === 0) return [];
    const texts = textsOfSource(path, source)
      .filter(({ text }) => EXEMPT[path]?.includes(text) !== true)
      .map(({ line, text }) => ({ line, text: STORED.test(path) ? rewordStored(text) : text }));
    return findings(path, texts);
  });
  expect(found).toEqual([]);
});

test('every exempt string still exists', () => {
  for (const [path, strings] of Object.entries(EXEMPT)) {
    for (const text of strings) expect(readPage(path)).toContain(`'${text}'`);
  }
});

test('phrases are found in strings, templates and JSX, but not in comments, names or code spans', () => {
  const source = [
    "const rights = ['rights', 'nobody-left', 'see `rights`', 'a time in the past']; // nobody",
    "const a = 'Nobody responds';",
    'const b = `${rights} were set aside`;',
    'const c = <p>No sign of\n life</p>;',
  ].join('\n');
  expect(findings('a.tsx', textsOfSource('a.tsx', source))).toEqual([
    'a.tsx:2: "Nobody" (write: the name of the actor)',
    'a.tsx:3: "set aside" (write: dead-letter)',
    'a.tsx:4: "sign of life" (write: heartbeat)',
  ]);
});

function findings(path: string, texts: readonly Text[]): string[] {
  return texts.flatMap(({ line, text }) =>
    retiredPhrases(text).map((phrase) => `${path}:${line}: ${phrase}`),
  );
}
