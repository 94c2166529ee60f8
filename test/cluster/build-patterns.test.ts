import { expect, test } from 'vitest';

test('the build fails on each pattern and rewrite that has matched nothing', async () => {
  const path = new URL('../../cluster/build/patterns.mjs', import.meta.url).href;
  const { checkPatterns, mustMatch, mustRewrite } = await import(path);
  const isInChunk = mustMatch('the chunk', ['/here/', '/moved/']);
  const rewrite = mustRewrite('the rewrite', (code: string) => code.replace('var', 'const'));
  expect([isInChunk('/here/a.ts'), isInChunk('/there/a.ts'), rewrite('let a')]).toEqual([
    true,
    false,
    'let a',
  ]);
  expect(checkPatterns).toThrow(/them:\nthe chunk: \/moved\/\nthe rewrite$/);
  expect([isInChunk('/moved/a.ts'), rewrite('var a')]).toEqual([true, 'const a']);
  expect(checkPatterns).not.toThrow();
});
