import type { Option } from 'commander';
import { expect, test } from 'vitest';
import { allOptions, typed } from '../all-options.ts';

const options = await allOptions();

test('every default that a help page shows can be typed, and parses to the same value', () => {
  const shown = options.filter(({ option }) => option.defaultValue !== undefined && !option.isBoolean());
  expect(shown.length).toBeGreaterThan(20);
  expect(shown.map(({ flag, option }) => [flag, typed(option, shownDefault(option))])).toEqual(
    shown.map(({ flag, option }) => [flag, option.defaultValue]),
  );
});

test('every default mentioned in a description can be typed', () => {
  const described = options.flatMap(({ flag, option }) => {
    const [, text] = /\(default: (?:.* or )?(\d\S*)\)/.exec(option.description) ?? [];
    return text === undefined ? [] : [{ flag, option, text }];
  });
  expect(described.map(({ flag }) => flag)).toContain('kvorum service add --ttl');
  for (const { option, text } of described) expect(typed(option, text)).toBeDefined();
});

/** Returns the default as the help page shows it. */
function shownDefault({ defaultValue, defaultValueDescription }: Option): string {
  return (
    defaultValueDescription ??
    (typeof defaultValue === 'string' ? defaultValue : JSON.stringify(defaultValue))
  );
}
