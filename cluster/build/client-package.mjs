/** Completes the package `kvorum-client` around its bundle: the manifest, the types and the licence. */
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { minifySync } from 'rolldown/utils';

const WORKSPACE = join(import.meta.dirname, 'client');
/** Matches a statement of src/index.ts, or of its declarations, that exports a part of the server. */
const SERVER_EXPORT = /^export (?:type )?\{[^}]*\} from '\.\/node\/.*';\n/gm;
const RELATIVE_IMPORT = /(?:from |import\()['"](\.\.?\/[^'"]+)\.ts['"]/g;
/**
 * Where the entry points get their types. TypeScript takes the first target that exists, and so the types of `kvorum` if
 * that is installed too. Otherwise its classes and the client's would be incompatible, since they have private fields.
 */
const TYPE_IMPORTS = {
  '#index': ['kvorum', './dist/src/index.d.ts'],
  '#service': ['kvorum/service', './dist/src/service/join.d.ts'],
};

/** Makes src/index.ts the client's entry point, so that both packages get each new export. */
export const WITHOUT_SERVER = {
  name: 'without-server',
  load: {
    filter: { id: /[\\/]src[\\/]index\.ts$/ },
    handler: (id) => readWithoutServer(id),
  },
};

/** Matches a module of the libraries that are loaded on first use, and of which the bundle has a copy. */
const COPIED_LIBRARY = /[\\/]node_modules[\\/](?:typebox|age-encryption|@scure)[\\/]/;

/**
 * Keeps the package small. It minifies the chunks with those copies. The other CommonJS files, which only Jest and bundlers
 * load, lose their whitespace and keep their names.
 */
export const MINIFIED = {
  name: 'minified',
  renderChunk: {
    order: 'post',
    handler(code, { fileName, moduleIds }) {
      if (moduleIds.some((id) => COPIED_LIBRARY.test(id)))
        return minifySync(fileName, code, { mangle: { toplevel: true } }).code;
      return fileName.endsWith('.cjs')
        ? minifySync(fileName, code, { mangle: false, compress: false }).code
        : undefined;
    },
  },
};

/** Writes all files of the package in `target`, except its bundle. The declarations in dist/src must be built. */
export function writeClientFiles(root, target) {
  const whole = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const manifest = JSON.parse(readFileSync(join(WORKSPACE, 'package.json'), 'utf8'));
  const { name, private: _private, scripts: _scripts, dependencies, ...rest } = manifest;
  const { version, license, engines } = whole;
  const ranges = Object.fromEntries(
    Object.keys(dependencies).map((each) => [each, whole.dependencies[each]]),
  );
  const complete = { name, version, license, ...rest, imports: TYPE_IMPORTS, dependencies: ranges, engines };
  writeFileSync(join(target, 'package.json'), `${JSON.stringify(complete, undefined, 2)}\n`);
  copyFileSync(join(root, 'LICENSE'), join(target, 'LICENSE'));
  copyFileSync(join(WORKSPACE, 'README.md'), join(target, 'README.md'));
  copyDeclarations(root, target, ['dist/src/index.d.ts', 'dist/src/service/join.d.ts']);
  const index = readFileSync(join(target, 'dist/src/index.d.ts'), 'utf8');
  writeFileSync(
    join(target, 'dist/package/index.d.ts'),
    index.replaceAll(/ from '.*';$/gm, " from '#index';"),
  );
  writeFileSync(join(target, 'dist/package/service.d.ts'), "export * from '#service';\n");
}

/** Copies these declaration files, and all that they import. */
function copyDeclarations(root, target, entries) {
  const paths = new Set(entries.map((path) => join(path)));
  for (const path of paths) {
    const text = readWithoutServer(join(root, path));
    for (const [, imported] of text.matchAll(RELATIVE_IMPORT))
      paths.add(join(dirname(path), `${imported}.d.ts`));
    mkdirSync(dirname(join(target, path)), { recursive: true });
    writeFileSync(join(target, path), text);
  }
}

function readWithoutServer(path) {
  return readFileSync(path, 'utf8').replaceAll(SERVER_EXPORT, '');
}
