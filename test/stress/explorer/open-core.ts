import { globSync, mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Raft } from '../../../src/core/raft/raft.ts';
import { assert } from '../../../src/lib/base/assert.ts';
import { mutatedSources, readMutant } from '../mutants/mutant.ts';

const ROOT = resolve(import.meta.dirname, '../../..');
/** The files that make up the core. */
const CORE = 'src/{lib/base,core/raft}/**/*.ts';

/**
 * Loads the core with its private fields made public, so that its state can be copied and compared field by
 * field. No field is listed manually, so new fields are covered automatically. The code is otherwise unchanged.
 *
 * @param mutant - name of a mutant to apply
 */
export async function loadOpenCore(mutant?: string): Promise<typeof Raft> {
  const mutated = mutant === undefined ? undefined : mutatedSources(ROOT, readMutant(ROOT, mutant));
  using directory = mkdtempDisposableSync(join(tmpdir(), 'kvorum-open-core-'));
  writeFileSync(join(directory.path, 'package.json'), '{"type":"module"}');
  for (const file of globSync(CORE, { cwd: ROOT })) {
    const text = mutated?.get(file) ?? readFileSync(join(ROOT, file), 'utf8');
    assert(!/\bimport\(/.test(text), 'the core imports nothing at run time');
    const copy = join(directory.path, file);
    mkdirSync(dirname(copy), { recursive: true });
    // A getter may have the name of its private field, so the public name begins with `$`.
    writeFileSync(copy, text.replaceAll(/#([a-zA-Z]\w*)/g, '$$$1'));
  }
  const module: unknown = await import(pathToFileURL(join(directory.path, 'src/core/raft/raft.ts')).href);
  return (module as { readonly Raft: typeof Raft }).Raft;
}
