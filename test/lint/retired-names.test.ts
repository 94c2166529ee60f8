import { expect, test } from 'vitest';
import { filesIn, readPage } from '../system/manual/pages.ts';
import { retiredNames } from './retired-names.ts';

/** Names that must not change, by file. */
const EXEMPT: Readonly<Record<string, readonly string[]>> = {
  // It applies the command `place-order`: to place an order is the standard term.
  'src/core/machine/features/shop/carts.ts': ['placeOrder'],
  // Released exports.
  'src/core/machine/framework/define-machine.ts': ['AnswerOf'],
  'src/core/machine/framework/steps.ts': ['CompleteAnswer'],
  'src/core/machine/store/keys/kv-types.ts': ['KvLife'],
  'src/lib/base/errors.ts': ['ErrorFacts', 'ERROR_FACTS'],
  'src/testing/simulation/typed-calls.ts': ['TypedAnswer'],
};

const PATHS = filesIn(['src', 'cli', 'cluster', 'bench', 'test'], /\.(?:tsx?|mjs)$/);

test('no variable, function or type has a retired name', () => {
  expect(PATHS.length).toBeGreaterThan(400);
  const findings = PATHS.flatMap((path) =>
    retiredNames(path, readPage(path))
      .filter(({ name }) => EXEMPT[path]?.includes(name) !== true)
      .map(({ name, line, term }) => `${path}:${line}: ${name} (write: ${term})`),
  );
  expect(findings).toEqual([]);
});

test('every exempt name is still declared', () => {
  for (const [path, names] of Object.entries(EXEMPT))
    expect(retiredNames(path, readPage(path)).map(({ name }) => name)).toEqual(
      expect.arrayContaining([...names]),
    );
});

test.each([
  ['const place = 1;', 'place'],
  ['const ANSWER_BYTES_MAX = 1;', 'ANSWER_BYTES_MAX'],
  ['const { a: [, ...pieces] = [] } = b;', 'pieces'],
  ['const f = (tookMs = 0) => 1;', 'tookMs'],
  ['function folderOf() {}', 'folderOf'],
  ['function f(work: CliContext) {}', 'work'],
  ['class A { #isOver = false; }', 'isOver'],
  ['interface ClusterVerdict {}', 'ClusterVerdict'],
  ['type F = (asked: Check) => void;', 'asked'],
])('%s is refused', (source, name) => {
  expect(retiredNames('a.ts', source).map((each) => each.name)).toEqual([name]);
});

test.each([
  'const { place, answer = 1 } = stored;',
  "const a = { place: b.place, c: 'answer' }; // folder",
  'interface Stored { readonly tookMs: number; place(): void }',
  'function f(work: () => void, parts: string[], isOverBudget: boolean) {}',
  'const placeholder = 1, replaced = 2, isInDoubt = 3, sortInPlace = 4;',
])('%s is allowed', (source) => {
  expect(retiredNames('a.ts', source)).toEqual([]);
});
