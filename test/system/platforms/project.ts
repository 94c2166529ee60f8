import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { type Running, start } from '../../cli/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

/** A developer's directory, with a space and non-ASCII letters in its path. */
export class Project {
  readonly path: string = join(temporaryDirectory(), 'Jürgen 山田');
  readonly #endpoints: readonly string[];

  constructor(files: Readonly<Record<string, string>> = {}, endpoints: readonly string[] = []) {
    this.#endpoints = endpoints;
    mkdirSync(this.path);
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.path, name), text);
  }

  /** Starts a command of Kvorum. Unlike `line`, the further arguments may contain spaces. */
  start(line: string, ...args: readonly string[]): Running {
    // npm needs the system's variables.
    const env = { ...process.env, npm_config_update_notifier: 'false' };
    const running = start([...line.split(' '), ...args], { cwd: this.path, endpoints: this.#endpoints, env });
    // Windows cannot remove the working directory of a process that has not exited yet.
    onTestFinished(async () => {
      if (running.process.kill('SIGKILL')) await once(running.process, 'exit');
    });
    return running;
  }

  /** Runs a command that must succeed, and returns its standard output. */
  async run(line: string, ...args: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.start(line, ...args).ended;
    expect(status, `${line}: ${stderr}`).toBe(0);
    return Buffer.from(stdout, 'latin1').toString();
  }
}

/** Asks the system whether a process exists, independently of Kvorum's bookkeeping. */
export function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
