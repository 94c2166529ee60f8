/** Loaded with `--import`, this makes Node.js run the mutant that the URL's query names, instead of the correct sources. */

import { registerHooks } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { mutatedSources, readMutant } from './mutant.ts';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));

const name = new URL(import.meta.url).search.slice(1);
const files = name === '' ? [] : [...mutatedSources(ROOT, readMutant(ROOT, name))];
const sources = new Map(files.map(([file, source]) => [pathToFileURL(join(ROOT, file)).href, source]));

registerHooks({
  load(url, context, nextLoad) {
    const source = sources.get(url);
    return source === undefined
      ? nextLoad(url, context)
      : { format: 'module-typescript', source, shortCircuit: true };
  },
});
