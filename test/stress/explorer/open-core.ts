import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Raft } from '../../../src/core/raft/raft.ts';
import { assert } from '../../../src/lib/base/assert.ts';

/** Directories in src that make up the core. */
const RINGS = ['lib/base', 'core/raft'];

/**
 * Loads the compiled core with its private fields made public, so that its state can be copied and compared field by
 * field. No field is listed manually, so new fields are covered automatically. The code is otherwise unchanged.
 *
 * @param build - directory with the output of `tsc`: `dist`, or the build of a mutant
 */
export async function loadOpenCore(build: string): Promise<typeof Raft> {
  const directory = mkdtempSync(join(tmpdir(), 'kvorum-open-core-'));
  try {
    writeFileSync(join(directory, 'package.json'), '{"type":"module"}');
    for (const ring of RINGS) openRing(join(build, 'src', ring), join(directory, ring));
    const module: unknown = await import(pathToFileURL(join(directory, 'core/raft/raft.js')).href);
    return (module as { readonly Raft: typeof Raft }).Raft;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function openRing(from: string, to: string): void {
  cpSync(from, to, { recursive: true, filter: (file) => !file.endsWith('.map') });
  mkdirSync(to, { recursive: true });
  for (const file of readdirSync(to)) {
    if (!file.endsWith('.js')) continue;
    const text = readFileSync(join(to, file), 'utf8');
    // A getter may have the name of its private field, so the public name begins with `$`.
    const opened = text.replace(/\n\/\/# sourceMappingURL=.*/, '').replaceAll(/#([a-zA-Z]\w*)/g, '$$$1');
    assert(!/\bimport\(/.test(opened), 'the core imports nothing at run time');
    writeFileSync(join(to, file), opened);
  }
}
