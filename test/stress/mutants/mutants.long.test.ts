import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { compileErrors } from './compile-errors.ts';
import { type Mutant, mutantNames, readMutant } from './mutant.ts';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));

test('every mutant compiles, and one that uses an unknown name does not', () => {
  const mutants = mutantNames(ROOT).map((name) => readMutant(ROOT, name));
  const { file, oldText } = mutants[0]!.replacements[0]!;
  const replacements = [{ file, oldText, newText: `void renamedVariable;\n${oldText}` }];
  const stale: Mutant = { name: 'stale', description: '', tests: undefined, isQuick: false, replacements };
  expect(compileErrors(ROOT, [...mutants, stale])).toEqual([
    "stale: TS2304 Cannot find name 'renamedVariable'.",
  ]);
});
