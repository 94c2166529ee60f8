import { type ChildProcess, fork } from 'node:child_process';
import { builtModule } from '../../../lib/base/built-module.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { sizeText } from '../../../lib/text/size.ts';
import type { SqlMethods, WorkerCall, WorkerReply } from './sql-worker.ts';

/** A database in a child process, which gets neither this process's environment nor its flags. It serves one call at a time. */
export class SqlProcess implements SqlMethods, Disposable {
  readonly #child: ChildProcess;
  readonly #exited: Promise<WorkerReply>;
  #onReply: (reply: WorkerReply) => void = () => undefined;
  readonly collectionsOf: SqlMethods['collectionsOf'] = this.#method('collectionsOf');
  readonly add: SqlMethods['add'] = this.#method('add');
  readonly createTable: SqlMethods['createTable'] = this.#method('createTable');
  readonly rows: SqlMethods['rows'] = this.#method('rows');

  /** @param signal - kills the process */
  constructor(memoryBytesMax: number, signal: AbortSignal) {
    this.#child = fork(builtModule(import.meta.url, './sql-worker.ts'), [String(memoryBytesMax)], {
      env: {},
      execArgv: [],
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      serialization: 'advanced',
      killSignal: 'SIGKILL',
      signal,
    });
    this.#child.on('message', (reply: WorkerReply) => this.#onReply(reply));
    this.#exited = new Promise((resolve) => {
      const fail = (reason: string): void =>
        resolve({
          error: {
            code: 'NO_SPACE',
            message: `the statement's process ${reason}`,
            advice: 'Run it with `npx kvorum sql`.',
          },
        });
      this.#child.on('error', ({ message }) => fail(`failed: ${message}`));
      this.#child.on('exit', (status, by) =>
        fail(
          by === 'SIGKILL'
            ? `was stopped at its memory limit of ${sizeText(memoryBytesMax)}`
            : `exited with ${by ?? status}`,
        ),
      );
    });
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }

  #method<Result>(method: WorkerCall['method']): (...values: readonly unknown[]) => Promise<Result> {
    return async (...values) => {
      const replied = new Promise<WorkerReply>((resolve) => void (this.#onReply = resolve));
      // A failure to send ends in `#exited`.
      this.#child.send({ method, values } satisfies WorkerCall, () => undefined);
      const reply = await Promise.race([replied, this.#exited]);
      if ('result' in reply) return reply.result as Result;
      throw new StoreError(reply.error.code, reply.error.message, { advice: reply.error.advice });
    };
  }
}
