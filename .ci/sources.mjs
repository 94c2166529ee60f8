/** Hashes of the sources, by which `.ci/run --resume` knows what has been edited. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const PRODUCT = /^((src|cli|cluster)\/.*(?<!\.md)|[^./][^/]*\.json)$/;
/** The module through which tests read the manual. */
const PAGES = 'test/system/manual/pages.ts';
/** These apply to every test file. */
const TEST_SETUP = ['test/vitest.config.ts', 'test/support/setup.ts', 'test/support/forbid-io.ts'];

/** The files as they were when this object was created. */
export class Sources {
  #files = new Map(listFiles('.').map((path) => [path, readSource(path)]));
  #paths = [...this.#files.keys()];

  /** Covers what must stay the same during a run: the product's code, and the names of the test files. */
  hashProduct() {
    const tests = this.#paths.filter((path) => path.endsWith('.test.ts'));
    return sha256(this.#hash(this.#paths.filter((path) => PRODUCT.test(path))) + tests.join());
  }

  hashAll() {
    return this.#hash(this.#paths);
  }

  /** Covers a test file, the helpers that it imports or starts, the data in its directory, and the manual if it reads that. */
  hashTest(test) {
    const modules = new Set([test, ...TEST_SETUP]);
    for (const path of modules) for (const each of this.#files.get(path)?.imports ?? []) modules.add(each);
    const directory = `${dirname(test)}/`;
    const data = this.#paths.filter((path) =>
      path.endsWith('.md') ? modules.has(PAGES) : path.startsWith(directory) && !path.endsWith('.ts'),
    );
    return this.#hash([...modules, ...data]);
  }

  #hash(paths) {
    return sha256(paths.map((path) => `${path} ${this.#files.get(path)?.hash}`).join());
  }
}

function listFiles(directory) {
  return readdirSync(directory, { withFileTypes: true })
    .filter(({ name }) => !/^(node_modules|dist|coverage|\.git|\.kvorum|.*\.log|.*\.tgz)$/.test(name))
    .flatMap((entry) => {
      const path = join(directory, entry.name);
      if (entry.isDirectory()) return listFiles(path);
      return entry.isFile() ? [path] : [];
    })
    .toSorted((one, other) => (one < other ? -1 : 1));
}

function readSource(path) {
  const bytes = readFileSync(path);
  const text = PRODUCT.test(path) ? '' : String(bytes);
  // A module names a program that it starts as it names an import: by a path relative to itself.
  const names = text.match(/(?<=')[^'\s]+\.ts(?=')/g) ?? [];
  return { hash: sha256(bytes), imports: names.map((name) => join(dirname(path), name)) };
}

function sha256(data) {
  return createHash('sha256').update(data).digest('hex');
}
