import { type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { launch } from './command.ts';

/** A process of `kvorum node` that belongs to no local cluster. It is killed at the end of its test. */
export class LoneNode implements AsyncDisposable {
  readonly #process: ChildProcess;

  constructor(flags: readonly string[], env: NodeJS.ProcessEnv = process.env) {
    this.#process = launch(['node', ...flags], undefined, env);
    // Drain the pipes, so that a full pipe does not block the node.
    this.#process.stdout?.resume();
    this.#process.stderr?.resume();
  }

  get isRunning(): boolean {
    return this.#process.exitCode === null && this.#process.signalCode === null;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.isRunning) return;
    const ended = once(this.#process, 'exit');
    this.#process.kill('SIGKILL');
    await ended;
  }
}
