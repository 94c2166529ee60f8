/** Global setup: tests of processes run the bundle, and others read the declarations, so both must match the sources. */

import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { TestProject } from 'vitest/node';

const SETUP = fileURLToPath(new URL('../../cluster/build/setup.mjs', import.meta.url));

export function setup(root: TestProject): void {
  const isCheck = root.vitest.projects.every(({ name }) => name === 'check');
  const words = [SETUP, '--no-install', ...(isCheck ? ['--only', 'declarations'] : [])];
  const build = (): void => void execFileSync(process.execPath, words, { stdio: 'inherit' });
  build();
  root.onTestsRerun(build);
}
