import { rewordStored } from '../../src/lib/text/reword-stored.ts';
import { context } from '../context.ts';

/** Returns the table cell for a replicated text: reworded on a terminal, and as stored for scripts. */
export function storedCell(text: string): string {
  return context().stdout.isTTY ? rewordStored(text) : text;
}
