import { isAbsolute } from 'node:path';

const EVALUATING_FLAG = /^(?:-e|-p|-pe|--eval|--print)(?:=|$)/;
/** Even with the longest characters, a name of this length fits `CLIENT_NAME_LENGTH_MAX`. */
const LENGTH_MAX = 64;
/** Directories whose name says nothing about a program. */
const BUILD_DIRECTORY = /^(?:dist|build|out|lib|src|\.?bin)$/;

/**
 * Returns the default name of a client: its process's script with the directory of its project, such as
 * `billing/server.js`.
 */
export function nameProgram({ argv, execArgv }: Pick<NodeJS.Process, 'argv' | 'execArgv'>): string {
  // Without a script, the first argument is the user's own, and may be a secret.
  const hasScript = !execArgv.some((flag) => EVALUATING_FLAG.test(flag)) && isAbsolute(argv[1] ?? '');
  const parts = (hasScript ? (argv[1] ?? '') : '').split(/[\\/]/);
  const file = parts.pop() || 'kvorum-client';
  const directory = parts.findLast((part) => part !== '' && !BUILD_DIRECTORY.test(part));
  return (directory === undefined ? file : `${directory}/${file}`).slice(-LENGTH_MAX).toWellFormed();
}
