import { cpSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { shell } from '../support/shell.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { ROOT } from '../system/manual/pages.ts';

test('the bundle is built from exactly the files that .dockerignore admits', async () => {
  const rules = readFileSync(join(ROOT, '.dockerignore'), 'utf8').match(/^[^#\s].*/gm) ?? [];
  const names = rules.flatMap((rule) => /^!([\w./-]+)$/.exec(rule)?.[1] ?? []);
  const suffixes = rules.flatMap((rule) => /^\*\*\/\*(\.\w+)$/.exec(rule)?.[1] ?? []);
  // The copy below is exact only for rules of these forms, in this order.
  expect(rules).toEqual([
    '*',
    ...names.map((name) => `!${name}`),
    ...suffixes.map((suffix) => `**/*${suffix}`),
  ]);
  const context = temporaryDirectory();
  const filter = (path: string): boolean => !suffixes.some((suffix) => path.endsWith(suffix));
  for (const name of names) cpSync(join(ROOT, name), join(context, name), { recursive: true, filter });
  symlinkSync(join(ROOT, 'node_modules'), join(context, 'node_modules'));
  await shell(process.execPath, join(context, 'cluster/build/bundle.mjs'));
  expect(await shell(process.execPath, join(context, 'dist/package/kvorum.cjs'), '--version')).toMatch(
    /\d+\.\d+\.\d+/,
  );
});
