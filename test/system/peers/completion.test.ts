import { execFile, spawn } from 'node:child_process';
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { SCRIPTS } from '../../../cli/commands/shell/completion/scripts.ts';
import { waitUntil } from '../../../cluster/wait-until.ts';
import { PROGRAM } from '../../cli/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const TIMEOUT_MS = 60_000;

/** Creates a home directory with `kvorum` on the path, and one file in the directory where the shell starts. */
function home(): { readonly directory: string; readonly env: NodeJS.ProcessEnv } {
  const directory = temporaryDirectory();
  mkdirSync(join(directory, 'bin'));
  const program = join(directory, 'bin', 'kvorum');
  writeFileSync(program, `#!/bin/sh\nexec "${process.execPath}" "${PROGRAM}" "$@"\n`);
  chmodSync(program, 0o755);
  mkdirSync(join(directory, 'here'));
  writeFileSync(join(directory, 'here', 'my keys.pem'), '');
  const path = `${join(directory, 'bin')}:${process.env['PATH']}`;
  return { directory, env: { PATH: path, HOME: directory, TERM: 'dumb', LANG: 'C.UTF-8' } };
}

test('zsh completes commands and files on the first Tab', async () => {
  const { directory, env } = home();
  writeFileSync(join(directory, '_kvorum'), SCRIPTS.zsh);
  writeFileSync(
    join(directory, '.zshrc'),
    'fpath=(~ $fpath)\nautoload -Uz compinit\ncompinit -u\nPS1="ready> "\n',
  );
  const here = join(directory, 'here');
  for (const [typed, expected] of [
    ['kvorum leas\t', 'kvorum lease '],
    ['kvorum cert show --ca=m\t', String.raw`--ca=my\ keys.pem `],
  ] as const) {
    // Completion needs a terminal, which `script` provides.
    const shell = spawn('script', ['-qefc', 'zsh -i', '/dev/null'], { env, cwd: here });
    let output = '';
    shell.stdout.setEncoding('utf8').on('data', (text: string) => void (output += text));
    const until = (text: string): Promise<true> =>
      waitUntil(
        { what: JSON.stringify(text), timeoutMs: TIMEOUT_MS },
        () => output.includes(text) || undefined,
      );
    await until('ready> ');
    shell.stdin.write(typed);
    await until(expected);
    shell.stdin.end('\u0015exit\n');
  }
});

test('fish completes commands and files', async () => {
  const { directory, env } = home();
  const completions = join(directory, '.config', 'fish', 'completions');
  mkdirSync(completions, { recursive: true });
  writeFileSync(join(completions, 'kvorum.fish'), SCRIPTS.fish);
  const complete = async (line: string): Promise<string> => {
    const options = { env, cwd: join(directory, 'here') };
    return (await promisify(execFile)('fish', ['-c', 'complete -C $argv[1]', line], options)).stdout;
  };
  expect(await complete('kvorum leas')).toBe('lease\n');
  expect(await complete('kvorum cert show ')).toBe('my keys.pem\n');
  expect(await complete('kvorum cert show --ca=m')).toBe('--ca=my keys.pem\n');
});
