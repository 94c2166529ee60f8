import { tryOr } from '../base/try-or.ts';
import { plural } from '../text/plural.ts';
import { diffLines } from './diff-lines.ts';

/**
 * Returns a line-by-line diff of two different values, as `diffLines` does. Text is a string, any other value is given
 * by its size in bytes, and a missing value is undefined.
 */
export function diffValues(
  before: string | number | undefined,
  after: string | number | undefined,
): readonly string[] {
  if (typeof before === 'number' || typeof after === 'number')
    return [...linesOf(before).map((line) => `- ${line}`), ...linesOf(after).map((line) => `+ ${line}`)];
  const lines = diffLines(linesOf(before), linesOf(after));
  if (before === undefined || after === undefined || before.endsWith('\n') === after.endsWith('\n'))
    return lines;
  return [...lines, `\\ the final line break is ${after.endsWith('\n') ? 'added' : 'removed'}`];
}

/** Returns a value in the form that `diffValues` takes. */
export function textOrSize(value: Uint8Array | undefined): string | number | undefined {
  return (
    value &&
    tryOr<string | number>(
      () => new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(value),
      value.length,
    )
  );
}

function linesOf(value: string | number | undefined): readonly string[] {
  if (typeof value === 'number') return [`(${plural(value, 'byte')} of binary data)`];
  return value === undefined || value === '' ? [] : value.replace(/\n$/, '').split('\n');
}
