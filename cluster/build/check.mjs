/**
 * `npm run check`, after setup.mjs: checks the types, lints the changed files, and runs the
 * fast tests, all at the same time. Arguments go to vitest.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';

const sources = changedFiles().filter((path) => /\.(?:tsx?|mjs)$/.test(path) && existsSync(path));
const TESTS = ['run', '--config', 'test/vitest.config.ts', '--project', 'check'];

// Use one worker per CPU. Fast tests rarely wait, so more workers would only load and optimize the same modules again.
process.env.VITEST_MAX_WORKERS ??= String(availableParallelism());

const failures = await Promise.all([
  run('tests', 'node_modules/vitest/vitest.mjs', [...TESTS, ...process.argv.slice(2)]),
  sources.length === 0
    ? []
    : run('lint', 'node_modules/oxlint/bin/oxlint', ['--type-aware', '--deny-warnings', ...sources]),
  run('types', process.env.npm_execpath, ['run', '--silent', 'types']),
]);
for (const name of failures.flat()) {
  console.error(`failed: ${name}`);
  process.exitCode = 1;
}

/** Returns the files that are untracked, uncommitted, or changed by commits that the upstream branch lacks. */
function changedFiles() {
  const [base = 'HEAD'] = git('merge-base', 'HEAD', '@{upstream}');
  return [...git('diff', '--name-only', base), ...git('ls-files', '--others', '--exclude-standard')];
}

function git(...args) {
  return spawnSync('git', args, { encoding: 'utf8' }).stdout?.match(/.+/g) ?? [];
}

/** Runs a Node.js program. Returns `[name]` if it fails. */
async function run(name, program, args) {
  const child = spawn(process.execPath, [program, ...args], { stdio: 'inherit' });
  const [status] = await once(child, 'exit');
  return status === 0 ? [] : [name];
}
