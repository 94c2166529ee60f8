/** The worker thread of a `DelayingProxy`. It responds to each route once it listens; a failure terminates it. */

import { createServer, type Socket } from 'node:net';
import { parentPort, workerData } from 'node:worker_threads';
import { delayConnection } from './delay-connection.ts';
import type { ProxyRoute, SlowLinks } from './delaying-proxy.ts';

const rttMs = workerData as number;
const slowLinks: SlowLinks[] = [];

parentPort?.on('message', (route: ProxyRoute | SlowLinks) => {
  if ('addedRttMs' in route) return void slowLinks.push(route);
  const server = createServer({ noDelay: true, allowHalfOpen: true }, (caller) => accept(caller, route));
  server.listen(route.port, '127.0.0.1', () => parentPort?.postMessage('listening', []));
});

function accept(caller: Socket, { serverPort, peerPrefix }: ProxyRoute): void {
  let request = '';
  caller.once('data', (head) => (request = head.toString('latin1')));
  const addedRttMs = (): number =>
    slowLinks.find((slow) => slow.serverPort === serverPort || request.includes(slow.callerMark))
      ?.addedRttMs ?? 0;
  if (peerPrefix === undefined) return delayConnection(caller, serverPort, rttMs, addedRttMs);
  const close = (): void => void caller.destroy();
  caller.on('error', close).on('end', close);
  caller.once('data', (head) => {
    caller.off('end', close);
    if (request.startsWith(peerPrefix)) delayConnection(caller, serverPort, rttMs, addedRttMs);
    else delayConnection(caller, serverPort, 0);
    caller.unshift(head);
  });
}
