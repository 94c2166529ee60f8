import { createReadStream } from 'node:fs';
import { decodeStream, InvalidTextError } from '../../src/lib/files/decode-text.ts';
import { context } from '../context.ts';
import { badUsage } from '../output/failure.ts';

const ADVICE = 'save it as UTF-8, or name its encoding, as in --encoding windows-1252 or --encoding utf-16le';

/**
 * Yields the text of a file in chunks, for a command that has the flag `--encoding`.
 *
 * @param file - path, or `-` for standard input
 * @throws CommandFailure BAD_USAGE with the first line that is invalid in the encoding
 */
export async function* readTextChunks(
  file: string,
  encoding: string | undefined,
): AsyncGenerator<string, void, undefined> {
  const tables = encoding === undefined ? undefined : await import('@exodus/bytes/encoding.js');
  const input = (file === '-' ? context().stdin : createReadStream(file)) as AsyncIterable<Buffer>;
  try {
    yield* decodeStream(input, { encoding, ...(tables && { Decoder: tables.TextDecoder }) });
  } catch (error) {
    if (!(error instanceof InvalidTextError)) throw error;
    throw badUsage(`line ${error.line}: the file is not ${error.encoding}; ${ADVICE}`);
  }
}

/** Like `readTextChunks`, but returns the whole text. */
export async function readText(file: string, encoding: string | undefined): Promise<string> {
  let text = '';
  for await (const chunk of readTextChunks(file, encoding)) text += chunk;
  return text;
}
