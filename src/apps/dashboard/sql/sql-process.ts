import { type ChildProcess, fork } from 'node:child_process';
import { entryPointUrl } from '../../../lib/base/entry-point-url.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { sizeText } from '../../../lib/text/size.ts';
import { SerialTasks } from '../../../sql/serial-tasks.ts';
import type { SqlMethods, WorkerCall, WorkerReply } from './sql-worker.ts';

/** A database in a child process, which gets neither this process's environment nor its flags. It serves one call at a time. */
export class SqlProcess implements SqlMethods, Disposable {
  readonly #child: ChildProcess;
  readonly #calls = new SerialTasks();
  /** The reply to every call once the process has exited. */
  #exit: WorkerReply | undefined;
  #onReply: (reply: WorkerReply) => void = () => undefined;
  readonly collectionsOf: SqlMethods['collectionsOf'] = this.#method('collectionsOf');
  readonly add: SqlMethods['add'] = this.#method('add');
  readonly commit: SqlMethods['commit'] = this.#method('commit');
  readonly rollback: SqlMethods['rollback'] = this.#method('rollback');
  readonly rows: SqlMethods['rows'] = this.#method('rows');

  constructor(memoryBytesMax: number) {
    this.#child = fork(entryPointUrl(import.meta.url, './sql-worker.ts'), [String(memoryBytesMax)], {
      env: {},
      execArgv: [],
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      serialization: 'advanced',
    });
    this.#child.on('message', (reply: WorkerReply) => this.#onReply(reply));
    this.#child.on('error', ({ message }) => this.#fail(`failed: ${message}`));
    this.#child.on('exit', (status, by) =>
      this.#fail(
        by === 'SIGKILL'
          ? `was stopped at its memory limit of ${sizeText(memoryBytesMax)}`
          : `exited with ${by ?? status}`,
      ),
    );
  }

  get hasExited(): boolean {
    return this.#exit !== undefined;
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }

  #fail(reason: string): void {
    this.#exit ??= {
      error: {
        code: 'NO_SPACE',
        message: `the statement's process ${reason}`,
        advice: 'Run it with `npx kvorum sql`.',
      },
    };
    this.#onReply(this.#exit);
  }

  #method<Result>(method: WorkerCall['method']): (...values: readonly unknown[]) => Promise<Result> {
    return (...values) =>
      this.#calls.run(async () => {
        const replied = new Promise<WorkerReply>((resolve) => void (this.#onReply = resolve));
        // A failure to send is ignored here, because the child's exit or error then reaches `#fail`, which replies.
        this.#child.send({ method, values } satisfies WorkerCall, () => undefined);
        const reply = this.#exit ?? (await replied);
        if ('result' in reply) return reply.result as Result;
        throw new StoreError(reply.error.code, reply.error.message, { advice: reply.error.advice });
      });
  }
}
