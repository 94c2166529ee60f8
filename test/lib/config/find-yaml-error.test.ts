import { expect, test } from 'vitest';
import { findYamlError } from '../../../src/lib/config/find-yaml-error.ts';

test.each([
  ['a: 1\nb: { a: 1, "a": 2 }', 'Map keys must be unique at line 2, column 12'],
  ['a: 1\n---\na: 1\n1: x\n"1": y', undefined],
  ['a: &x 1\nb: *x\nc: !Ref d', undefined],
  ['a: &x 1\n---\nb: *x', 'An alias has no earlier anchor at line 3, column 4'],
  ['a: *x\nb: &x 1', 'An alias has no earlier anchor at line 1, column 4'],
])('%j has the error %s', (text, error) => {
  expect(findYamlError(text)).toBe(error);
});
