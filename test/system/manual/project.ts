import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type CodeBlock, ROOT } from './pages.ts';

/** Names that a short example may use without defining them, because the page has just introduced them. */
const AMBIENT = `import type { Client } from 'kvorum';
declare global {
  const client: Client;
}
`;

const OPTIONS = {
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  target: 'es2022',
  lib: ['es2023', 'esnext.disposable'],
  module: 'nodenext',
  types: ['node'],
};

/** Options under which the compiler accepts only TypeScript that Node.js runs by stripping its types. */
export const STRIPPABLE: object = {
  erasableSyntaxOnly: true,
  verbatimModuleSyntax: true,
  rewriteRelativeImportExtensions: true,
};

/** Creates a new project in an empty directory, as a reader would: with the package and a strict compiler. */
export function createProject(directory: string): void {
  writeFileSync(join(directory, 'package.json'), '{ "type": "module" }');
  mkdirSync(join(directory, 'node_modules/@types'), { recursive: true });
  symlinkSync(join(ROOT, 'node_modules/@grpc'), join(directory, 'node_modules/@grpc'));
  symlinkSync(join(ROOT, 'node_modules/zod'), join(directory, 'node_modules/zod'));
  symlinkSync(ROOT, join(directory, 'node_modules/kvorum'));
  symlinkSync(join(ROOT, 'node_modules/@types/node'), join(directory, 'node_modules/@types/node'));
  writeFileSync(join(directory, 'ambient.d.ts'), AMBIENT);
}

/** Writes a block into its page's directory, at the same line number as on the page. Returns the file's path. */
export function writeBlock(directory: string, { page, line, language, text, file }: CodeBlock): string {
  const pageDirectory = join(directory, page.replaceAll('/', '-'));
  mkdirSync(pageDirectory, { recursive: true });
  const path = join(pageDirectory, file ?? `line-${line}.${language}`);
  writeFileSync(path, `${'\n'.repeat(line)}${text}\nexport {};\n`);
  return path;
}

/** Compiles the project's TypeScript, and returns the compiler's output lines. */
export function compile(directory: string, options: { readonly noEmit: boolean }): readonly string[] {
  writeFileSync(
    join(directory, 'tsconfig.json'),
    JSON.stringify({ compilerOptions: { ...OPTIONS, ...options } }),
  );
  const tsc = join(ROOT, 'node_modules/typescript/bin/tsc');
  try {
    execFileSync(process.execPath, [tsc, '-p', directory], { cwd: directory, encoding: 'utf8' });
    return [];
  } catch (error) {
    return (error as { readonly stdout: string }).stdout.split('\n').filter((line) => line !== '');
  }
}
