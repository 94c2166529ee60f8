import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { shellQuote } from '../../src/lib/text/shell-quote.ts';
import { context } from '../context.ts';
import { EXIT } from '../output/exit-status.ts';
import { CommandFailure } from '../output/failure.ts';

/**
 * Resolves a value argument: `-` reads standard input, and `@file` reads that file. Any other value is literal, as is a
 * value directly after `--`.
 */
export async function readValue(word: string): Promise<string | Uint8Array> {
  if (isLiteral(context().args)) return word;
  if (word === '-') return buffer(context().stdin);
  if (!word.startsWith('@')) return word;
  return readFile(word.slice(1)).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    const advice = `A value that starts with @ names a file. To use the text itself, end the command with: -- ${shellQuote(word)}`;
    throw new CommandFailure(
      error.code,
      EXIT.badUsage,
      `no such file: ${JSON.stringify(word.slice(1))}`,
      advice,
    );
  });
}

/**
 * Whether `--` directly precedes the value (the last argument), which makes it literal. In `-- KEY VALUE`, the form
 * needed for a key that starts with `-`, the value can still be `@file`.
 */
function isLiteral(args: readonly string[]): boolean {
  const end = args.indexOf('--');
  return end !== -1 && end === args.length - 2;
}
