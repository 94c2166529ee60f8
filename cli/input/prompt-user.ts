import type { Interface } from 'node:readline/promises';
import { releaseWarnings } from '../output/output.ts';

/** Prompts the user in a terminal. Returns undefined if the user closes the input with Ctrl-D instead of answering. */
export function promptUser(terminal: Interface, question: string): Promise<string | undefined> {
  releaseWarnings();
  const ended = new Promise<undefined>((resolve) => terminal.once('close', () => resolve(undefined)));
  return Promise.race([terminal.question(question), ended]);
}
