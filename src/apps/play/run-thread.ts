import type { Worker } from 'node:worker_threads';
import type { CommandResult } from '../shared/post-command.ts';
import type { PlayUpdate, PlayCommand } from './play-protocol.ts';

/** A request to a run's worker thread. The thread responds to requests in order. */
export type ThreadRequest =
  | { readonly kind: 'look'; readonly passedMs: number; readonly isWhole: boolean }
  | { readonly kind: 'obey'; readonly order: PlayCommand };

/** A message from the worker thread. A message with no fields is a heartbeat. */
export interface ThreadReply {
  /** Whether the thread has finished loading. Sent once. */
  readonly isReady?: true;
  /** Response to the oldest pending request. */
  readonly answer?: { readonly news?: PlayUpdate | undefined; readonly said?: CommandResult };
}

export type ThreadResponse = NonNullable<ThreadReply['answer']>;

export interface ThreadTimeouts {
  readonly startMs: number;
  readonly silentMs: number;
}

/** Thrown if the thread exits before it responds. */
export class ThreadEnded extends Error {
  override readonly name: string = 'ThreadEnded';
}

interface PendingRequest {
  readonly resolve: (result: ThreadResponse) => void;
  readonly reject: (error: ThreadEnded) => void;
}

/** A worker thread that hosts a run. A watchdog terminates it if it sends no heartbeat while a request is pending. */
export class RunThread {
  readonly #worker: Worker;
  readonly #timeouts: ThreadTimeouts;
  readonly #waiting: PendingRequest[] = [];
  #isReady = false;
  #timer: NodeJS.Timeout | undefined;
  #end: ThreadEnded | undefined;

  constructor(worker: Worker, timeouts: ThreadTimeouts) {
    this.#worker = worker;
    this.#timeouts = timeouts;
    worker.on('message', (reply: ThreadReply) => this.#onMessage(reply));
    worker.on('error', (error) => this.#finish(messageOf(error)));
    worker.on('exit', () => this.#finish('its thread exited'));
  }

  /** @throws ThreadEnded */
  request(request: ThreadRequest): Promise<ThreadResponse> {
    return new Promise((resolve, reject) => {
      if (this.#end !== undefined) return reject(this.#end);
      this.#waiting.push({ resolve, reject });
      if (this.#waiting.length === 1) this.#resetWatchdog();
      this.#worker.postMessage(request, []);
    });
  }

  async close(): Promise<void> {
    this.#finish('its thread was closed');
    await this.#worker.terminate();
  }

  #onMessage({ isReady, answer }: ThreadReply): void {
    if (isReady === true) this.#isReady = true;
    if (answer !== undefined) this.#waiting.shift()?.resolve(answer);
    this.#resetWatchdog();
  }

  #resetWatchdog(): void {
    clearTimeout(this.#timer);
    if (this.#waiting.length === 0 || this.#end !== undefined) return;
    const { startMs, silentMs } = this.#timeouts;
    const timeoutMs = this.#isReady ? silentMs : startMs;
    const start = process.cpuUsage();
    const look = (): void => {
      const { user, system } = process.cpuUsage(start);
      // Once the thread is ready, the timeout counts CPU time, since on a busy host the thread may be waiting for a CPU.
      // While the thread loads its modules, the timeout counts wall-clock time, since loading may wait for anything.
      const leftMs = this.#isReady ? timeoutMs - (user + system) / 1_000 : 0;
      if (leftMs > 0) {
        this.#timer = setTimeout(look, leftMs);
        return;
      }
      this.#finish(`it computed for ${timeoutMs / 1_000} s without finishing`);
      void this.#worker.terminate();
    };
    this.#timer = setTimeout(look, timeoutMs);
  }

  #finish(reason: string): void {
    clearTimeout(this.#timer);
    this.#end ??= new ThreadEnded(reason);
    for (const { reject } of this.#waiting.splice(0)) reject(this.#end);
  }
}

function messageOf(error: unknown): string {
  const { code, message = String(error) } = error as { readonly code?: string; readonly message?: string };
  return code === 'ERR_WORKER_OUT_OF_MEMORY' ? 'it exceeded the memory limit of a run' : message;
}
