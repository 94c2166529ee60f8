import type { Server } from 'node:net';
import { performance } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';

/** If an event-loop iteration takes more than this many ms, new connections may have arrived, so draining continues. */
const TURN_MS = 1;
/** Maximum time in ms spent draining the backlog. It takes effect only in a process that is always busy. */
const WAIT_MS = 1_000;
/**
 * Maximum time in ms that one event-loop iteration counts toward `WAIT_MS`, so that a process that was suspended
 * still accepts all pending connections.
 */
const TURN_COUNTED_MS = 20;

/** Node's internal handle of a listening server, which is the only way to change its backlog. */
interface ListeningPort {
  readonly _handle?: { listen(backlog: number): number } | null;
}

/**
 * Accepts all connections that wait in the accept backlog; Node accepts only one per event-loop iteration. Closing a
 * port would reset these connections, even if their clients have sent a request. Close the ports immediately
 * afterwards. Clients that connect during the drain retry after a second, or find the port closed.
 *
 * @param server - receives the connections of all ports
 */
export async function drainAcceptBacklog(server: Server, ports: readonly Server[] = [server]): Promise<void> {
  for (const port of ports) (port as ListeningPort)._handle?.listen(0);
  const { emit } = server;
  let accepted = 0;
  server.emit = (event: string | symbol, ...args: unknown[]): boolean => {
    if (event === 'connection') accepted++;
    return Reflect.apply(emit, server, [event, ...args]);
  };
  // Skips the current event-loop iteration, whose poll may have run before the last connections arrived.
  await nextTurn();
  let waitedMs = 0;
  for (let isBusy = true; isBusy && waitedMs < WAIT_MS;) {
    const before = accepted;
    const startMs = performance.now();
    await nextTurn();
    const turnMs = performance.now() - startMs;
    isBusy = accepted > before || turnMs > TURN_MS;
    waitedMs += Math.min(turnMs, TURN_COUNTED_MS);
  }
  server.emit = emit;
}

/**
 * Lets Node process pending I/O. Await this between a timer and the closing of idle connections: after a stall,
 * timers fire before I/O is read, so a connection with an unread request would appear idle.
 */
export async function processPendingIo(): Promise<void> {
  await nextTurn();
}
