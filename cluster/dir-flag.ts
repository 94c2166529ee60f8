import { DEFAULT_DIRECTORY } from '../src/client/default-endpoints.ts';

/** Returns the `--dir` flag to append to a command that is suggested to the user; empty for the default directory. */
export function dirFlag({ dir }: { readonly dir: string }): string {
  return dir === DEFAULT_DIRECTORY ? '' : ` --dir ${shellWord(dir)}`;
}

/** Formats a text as one shell word, quoted if necessary. */
export function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
