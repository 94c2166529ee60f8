import { deepEqual } from '../deep-equal.ts';
import type { ReferenceEntry } from '../monitors/reference.ts';
import { claim, toText } from '../violation.ts';

/** Compares the result of a command with the result that a model expects. @throws Violation that shows both */
export function claimResult(
  model: string,
  { index, logged: { body } }: Pick<ReferenceEntry, 'index' | 'logged'>,
  result: unknown,
  expected: unknown,
): void {
  const detail = (): string =>
    `entry ${index}, ${toText(body)}, gave ${formatResult(result)}, not ${formatResult(expected)}`;
  claim(deepEqual(result, expected), model, detail);
}

function formatResult(value: unknown): string {
  return typeof value === 'string' ? value : toText(value);
}
