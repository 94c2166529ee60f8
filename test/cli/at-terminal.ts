import { PROGRAM, startNode } from './run-cli.ts';
import type { Ended, RunOptions } from './run-cli.ts';

/** Makes a process treat its pipes as an 80-column terminal. */
export const TERMINAL: string = `data:text/javascript,${encodeURIComponent(`
  for (const stream of [process.stdin, process.stdout, process.stderr]) {
    Object.defineProperty(stream, 'isTTY', { value: true });
    Object.defineProperties(stream, { columns: { value: 80 }, rows: { value: 24 } });
  }`)}`;

/**
 * Runs the CLI as if a user sat at an 80-column terminal.
 *
 * @param typed - what the user types; the input is closed afterwards
 */
export function runAtTerminal(
  args: readonly string[],
  typed: string,
  { env, ...options }: Omit<RunOptions, 'input'> = {},
): Promise<Ended> {
  const all = { ...options, input: typed, env: { NO_COLOR: '1', ...env } };
  return startNode(['--import', TERMINAL, PROGRAM, ...args], all).ended;
}
