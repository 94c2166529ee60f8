/**
 * `npm run bench -- instructions [--against COMMIT] [--only NAME,…] [--json]` counts the instructions that three replicas
 * need for one operation, with valgrind. Unlike times, counts repeat on a busy host, so they show small gains.
 */

import { execFile, spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join, relative, resolve, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { type Plugin, rolldown } from 'rolldown';
import { HEAP_FLAGS } from '../cluster/spawn-node.ts';
import { type Operation, OPERATIONS } from './instructions/operations.ts';
import { aligned } from './report/table.ts';
import { scriptFlags } from './script-flags.ts';
import { builtCommit } from './targets/built-commit.ts';

/** Compilations and full garbage collections are left out: they are rare and large, so chance would decide their share. */
const VALGRIND_FLAGS = [
  '--tool=callgrind',
  '--instr-atstart=no',
  '--dump-before=uv_loadavg',
  '--toggle-collect=v8::internal::Compiler::CompileOptimized*',
  '--toggle-collect=v8::internal::Heap::MarkCompact()',
  '--collect-atstart=yes',
];
/** With these, V8 compiles and collects garbage at the same points in every run. */
const PREDICTABLE_FLAGS = ['--predictable', '--no-incremental-marking', '--hash-seed=1', '--random-seed=1'];
/** Prevents `rep movsb` and `rep stosb`, for which valgrind counts one instruction per byte. */
const GLIBC_TUNABLES =
  'glibc.cpu.x86_rep_movsb_threshold=0x7fffffff:glibc.cpu.x86_rep_stosb_threshold=0x7fffffff';
const OWN_ROOT = resolve('.');
const NAMES = Object.keys(OPERATIONS);

const flags = scriptFlags('bench -- instructions', {
  only: { type: 'string', default: NAMES.join(',') },
  against: { type: 'string' },
  json: { type: 'boolean', default: false },
});
const selected = flags.only
  .split(',')
  .map((name) => ({ name, ...(OPERATIONS[name] ?? refuse(`--only takes ${NAMES.join(', ')}`)) }));
if (spawnSync('valgrind', ['--version']).status !== 0) refuse('valgrind is not on the PATH: install it');
const programs = [await bundle(OWN_ROOT, 'own')];
if (flags.against !== undefined) programs.push(await bundleCommit(flags.against));

const rows = [];
for (const operation of selected) {
  const { name, description } = operation;
  console.error(`[${rows.length + 1}/${selected.length}] ${name}: ${description}`);
  const [instructions = 0, other] = await Promise.all(programs.map((each) => count(each, name, operation)));
  rows.push({ name, instructions, other });
}
const head = ['OPERATION', 'INSTRUCTIONS', ...(flags.against === undefined ? [] : [flags.against, 'RATIO'])];
const cells = rows.map(({ name, instructions, other }) => [
  name,
  instructions.toLocaleString('en'),
  ...(other === undefined ? [] : [other.toLocaleString('en'), (instructions / other).toFixed(3)]),
]);
console.log(
  flags.json
    ? JSON.stringify({ node: process.version, against: flags.against, rows })
    : aligned([head, ...cells], (row) => row.join('  ').trimEnd()),
);

async function count(program: string, name: string, { steps, perStep }: Operation): Promise<number> {
  const node = [process.execPath, ...HEAP_FLAGS, ...PREDICTABLE_FLAGS, program, name];
  const env = { PATH: process.env['PATH'], GLIBC_TUNABLES };
  const profile = `${program}.${name}`;
  // Callgrind numbers its dumps. The first ends where the counted steps begin, so the second contains them.
  const counted = `${profile}.2`;
  rmSync(counted, { force: true });
  await promisify(execFile)('valgrind', [...VALGRIND_FLAGS, `--callgrind-out-file=${profile}`, ...node], {
    env,
  });
  const total = /^totals: (\d+)/m.exec(readFileSync(counted, 'utf8'))?.[1];
  if (total === undefined) throw new Error(`${counted} has no total`);
  return Math.round(Number(total) / (steps * perStep));
}

async function bundleCommit(commit: string): Promise<string> {
  try {
    return await bundle(resolve((await builtCommit(commit)).library, '../../..'), 'other');
  } catch (error) {
    return refuse(`cannot count ${commit}; name a commit of release 0.18 or later. ${String(error)}`);
  }
}

/** Bundles this benchmark with the sources of a checkout, as that bundles its node. Returns the program's path. */
async function bundle(root: string, name: string): Promise<string> {
  const plugins = pathToFileURL(join(root, 'cluster/build/start-plugins.mjs')).href;
  const { NUMBERS_AS_CONSTANTS } = (await import(plugins)) as { readonly NUMBERS_AS_CONSTANTS: Plugin };
  const sources: Plugin = {
    name: 'sources',
    resolveId: (id, importer = '') => {
      const path = relative(OWN_ROOT, resolve(dirname(importer), id));
      return id.startsWith('.') && path.startsWith(`src${sep}`) ? join(root, path) : undefined;
    },
    // A checkout of release 0.23 or earlier has no meter.
    load: (id) =>
      id.endsWith('create-meters.ts') && !existsSync(join(root, 'src/node/costs'))
        ? 'export const createMeters = () => ({});'
        : undefined,
  };
  await using built = await rolldown({
    input: 'bench/instructions/counted-process.ts',
    external: [/^node:/, /^(level|@node-rs)\b/, 'msgpackr-extract', 'bufferutil', 'utf-8-validate'],
    platform: 'node',
    transform: { target: 'node26' },
    plugins: [sources, NUMBERS_AS_CONSTANTS],
    logLevel: 'warn',
  });
  const file = resolve('.kvorum/instructions', `${name}.cjs`);
  await built.write({ file, format: 'cjs', comments: false, codeSplitting: false });
  return file;
}

function refuse(why: string): never {
  console.error(why);
  process.exit(2);
}
