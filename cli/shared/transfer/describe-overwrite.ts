import { shorten, toLine, toWord } from '../../output/output.ts';
import type { Mask } from '../mask-secrets.ts';

/** Maximum number of characters of each value. */
const SHOWN_LENGTH = 25;

/**
 * Returns the line of a confirmation prompt that shows a key's value before and after an import, without secrets.
 *
 * @param joint - what stands between the two values
 */
export function describeOverwrite(
  { keyBytes, value: before }: Parameters<Mask>[0],
  after: Uint8Array,
  mask: Mask,
  joint: string,
): string {
  const values = [before, after].map((value) => shorten(toLine(mask({ keyBytes, value })), SHOWN_LENGTH));
  return `${toWord(keyBytes)}: ${values.join(` ${joint} `)}`;
}
