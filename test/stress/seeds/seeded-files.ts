import { globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { withSlashes } from '../../support/posix-paths.ts';
import { IO, SLOW } from '../../support/test-files.ts';

/** Tests get the seed from fast-check, which test/support/setup.ts configures, or from the environment. */
const USES_SEED = /'fast-check'|\bSEED\b/;

/** Returns the fast test files that use the seed, themselves or through a helper. The paths are relative to `root`. */
export function findSeededFiles(root: string): readonly string[] {
  const texts = new Map(
    globSync('test/**/*.ts', { cwd: root }).map((file) => [file, readFileSync(join(root, file), 'utf8')]),
  );
  const usesSeed = (test: string): boolean => {
    const modules = new Set([test]);
    for (const file of modules) {
      const text = texts.get(file) ?? '';
      if (USES_SEED.test(text)) return true;
      for (const path of text.match(/(?<=from ')\.[^']+/g) ?? []) modules.add(join(dirname(file), path));
    }
    return false;
  };
  const fast = globSync('test/**/*.test.ts', { cwd: root, exclude: [...IO, ...SLOW] });
  return fast.filter(usesSeed).map(withSlashes).toSorted();
}
