import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

export interface ProxyRoute {
  /** Port of the proxy, which the node advertises. */
  readonly port: number;
  /** Port on which the node listens. */
  readonly serverPort: number;
  /** For a port that clients use too: how the first write of a peer begins. Other connections are not delayed. */
  readonly peerPrefix?: string;
}

/** The links between one node and its peers. */
export interface SlowLinks {
  /** Port on which the node listens. */
  readonly serverPort: number;
  /** Text in the first write of each connection that the node opens. */
  readonly callerMark: string;
  readonly addedRttMs: number;
}

/**
 * A TCP proxy on 127.0.0.1 that puts a round trip between the nodes of a store. It has neither packet loss nor slow
 * start. It runs in a worker thread, so that the load generator cannot delay it.
 */
export class DelayingProxy {
  readonly #worker: Worker;

  constructor(rttMs: number) {
    const program = new URL('delaying-proxy-worker.ts', import.meta.url);
    this.#worker = new Worker(program, { workerData: rttMs });
  }

  /** Opens a port for a node, which need not be running yet. Await each call before the next. */
  async add(route: ProxyRoute): Promise<void> {
    this.#worker.postMessage(route, []);
    await once(this.#worker, 'message');
  }

  /** Lengthens the round trip of a node's links, including its open connections. */
  slow(links: SlowLinks): void {
    this.#worker.postMessage(links, []);
  }

  /** Closes all ports and connections. */
  async close(): Promise<void> {
    await this.#worker.terminate();
  }
}
