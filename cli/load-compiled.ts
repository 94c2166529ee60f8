/**
 * Loads a CommonJS file using V8's code cache from an earlier start. Without the cache, parsing and compiling take a
 * third of the run time of a short command. Unlike Node's `enableCompileCache`, it removes old cache files.
 */
import { createHash, hash } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createRequire, Module } from 'node:module';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { Script } from 'node:vm';
import { DAY_MS } from '../src/lib/base/time-units.ts';

/** Cache files older than this, in ms, are removed. They may belong to a package that is no longer installed. */
const AGE_MAX_MS = 30 * DAY_MS;

/** Length of a SHA-256 digest. */
const DIGEST_BYTES = 32;

/** Loads the file and returns its exports. Other modules that require the file get the same exports. */
export function loadCompiled(file: string): unknown {
  const bytes = readFileSync(file);
  // An upgrade may replace the file while this process runs, so the cache is keyed by what is compiled here.
  const compiled = hash('sha256', bytes, 'buffer');
  // The build output is pure ASCII, and latin1 is the fastest encoding to read.
  const source = `(function (exports, require, module, __filename, __dirname, __import) {${bytes.toString('latin1')}\n})`;
  const cachedData = readCodeCache(file, compiled);
  const script = new Script(source, { filename: file, ...(cachedData && { cachedData }) });
  if (cachedData === undefined || script.cachedDataRejected === true) {
    // Writes the cache at exit, when V8 has compiled every function that was called. Skips this after a failed run,
    // which would leave some functions uncompiled.
    process.once('exit', (status) => {
      if (status === 0) writeCodeCache(file, compiled, script);
    });
  }
  const require = createRequire(file);
  const module = new Module(file);
  require.cache[file] = module;
  const run = script.runInThisContext() as (...surroundings: readonly unknown[]) => void;
  // A script's own `import()` is experimental and prints a warning, so the build replaces it with `__import()`.
  run(module.exports, require, module, file, dirname(file), (id: string) => import(id));
  module.loaded = true;
  return module.exports;
}

function readCodeCache(file: string, compiled: Uint8Array): Buffer | undefined {
  try {
    const path = codeCachePath(file);
    if (!isOwnedByUser(path)) return undefined;
    const cached = readFileSync(path);
    const code = cached.subarray(DIGEST_BYTES);
    return digestOf(compiled, code).equals(cached.subarray(0, DIGEST_BYTES)) ? code : undefined;
  } catch {
    return undefined; // There is no cached code yet.
  }
}

/** Caches the code for the next start. Failures, such as a full disk, are ignored, since the cache is optional. */
function writeCodeCache(file: string, compiled: Uint8Array, script: Script): void {
  try {
    // Skips the cache under `sudo`: it would create a directory owned by root in another user's home, and that user
    // could not write to it.
    if (!isOwnedByUser(cacheRoot())) return;
    const path = codeCachePath(file);
    const directory = dirname(path);
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    for (const name of readdirSync(directory)) removeIfOld(join(directory, name));
    const draft = `${path}.${process.pid}`;
    try {
      const code = script.createCachedData();
      writeFileSync(draft, Buffer.concat([digestOf(compiled, code), code]), { mode: 0o600 });
      renameSync(draft, path);
    } catch {
      rmSync(draft, { force: true });
    }
  } catch {
    // The error is ignored: without a cache file, the next start compiles the code again.
  }
}

function removeIfOld(path: string): void {
  if (Date.now() - statSync(path).mtimeMs > AGE_MAX_MS) rmSync(path, { force: true });
}

/**
 * Detects a changed source, of which V8 checks only the length, and corrupt cached code, which V8 would run without a check.
 *
 * @param compiled - digest of the source
 */
function digestOf(compiled: Uint8Array, code: Uint8Array): Buffer {
  return createHash('sha256').update(compiled).update(code).digest();
}

/** Whether only the current user can write to the file or directory. Code cached by another user must never run. */
function isOwnedByUser(path: string): boolean {
  const { uid, mode } = statSync(path);
  return process.getuid === undefined || (uid === process.getuid() && (mode & 0o022) === 0);
}

function cacheRoot(): string {
  return process.env['XDG_CACHE_HOME'] || homedir();
}

function codeCachePath(file: string): string {
  const directory = process.env['XDG_CACHE_HOME'] ? 'kvorum' : join('.cache', 'kvorum');
  // The package can be installed once per project, and V8 rejects code that was compiled under other flags.
  const key = JSON.stringify([file, process.execArgv]);
  const keyHash = hash('sha256', key).slice(0, 12);
  return join(cacheRoot(), directory, `${process.version}-${process.arch}-${keyHash}.code`);
}
