import { DEFAULT_DIRECTORY } from '../src/client/default-endpoints.ts';
import { forShell, powerShellString } from '../src/lib/platform/shell.ts';

/** Returns the `--dir` flag to append to a command that is suggested to the user; empty for the default directory. */
export function dirFlag({ dir }: { readonly dir: string }): string {
  if (dir === DEFAULT_DIRECTORY) return '';
  return ` --dir ${quoteWord(dir)}`;
}

/** Formats a text as one word for this system's shell. */
export function quoteWord(text: string): string {
  return forShell({ posix: shellWord, powerShell: powerShellString })(text);
}

/** Formats a text as one shell word, quoted if necessary. */
export function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
