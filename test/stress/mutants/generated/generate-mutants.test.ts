import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { applyEdits, generateMutants, withProbes } from './generate-mutants.ts';
import { mainPathFiles } from './main-path.ts';
import { Probes } from './probes.ts';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));
const SOURCE = `(a, b) => {
  const seen = [a === b];
  assert(a >= 0);
  if (a < b && (b) >= 2) seen.push(true);
  return seen;
}`;

test('each operator yields its mutants, and an assertion yields none', () => {
  expect(generateMutants('a.ts', SOURCE).map(({ name, change }) => `${name} ${change}`))
    .toMatchInlineSnapshot(`
    [
      "a.ts:1:1:delete (a, b) => { const seen = [a === b]; assert(a >= 0); if (a < b && (b) >= 2) seen.push(true); return s… → deleted",
      "a.ts:2:19:negate a === b → !==",
      "a.ts:4:7:negate a < b && (b) >= 2 → !(…)",
      "a.ts:4:7:drop-true a < b && (b) >= 2 → true",
      "a.ts:4:7:drop-false a < b && (b) >= 2 → false",
      "a.ts:4:7:drop-true-2 a < b → true",
      "a.ts:4:9:boundary a < b → <=",
      "a.ts:4:16:drop-true (b) >= 2 → true",
      "a.ts:4:20:boundary (b) >= 2 → >",
      "a.ts:4:23:constant 2 → 3",
      "a.ts:4:26:delete seen.push(true); → deleted",
      "a.ts:4:36:constant true → false",
    ]
  `);
});

test('the probes change no result, and report each mutant that would', () => {
  const mutants = generateMutants('a.ts', SOURCE);
  const reached = new Set<number>();
  const mutantProbes = new Probes((id) => reached.add(id));
  const resultOf = (source: string, call: string): unknown =>
    runInNewContext(`String((${source})${call})`, { mutantProbes, assert: () => undefined });
  for (const call of ['(0, 1)', '(1, 2)', '(2, 2)', '(1, 3)']) {
    reached.clear();
    mutantProbes.reset();
    const correct = resultOf(SOURCE, call);
    expect(resultOf(withProbes(SOURCE, mutants, 0), call)).toBe(correct);
    const unreached = mutants.filter((_, id) => !reached.has(id));
    expect(unreached).not.toEqual([]);
    expect(unreached.filter(({ edit }) => resultOf(applyEdits(SOURCE, [edit]), call) !== correct)).toEqual(
      [],
    );
  }
});

test('the main path has the files of the code map, and all its files exist', () => {
  const files = mainPathFiles(ROOT);
  expect(files).toEqual(expect.arrayContaining(['src/client/watch.ts', 'src/core/raft/read-index.ts']));
  expect(files.filter((file) => !existsSync(join(ROOT, file)))).toEqual([]);
});
