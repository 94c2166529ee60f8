import { expect, test } from 'vitest';
import { onAbort } from '../../../src/lib/process/on-abort.ts';

test('an object that is no signal fails each time at once, not when its action is unregistered', () => {
  const signal = {} as AbortSignal;
  expect(() => onAbort(signal, () => undefined)).toThrow(TypeError);
  expect(() => onAbort(signal, () => undefined)).toThrow(TypeError);
});
