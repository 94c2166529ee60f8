import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { Worker } from 'node:worker_threads';
import { expect, test } from 'vitest';
import { drainAcceptBacklog } from '../../src/service/server/drain-accept-backlog.ts';

const CLIENTS = 30;

/** Script that opens connections from a worker thread while the server's thread is blocked. */
const CLIENT_THREAD = `
  const { workerData: { port, clients, connected }, parentPort } = require('node:worker_threads');
  const { connect } = require('node:net');
  for (let client = 0; client < clients; client++) {
    const socket = connect(port, '127.0.0.1', () => {
      socket.write('request');
      Atomics.add(connected, 0, 1);
      Atomics.notify(connected, 0);
    });
    socket.once('data', () => parentPort.postMessage('served')).once('error', ({ code }) => parentPort.postMessage(code));
  }`;

function blockThread(timeMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, timeMs);
}

test('a closing server accepts the connections in its backlog, even after the process was suspended', async () => {
  let accepted = 0;
  const server = createServer((socket) => {
    // Suspending a host can stop a process at any point.
    if (++accepted === 1) blockThread(1_100);
    socket.on('error', () => undefined).end('served');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const connected = new Int32Array(new SharedArrayBuffer(4));
  const worker = new Worker(CLIENT_THREAD, { eval: true, workerData: { port, clients: CLIENTS, connected } });
  const responses: string[] = [];
  const done = new Promise<void>((resolve) => {
    worker.on('message', (response: string) => {
      responses.push(response);
      if (responses.length === CLIENTS) resolve();
    });
  });
  // Blocks this thread until all clients are in the backlog.
  for (let count = 0; count < CLIENTS; count = Atomics.load(connected, 0)) Atomics.wait(connected, 0, count);
  await drainAcceptBacklog(server);
  server.close();
  await done;
  expect(new Set(responses)).toEqual(new Set(['served']));
  await worker.terminate();
});
