import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';

/** The server process of a peer. Its output is discarded. */
export class ServerProcess {
  readonly #child: ChildProcess;

  constructor(program: string, args: readonly string[], environment: Readonly<Record<string, string>> = {}) {
    this.#child = spawn(program, args, { stdio: 'ignore', env: { ...process.env, ...environment } });
    this.#child.on('error', () => undefined); // the caller notices that the server does not respond
  }

  /** Process id; undefined once the process has exited. */
  get pid(): number | undefined {
    return this.#hasEnded ? undefined : this.#child.pid;
  }

  /** Kills the process with SIGKILL, and waits until it has exited. */
  async kill(): Promise<void> {
    if (this.#hasEnded) return;
    const exited = once(this.#child, 'exit');
    this.#child.kill('SIGKILL');
    await exited;
  }

  get #hasEnded(): boolean {
    const { pid, exitCode, signalCode } = this.#child;
    return pid === undefined || exitCode !== null || signalCode !== null;
  }
}

/** Returns the pids of the processes that are still running. */
export function pidsOf(processes: readonly ServerProcess[]): readonly number[] {
  return processes.flatMap(({ pid }) => pid ?? []);
}
