/**
 * Runs the tests that depend on inner parts of Node on several versions of it: all of them, or those that are named, as in
 * `node test/support/on-nodes.mjs 24`. They are the project `nodes` in vitest.config.ts, from which paths select.
 * `--download` only installs the versions.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';

const VERSIONS = ['20', '22', '24', '26'];
const ROOT = resolve(import.meta.dirname, '../..');
/** The npm package that contains Node for this platform. */
const PACKAGE = `node-${process.platform}-${process.arch}`.replace('darwin-arm64', 'bin-darwin-arm64');
const TESTS = ['run', '--config', 'test/vitest.config.ts', '--project', 'nodes'];

const { values, positionals } = parseArgs({
  options: { download: { type: 'boolean' } },
  allowPositionals: true,
});
const files = positionals.filter((word) => word.includes('/'));
const requested = positionals.filter((word) => !files.includes(word));
for (const version of requested.length === 0 ? VERSIONS : requested) {
  const directory = join(ROOT, 'node_modules', '.cache', `node-${version}`);
  const bin = join(directory, 'node_modules', '.bin');
  const node = join(bin, 'node');
  if (!existsSync(node))
    run('npm', ['install', '--no-audit', '--no-fund', '--prefix', directory, `${PACKAGE}@${version}`]);
  if (values.download) continue;
  console.log(`--- Node ${version}`);
  // Tests also spawn processes by the name `node`.
  const PATH = `${bin}${delimiter}${process.env.PATH}`;
  run(node, [join(ROOT, 'node_modules', 'vitest', 'vitest.mjs'), ...TESTS, ...files], {
    ...process.env,
    PATH,
  });
}

function run(command, flags, env = process.env) {
  const { status } = spawnSync(command, flags, { cwd: ROOT, env, stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}
