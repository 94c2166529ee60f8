/** Words the commands that are suggested to the user: for PowerShell on Windows, and elsewhere for sh, bash and zsh. */

/** Selects the wording for the user's shell. */
export function forShell<T>(wordings: { readonly posix: T; readonly powerShell: T }): T {
  return process.platform === 'win32' ? wordings.powerShell : wordings.posix;
}

/** Returns the command that sets an environment variable to a value that needs no quotes in a POSIX shell. */
export function exportCommand(name: string, value: string): string {
  return forShell({
    posix: `export ${name}=${value}`,
    powerShell: `$env:${name} = ${powerShellString(value)}`,
  });
}

/** Quotes a text for PowerShell, which also takes typographic quotes for apostrophes. */
export function powerShellString(text: string): string {
  return `'${text.replaceAll(/['\u2018-\u201b]/g, '$&$&')}'`;
}
