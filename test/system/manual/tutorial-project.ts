import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { type Running, type RunOptions, start } from '../../cli/run-cli.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { codeBlocks, ROOT, TUTORIAL } from './pages.ts';
import { createProject } from './project.ts';

/** Creates a project with the files of the tutorial, exactly as the page shows them. Returns its directory. */
export function createTutorialProject(): string {
  const directory = temporaryDirectory();
  createProject(directory);
  symlinkSync(join(ROOT, 'node_modules/vitest'), join(directory, 'node_modules/vitest'));
  for (const { text, file = /^<!-- (\S+) -->/.exec(text)?.[1] } of codeBlocks(TUTORIAL))
    if (file !== undefined) writeFileSync(join(directory, file), text);
  return directory;
}

/** Starts a command that runs other processes, and shuts it down gracefully after the test. */
export function startParent(args: readonly string[], options: RunOptions): Running {
  const running = start(args, options);
  onTestFinished(async () => {
    running.process.kill('SIGTERM');
    await running.ended;
  });
  return running;
}

/** Runs the tutorial's server under `kvorum dev`, on free ports. */
export async function startDev(cwd: string): Promise<{ readonly dev: Running; readonly url: string }> {
  const [node, port] = await freePorts(2);
  const words = ['dev', '--port', String(node), '--dashboard-port', '0', '--', process.execPath, 'server.js'];
  const dev = startParent(words, { cwd, env: { HOST: '127.0.0.1', PORT: String(port) } });
  await until('the server', () => dev.stdout().includes('Expenses: '));
  return { dev, url: `http://127.0.0.1:${port}` };
}
