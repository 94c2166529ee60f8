/** Checks the handwritten tables of the reference against the code. tables.test.ts checks the generated ones. */

import { expect, test } from 'vitest';
import { TOP_LEVEL_FIELDS } from '../../../cluster/site/plan-site.ts';
import { LAYERS } from '../../lint/layers.ts';
import { SOURCES } from './declarations.ts';
import { handwritten, readPage } from './pages.ts';

const VARIABLES_PAGE = 'src/docs/reference/environment-variables.md';
const CLUSTER_PAGE = 'src/docs/reference/cluster-configuration.md';

/** Ways in which the code names an environment variable. The first group of each contains the names. */
const VARIABLE_USES: readonly RegExp[] = [
  // Warning codes have the same prefix as variables, and a name before `${` is only a prefix.
  /(?<!(?:code:|CODE =) ')\b((?:KVORUM|OTEL)_[A-Z_]*[A-Z])\b(?!\$)/g,
  /\b(?:env|environment)(?:\['|\.|, ')([A-Z_]+|npm_\w+)\b/g,
  /\{([^{}]*)\} = (?:process\.env|environment);/g,
  /_VARIABLE = '(\w+)'/g,
];

const CODE = [...SOURCES.values()].join('\n').replaceAll(/^\s*(?:\/\*[^]*?\*\/|\/\/.*)/gm, '');

test('the reference lists every environment variable that the code reads', () => {
  const used = VARIABLE_USES.flatMap((pattern) => [...CODE.matchAll(pattern)]).flatMap(
    ([, names = '']) => names.match(/\b(?:[A-Z][A-Z_]+|npm_\w+)\b/g) ?? [],
  );
  expect(used).toEqual(expect.arrayContaining(['KVORUM_TOKEN', 'OTEL_SERVICE_NAME', 'NO_COLOR', 'LANG']));
  const listed = firstColumn(readPage(VARIABLES_PAGE));
  expect([...new Set(used)].filter((name) => !listed.includes(name))).toEqual([]);
});

test('the code uses every environment variable that the reference lists', () => {
  // The code builds the names with these prefixes at run time.
  const names = firstColumn(handwritten(VARIABLES_PAGE)).map((name) =>
    name.replace(/^OTEL_EXPORTER_OTLP_(TRACES_)?|(?<=^ALERT_).*/, ''),
  );
  expect(names.filter((name) => !CODE.includes(name))).toEqual([]);
});

test('the reference lists exactly the warnings of the code', () => {
  const emitted = new Set(CODE.match(/(?<=(?:code:|CODE =) ')KVORUM_\w+/g));
  const [warnings = ''] = handwritten('src/docs/reference/errors.md').split('\n## Exit statuses');
  expect(new Set(firstColumn(warnings))).toEqual(emitted);
});

test('the reference lists exactly the top-level fields of kvorum.yaml', () => {
  const [, section = ''] = handwritten(CLUSTER_PAGE).split('\n## ');
  expect(firstColumn(section).toSorted()).toEqual(TOP_LEVEL_FIELDS.toSorted());
});

test("the contributor's table has every library that the product may import", () => {
  const [, section = ''] = readPage('src/README.md').split('\n## Libraries');
  const used = LAYERS.filter(({ path }) => /^(src|cli|cluster)/.test(path)).flatMap(
    ({ packages = [] }) => packages,
  );
  expect(used.filter((name) => !section.includes(`\`${name}\``))).toEqual([]);
});

/** Returns the inline code in the first column of all tables. */
function firstColumn(text: string): readonly string[] {
  return (text.match(/^\|[^|]*/gm) ?? []).flatMap((cell) => cell.match(/(?<=`)[\w-]+(?=`)/g) ?? []);
}
