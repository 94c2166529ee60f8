import { errorMessage } from '../../../src/lib/base/errors.ts';
import { badUsage } from '../../output/failure.ts';
import { printable } from '../../output/printable.ts';
import { checkEntryLine, type EntryLine } from './entry-line.ts';
import { parseChunk, readJsonChunks } from './json-chunks.ts';

const ERRORS_MAX = 10;

/** An entry, with the line of the file on which it starts. */
export interface ReadEntry extends EntryLine {
  readonly line: number;
}

/**
 * Reads a file written by `kvorum export`, even if an editor has saved it since. Validates the whole file before
 * returning, so that nothing is imported from a file with an error.
 *
 * @param file - path, or `-` for standard input
 * @throws CommandFailure BAD_USAGE with the invalid lines
 */
export async function readEntries(file: string): Promise<readonly ReadEntry[]> {
  const entries: ReadEntry[] = [];
  const faults: string[] = [];
  for await (const { line, text } of readJsonChunks(file)) {
    try {
      for (const each of parseChunk(text, 'JSON as `kvorum export` writes it'))
        entries.push({ ...checkEntryLine(each), line });
    } catch (error) {
      faults.push(`line ${line}: ${printable(errorMessage(error))}`);
      if (faults.length >= ERRORS_MAX) break;
    }
  }
  if (faults.length > 0) throw badUsage(`nothing was imported. ${faults.join('\n')}`);
  return entries;
}
