/** The worker thread of a `DelayingProxy`. It responds to each route once it listens; a failure terminates it. */

import { createServer, type Socket } from 'node:net';
import { parentPort, workerData } from 'node:worker_threads';
import { delayConnection } from './delay-connection.ts';
import type { ProxyRoute } from './delaying-proxy.ts';

const rttMs = workerData as number;

parentPort?.on('message', (route: ProxyRoute) => {
  const server = createServer({ noDelay: true, allowHalfOpen: true }, (caller) => accept(caller, route));
  server.listen(route.port, '127.0.0.1', () => parentPort?.postMessage('listening', []));
});

function accept(caller: Socket, { serverPort, peerPrefix }: ProxyRoute): void {
  if (peerPrefix === undefined) return delayConnection(caller, serverPort, rttMs);
  const close = (): void => void caller.destroy();
  caller.on('error', close).on('end', close);
  caller.once('data', (head) => {
    caller.off('end', close);
    const isPeer = head.toString('latin1').startsWith(peerPrefix);
    delayConnection(caller, serverPort, isPeer ? rttMs : 0);
    caller.unshift(head);
  });
}
