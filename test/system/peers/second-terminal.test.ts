import { spawn } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findProgram } from '../../../src/lib/platform/programs.ts';
import { PROGRAM, runAsProcess, startNode } from '../../cli/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { clusterPort } from '../../support/worker-ports.ts';
import { outcomeOf } from '../processes/command.ts';

const ROOT = join(PROGRAM, '../../..');

/** Copies what a built clone needs to run. */
function copyClone(): string {
  const clone = join(temporaryDirectory(), "Ann's clone");
  mkdirSync(join(clone, 'node_modules'), { recursive: true });
  for (const path of ['package.json', 'dist/package', 'node_modules/.bin'])
    cpSync(join(ROOT, path), join(clone, path), { recursive: true, verbatimSymlinks: true });
  for (const name of readdirSync(join(ROOT, 'node_modules')).filter((each) => each !== '.bin'))
    symlinkSync(join(ROOT, 'node_modules', name), join(clone, 'node_modules', name));
  return clone;
}

test.each(['sh', 'bash', 'zsh', 'fish'])(
  'what a start prints works in a new %s in another directory',
  async (shell) => {
    const cwd = copyClone();
    onTestFinished(async () => {
      await runAsProcess(['cluster', 'stop'], { cwd });
    });
    const start = `dist/package/kvorum.js cluster start --detach --no-consul --port ${clusterPort()}`;
    const { stderr } = await startNode(start.split(' '), { cwd }).ended;
    const printed = stderr.split('another terminal:\n')[1]!;
    // An interactive zsh has no comments.
    expect(printed).not.toMatch(/npx|#/);
    // These two run until Ctrl-C.
    const lines = printed.replaceAll(/^ *kvorum (watch|dashboard).*/gm, '$& --help >/dev/null');
    const home = temporaryDirectory();
    const env = { HOME: home, PATH: `${dirname(process.execPath)}:/usr/bin:/bin` };
    // fish cannot read commands from a socket, which is what Node.js passes as standard input.
    const terminal = spawn(findProgram(shell)!, ['-c', lines], { cwd: home, env });
    expect(await outcomeOf(terminal)).toEqual({
      status: 0,
      stdout: expect.stringMatching(/^revision \d+\nhi$/),
      stderr: expect.stringMatching(/^killed node .*\nstopped node .*\n$/),
    });
  },
);
