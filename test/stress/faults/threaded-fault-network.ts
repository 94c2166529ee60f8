import { Worker } from 'node:worker_threads';
import type { NodeId } from '../../../src/lib/base/flavor.ts';
import type { ProxyCall, ProxyRequest, ProxyResponse, ProxyWorkerData } from './fault-network-worker.ts';
import type { Link, ProxiedNode } from './fault-network.ts';
import { countsMemory, type LinkFault, type LinkFaultCounts, sharedCounts } from './link-fault.ts';

/**
 * A `FaultNetwork` in a worker thread. Node.js accepts one connection per event loop iteration. In the thread of the
 * clients, whose TLS handshakes make each iteration long, the nodes' connections would wait in the accept backlog for seconds.
 *
 * Calls take effect in order, and resolve once they have. If the thread fails, all pending and later calls reject.
 */
export class ThreadedFaultNetwork {
  /** Number of times that each kind of fault has taken effect, over all links. Always up to date. */
  readonly counts: Readonly<LinkFaultCounts>;
  readonly #worker: Worker;
  /** Functions that settle the pending calls, by request id. */
  readonly #pending = new Map<number, (error: unknown) => void>();
  #lastId = 0;
  /** Why calls are rejected; undefined while the thread runs. */
  #stopped: Error | undefined;

  constructor(seed: number) {
    const workerData: ProxyWorkerData = { seed, counts: countsMemory() };
    this.counts = sharedCounts(workerData.counts);
    this.#worker = new Worker(new URL('fault-network-worker.ts', import.meta.url), { workerData });
    this.#worker.on('message', ({ requestId, error }: ProxyResponse) => {
      this.#pending.get(requestId)?.(error);
      this.#pending.delete(requestId);
    });
    this.#worker.on('error', (cause) => {
      this.#stop(new Error(`the fault proxies failed: ${String(cause)}`, { cause }));
    });
    this.#worker.on('exit', (status) => this.#stop(new Error(`the fault proxies exited with ${status}`)));
  }

  /** Opens the proxy of a node. The node need not be running yet. */
  add(node: ProxiedNode): Promise<void> {
    return this.#call({ kind: 'add', node });
  }

  /** Closes the proxy of a node, and releases its port. */
  remove(id: NodeId): Promise<void> {
    return this.#call({ kind: 'remove', id });
  }

  /** Adds a fault to links, on top of their existing faults. Returns a function that removes it. */
  async inject(links: readonly Link[], fault: LinkFault): Promise<() => Promise<void>> {
    const faultId = ++this.#lastId;
    await this.#call({ kind: 'inject', faultId, links, fault });
    return () => this.#call({ kind: 'heal', faultId });
  }

  /**
   * Terminates the thread, which closes all its ports and connections. Call it once. Rejects if the thread had failed, so
   * that a run cannot overlook that.
   */
  async close(): Promise<void> {
    const failure = this.#stopped;
    this.#stop(new Error('the fault proxies are closed'));
    await this.#worker.terminate();
    if (failure !== undefined) throw failure;
  }

  #call(call: ProxyCall): Promise<void> {
    if (this.#stopped !== undefined) return Promise.reject(this.#stopped);
    const requestId = ++this.#lastId;
    return new Promise((resolve, reject) => {
      this.#worker.postMessage({ requestId, call } satisfies ProxyRequest, []);
      this.#pending.set(requestId, (error) => (error === undefined ? resolve() : reject(error)));
    });
  }

  #stop(reason: Error): void {
    this.#stopped ??= reason;
    for (const settle of this.#pending.values()) settle(this.#stopped);
    this.#pending.clear();
  }
}
