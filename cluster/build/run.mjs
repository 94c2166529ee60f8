/**
 * `npm run stress -- NAME [FLAGS]` and `npm run bench -- [NAME] [FLAGS]`: runs setup.mjs, then the program NAME from
 * programs.json.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { enableCompileCache } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/** Exit status for wrong usage, the same as that of `kvorum`. */
const BAD_USAGE = 2;

const [script, ...args] = process.argv.slice(2);
const programs = JSON.parse(readFileSync(join(import.meta.dirname, 'programs.json'), 'utf8'))[script];
// NAME defaults to `compare`, which exists only for `bench`.
const name = args[0]?.startsWith('-') === false ? args.shift() : 'compare';

if (!Object.hasOwn(programs, name)) {
  console.error(`npm run ${script} -- NAME [FLAGS]\n`);
  for (const [each, [, purpose]] of Object.entries(programs)) console.error(`  ${each.padEnd(17)}${purpose}`);
  process.exit(args.includes('--help') ? 0 : BAD_USAGE);
}

const { status } = spawnSync(process.execPath, [join(import.meta.dirname, 'setup.mjs')], {
  stdio: 'inherit',
});
if (status !== 0) process.exit(status ?? 1);

// Stripping the types of all sources takes seconds, so the result is cached. The processes of a stress program share the
// cache, but those of a benchmark must start as they do for users.
enableCompileCache();
if (script === 'stress') process.env.NODE_COMPILE_CACHE ??= join(tmpdir(), 'node-compile-cache');

// The program runs in this process, so that it receives signals directly.
const program = join(import.meta.dirname, '../..', `${programs[name][0]}.ts`);
process.argv = [process.execPath, program, ...args];
await import(pathToFileURL(program).href);
