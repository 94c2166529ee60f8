import { expect, test } from 'vitest';
import { YamlText } from '../../../src/lib/config/yaml-text.ts';

const uses = (name: string, count: number) => `[${`*${name}, `.repeat(count)}]`;

test('an anchor can be used a thousand times', () => {
  expect(new YamlText(`- &a [GET]\n- ${uses('a', 1_000)}`).value()).toEqual([
    ['GET'],
    Array.from({ length: 1_000 }, () => ['GET']),
  ]);
});

test.each([
  ['a large anchor', `- &a ${'x'.repeat(10_000)}\n- ${uses('a', 1_000)}`],
  [
    'nested anchors',
    Array.from({ length: 9 }, (_, at) => `- &a${at} ${at === 0 ? 'x' : uses(`a${at - 1}`, 9)}`).join('\n'),
  ],
])('the expansion of %s is refused', (_, text) => {
  expect(() => new YamlText(text).value()).toThrow(ReferenceError);
});

test('a no-break space stays in a quoted value, and is a space elsewhere', () => {
  const text = `a:~"10~€"\nb:\n~~c: ['~x',~y~z]\n~~"d~e": "one~\n~~~~two" #~f`.replaceAll('~', '\u00a0');
  expect(new YamlText(text).value()).toEqual({
    a: '10\u00a0€',
    b: { c: ['\u00a0x', 'y z'], 'd\u00a0e': 'one\u00a0 two' },
  });
});
