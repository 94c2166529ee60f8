import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { context } from '../context.ts';

/**
 * Resolves a value argument: `-` reads standard input, and `@file` reads that file. Any other value is literal, as is a
 * value directly after `--`.
 */
export async function readValue(word: string): Promise<string | Uint8Array> {
  if (isLiteral(context().args)) return word;
  if (word === '-') return buffer(context().stdin);
  if (word.startsWith('@')) return readFile(word.slice(1));
  return word;
}

/**
 * Whether `--` directly precedes the value (the last argument), which makes it literal. In `-- KEY VALUE`, the form
 * needed for a key that starts with `-`, the value can still be `@file`.
 */
function isLiteral(words: readonly string[]): boolean {
  const end = words.indexOf('--');
  return end !== -1 && end === words.length - 2;
}
