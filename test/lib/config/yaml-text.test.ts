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
