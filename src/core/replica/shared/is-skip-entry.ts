import { CLOCK, type LoggedCommand } from '../../machine/framework/command.ts';

/** The last value of each skip entry, by which it is found without decoding every entry. */
export const SKIP_MARKER = 'skip-entry';

/** Whether a command is a skip entry. It has no log time, and takes effect before its position is reached. */
export function isSkipEntry({ machine, body }: LoggedCommand): boolean {
  return machine === CLOCK && (body as { readonly marker?: unknown } | null)?.marker === SKIP_MARKER;
}
