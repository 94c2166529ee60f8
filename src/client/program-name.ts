/** Even with the longest characters, a name of this length fits `CLIENT_NAME_LENGTH_MAX`. */
const LENGTH_MAX = 64;
/** Directories whose name says nothing about a program. */
const BUILD_DIRECTORY = /^(?:dist|build|out|lib|src|\.?bin)$/;

/**
 * Returns the default name of a client: its process's script with the directory of its project, such as
 * `billing/server.js`.
 */
export function nameProgram(script: string | undefined): string {
  const parts = (script ?? '').split(/[\\/]/);
  const file = parts.pop() || 'kvorum-client';
  const directory = parts.findLast((part) => part !== '' && !BUILD_DIRECTORY.test(part));
  return (directory === undefined ? file : `${directory}/${file}`).slice(-LENGTH_MAX).toWellFormed();
}
