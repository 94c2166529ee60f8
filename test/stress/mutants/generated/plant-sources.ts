/** Loaded with `--import`, this makes Node.js run the sources that `TestRunner` has written to its directory. */

import { appendFileSync, readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { join } from 'node:path';
import { Probes } from './probes.ts';

const directory = decodeURIComponent(new URL(import.meta.url).search.slice(1));
const sources = JSON.parse(readFileSync(join(directory, 'sources'), 'utf8')) as Record<string, string>;

const mutantProbes = new Probes((id) => appendFileSync(join(directory, 'journal'), `{"reached":${id}}\n`));
Object.assign(globalThis, { mutantProbes, mutantDirectory: directory });

registerHooks({
  load(url, context, nextLoad) {
    const source = sources[url];
    return source === undefined
      ? nextLoad(url, context)
      : { format: 'module-typescript', source, shortCircuit: true };
  },
});
