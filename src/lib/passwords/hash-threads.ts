import type { Worker } from 'node:worker_threads';
import { StoreError } from '../base/errors.ts';
import { rejectLater } from '../process/retry.ts';

/** Arguments of Node's `scryptSync`. */
export interface HashRequest {
  readonly password: string;
  readonly salt: Uint8Array;
  readonly bytes: number;
  readonly options: {
    readonly N: number;
    readonly r: number;
    readonly p: number;
    readonly maxmem: number;
  };
}

type HashReply = { readonly key: Uint8Array } | { readonly error: Error };

interface Job {
  readonly request: HashRequest;
  readonly resolve: (key: Uint8Array) => void;
  readonly reject: (error: Error) => void;
}

/** Maximum number of password hashes that are computed at once. Each takes 32 MiB and a CPU core. */
const THREADS_MAX = 2;
/** Maximum number of hashes that wait for a thread. Further ones fail with TOO_BUSY. */
const HASHES_WAITING_MAX = 4_096;
/** The threads exit after this many ms without a hash. */
const IDLE_MS = 10_000;

/** Source of a worker thread. It is a string, because a bundler that includes the client would omit a separate file. */
const WORKER_SOURCE = `
const { parentPort } = process.getBuiltinModule('node:worker_threads');
const { scryptSync } = process.getBuiltinModule('node:crypto');
parentPort.on('message', ({ password, salt, bytes, options }) => {
  try {
    parentPort.postMessage({ key: scryptSync(password, salt, bytes, options) });
  } catch (error) {
    parentPort.postMessage({ error });
  }
});
`;

/**
 * Computes password hashes in a dedicated thread pool. Node's asynchronous `scrypt` would use the pool that disk I/O
 * and DNS lookups share, and a few logins would block those for seconds.
 *
 * The threads start with the first hash, and exit when idle. They keep the process alive only while they compute.
 */
export class HashThreads {
  readonly #waiting: Job[] = [];
  readonly #busy = new Map<Worker, Job>();
  readonly #idle = new Set<Worker>();
  #idleTimer: NodeJS.Timeout | undefined;

  /** @throws StoreError TOO_BUSY if too many hashes are already waiting */
  hash(request: HashRequest): Promise<Uint8Array> {
    if (this.#waiting.length >= HASHES_WAITING_MAX) {
      const message = `${HASHES_WAITING_MAX} passwords are already waiting to be hashed`;
      return rejectLater(new StoreError('TOO_BUSY', message));
    }
    return new Promise((resolve, reject) => {
      this.#waiting.push({ request, resolve, reject });
      this.#next();
    });
  }

  #next(): void {
    if (this.#busy.size >= THREADS_MAX) return;
    const job = this.#waiting.shift();
    if (job === undefined) return;
    clearTimeout(this.#idleTimer);
    try {
      const [worker = this.#start()] = this.#idle;
      this.#idle.delete(worker);
      this.#busy.set(worker, job);
      worker.ref();
      worker.postMessage(job.request);
    } catch (error) {
      job.reject(error as Error);
    }
  }

  #start(): Worker {
    // `node:worker_threads` is loaded lazily, because loading it would exceed the startup budget of most commands.
    const { Worker } = process.getBuiltinModule('node:worker_threads');
    const worker = new Worker(WORKER_SOURCE, { eval: true, execArgv: [], name: 'kvorum-passwords' });
    worker.on('message', (reply: HashReply) => this.#finished(worker, reply));
    worker.on('error', () => this.#failed(worker));
    return worker;
  }

  #finished(worker: Worker, reply: HashReply): void {
    const job = this.#busy.get(worker);
    this.#busy.delete(worker);
    this.#idle.add(worker);
    worker.unref();
    if ('key' in reply) job?.resolve(reply.key);
    else job?.reject(reply.error);
    this.#next();
    if (this.#busy.size === 0) this.#idleTimer = setTimeout(() => this.#end(), IDLE_MS).unref();
  }

  /**
   * Falls back to Node's thread pool for the hash of a failed worker thread. For example, workers cannot start once a
   * deployment has deleted the process's initial working directory.
   */
  #failed(worker: Worker): void {
    const job = this.#busy.get(worker);
    this.#idle.delete(worker);
    if (job === undefined) return;
    const { password, salt, bytes, options } = job.request;
    const { scrypt } = process.getBuiltinModule('node:crypto');
    scrypt(password, salt, bytes, options, (error, key) => {
      if (error === null) job.resolve(key);
      else job.reject(error);
      this.#busy.delete(worker);
      this.#next();
    });
  }

  #end(): void {
    for (const worker of this.#idle) void worker.terminate();
    this.#idle.clear();
  }
}
