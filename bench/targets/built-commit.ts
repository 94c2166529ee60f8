import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';

/** This build's bundled library. Comparisons use it, since a client's speed changes the size of the nodes' batches. */
export const OWN_LIBRARY: string = resolve('dist/package/index.js');

const run = promisify(execFile);

/** The build of a commit, as its users would run it. */
export interface BuiltCommit {
  /** Path of the build's `kvorum` executable. */
  readonly program: string;
  /** Path of the module that an application imports as `kvorum`. */
  readonly library: string;
}

/**
 * Builds a commit from the history, and caches the build. That takes seconds, unless the commit locks other versions of
 * packages than this clone; then it needs the npm registry. Throws TypeError if the history has no such commit.
 */
export async function builtCommit(commit: string): Promise<BuiltCommit> {
  const root = await git('rev-parse', '--show-toplevel');
  const name = await git('rev-parse', '--verify', '--end-of-options', `${commit}^{commit}`).catch((cause) => {
    throw new TypeError(`the history has no commit ${commit}`, { cause });
  });
  // A build may load the packages of this clone, so it is outdated when they change.
  const packages = createHash('sha256')
    .update(readFileSync(join(root, 'package-lock.json')))
    .digest('hex');
  const directory = join(root, '.kvorum/builds', `${name}-${packages.slice(0, 8)}`);
  if (!existsSync(directory)) await build(root, name, directory);
  const { bin, exports } = manifestOf(directory);
  return { program: join(directory, bin.kvorum), library: join(directory, exports['.'].default) };
}

interface Manifest {
  readonly bin: { readonly kvorum: string };
  readonly exports: { readonly '.': { readonly default: string } };
}

type LockedPackages = Readonly<Record<string, { readonly version: string; readonly dev?: true }>>;

/** Builds in a temporary directory, so that no process uses an unfinished or interrupted build. */
async function build(root: string, name: string, directory: string): Promise<void> {
  mkdirSync(dirname(directory), { recursive: true });
  const unfinished = mkdtempSync(`${directory}-unfinished-`);
  const remove = (): void => rmSync(unfinished, { recursive: true, force: true });
  process.once('exit', remove);
  try {
    const source = join(unfinished, 'source');
    const archive = join(unfinished, 'source.tar');
    mkdirSync(source);
    // `git archive` includes only the directory in which it runs, so run it in the root.
    await git('-C', root, 'archive', '--output', archive, name);
    await run('tar', ['-xf', archive, '-C', source]);
    if (!(await buildWithoutInstall(root, source))) await run('npm', ['run', 'setup'], { cwd: source });
    // Another process may have built the same commit meanwhile.
    if (!existsSync(directory)) renameSync(source, directory);
  } finally {
    process.off('exit', remove);
    remove();
  }
}

/**
 * Builds without a type check, and with the packages of this clone, which Node finds in a folder above the build.
 * Returns false if the commit needs other packages.
 */
async function buildWithoutInstall(root: string, source: string): Promise<boolean> {
  const installed = lockedPackages(root);
  const isCompatible = Object.entries(lockedPackages(source)).every(([path, { version, dev }]) =>
    path in installed ? path === '' || installed[path]?.version === version : dev,
  );
  if (!isCompatible) return false;
  const bundler = ['cluster/build/bundle.mjs', 'cluster/bundle.mjs'].find((path) =>
    existsSync(join(source, path)),
  );
  const args = bundler === undefined ? compilerCommand(root, source) : [bundler];
  const { stdout, stderr } = await run(process.execPath, args, { cwd: source });
  chmodSync(join(source, manifestOf(source).bin.kvorum), 0o755);
  // If the commit imports a development dependency that this clone lacks, the bundler warns but does not fail.
  return !`${stdout}${stderr}`.includes('UNRESOLVED_IMPORT');
}

/** Configures the compiler for a commit without a bundler, and returns its command. It emits only the product's JavaScript. */
function compilerCommand(root: string, source: string): readonly string[] {
  const compilerOptions = {
    noCheck: true,
    types: [],
    declaration: false,
    isolatedDeclarations: false,
    sourceMap: false,
    incremental: false,
    tsBuildInfoFile: null,
  };
  const config = join(source, 'tsconfig.product.json');
  const include = ['src', 'cli', 'cluster'];
  writeFileSync(config, JSON.stringify({ extends: './tsconfig.json', compilerOptions, include }));
  return [join(root, 'node_modules/typescript/bin/tsc'), '-p', config];
}

function manifestOf(directory: string): Manifest {
  return JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as Manifest;
}

function lockedPackages(directory: string): LockedPackages {
  const text = readFileSync(join(directory, 'package-lock.json'), 'utf8');
  return (JSON.parse(text) as { readonly packages: LockedPackages }).packages;
}

async function git(...args: readonly string[]): Promise<string> {
  return (await run('git', args, { cwd: import.meta.dirname })).stdout.trim();
}
