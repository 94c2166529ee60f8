import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { mutatedSources, readMutant } from './mutant.ts';

const run = promisify(execFile);

/** Options to compile one file without type checks, because a mutant may leave something unused. */
const OPTIONS = [
  '--ignoreConfig',
  '--noCheck',
  '--noResolve',
  '--target',
  'es2023',
  '--module',
  'nodenext',
  '--rewriteRelativeImportExtensions',
  '--verbatimModuleSyntax',
];

/** Everything that a unit test reads besides `dist/src`. Processes started from `dist/package` lack the mutant. */
const SOURCES: readonly string[] = [
  'src',
  'test',
  'cli',
  'cluster',
  'bench',
  'dist/test',
  'dist/package',
  'tsconfig.json',
];

/**
 * Copies the build in `root/dist` together with these files, by default all that unit tests need.
 *
 * Returns a new directory with its own `dist`. The caller must remove it.
 */
export function copyBuild(root: string, files: readonly string[] = SOURCES): string {
  const scratch = mkdtempSync(join(tmpdir(), 'kvorum-mutant-'));
  for (const each of ['dist/src', 'package.json', ...files]) {
    mkdirSync(join(scratch, each, '..'), { recursive: true });
    cpSync(join(root, each), join(scratch, each), { recursive: true });
  }
  symlinkSync(join(root, 'node_modules'), join(scratch, 'node_modules'));
  return scratch;
}

/**
 * Applies one mutant to a copy of the build; see `copyBuild`. Only the files that the mutant changes are compiled. With
 * `sources`, unit tests can also run in the copy.
 */
export async function applyMutant(
  root: string,
  name: string,
  { sources = false }: { readonly sources?: boolean } = {},
): Promise<string> {
  const mutated = mutatedSources(root, readMutant(root, name));
  const files = [...mutated.keys()];
  const scratch = copyBuild(root, sources ? SOURCES : files);
  for (const [file, source] of mutated) writeFileSync(join(scratch, file), source);
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  const directories = ['--rootDir', scratch, '--outDir', join(scratch, 'dist')];
  await run(process.execPath, [tsc, ...OPTIONS, ...directories, ...files.map((file) => join(scratch, file))]);
  return scratch;
}
