import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { present } from '../../../src/lib/base/assert.ts';
import { freePorts } from '../../support/free-ports.ts';
import { until } from '../../support/until.ts';
import { ThreadedFaultNetwork } from './threaded-fault-network.ts';

const PEER = 'GET /peer?from=2 HTTP/1.1\r\n';

/** Listens on this port, or on any free one, and echoes. Returns the address. */
async function startEcho(port = 0): Promise<string> {
  const server = createServer((socket) => socket.on('error', () => socket.destroy()).pipe(socket));
  onTestFinished(() => void server.close());
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Starts a network with the proxy of node 1. */
async function startProxy(listen: string): Promise<{ network: ThreadedFaultNetwork; port: number }> {
  const network = new ThreadedFaultNetwork(1);
  onTestFinished(() => network.close().catch(() => undefined));
  const port = present((await freePorts(1))[0], 'a port is free');
  await network.add({ id: 1, address: `127.0.0.1:${port}`, listen });
  return { network, port };
}

/** Connects as node 2. */
function dial(port: number): Socket {
  const socket = createConnection({ host: '127.0.0.1', port }).setEncoding('latin1');
  onTestFinished(() => void socket.destroy());
  socket.on('error', () => socket.destroy()).write(PEER);
  return socket;
}

test('a fault is in effect from its injection until it is healed, and is counted', async () => {
  const { network, port } = await startProxy(await startEcho());
  const open = dial(port);
  expect(await once(open, 'data')).toEqual([PEER]);
  const heal = await network.inject([[2, 1]], { cut: true });
  expect(network.counts).toMatchObject({ cuts: 1, stalls: 0 });
  const refused = dial(port);
  await until('both resets', () => open.closed && refused.closed);
  expect(network.counts.cuts).toBe(2);
  await heal();
  expect(await once(dial(port), 'data')).toEqual([PEER]);
});

test('the proxies accept connections while the calling thread is blocked', async () => {
  const { network, port } = await startProxy(await startEcho());
  await network.inject([[2, 1]], { cut: true });
  // The child exits once the proxy has reset its connection.
  const script = `net.connect(${port}, '127.0.0.1').on('error', () => {}).resume().write(${JSON.stringify(PEER)})`;
  expect(spawnSync(process.execPath, ['--eval', script], { timeout: 60_000 }).status).toBe(0);
  expect(network.counts.cuts).toBe(1);
});

test('a failed call rejects with its error, and later calls work', async () => {
  const listen = await startEcho();
  const { network, port } = await startProxy(listen);
  const second = { id: 2, address: `127.0.0.1:${port}`, listen };
  await expect(network.add(second)).rejects.toThrow('EADDRINUSE');
  await network.remove(1);
  await network.add(second);
  expect(await once(dial(port), 'data')).toEqual([PEER]);
});

test('closing drops the connections, releases the ports and rejects calls', async () => {
  const { network, port } = await startProxy(await startEcho());
  const open = dial(port);
  await once(open, 'data');
  await Promise.all([expect(network.remove(2)).rejects.toThrow('are closed'), network.close()]);
  await expect(network.remove(1)).rejects.toThrow('are closed');
  await until('the end of the connection', () => open.closed);
  await startEcho(port);
});

test('if the thread fails, calls and closing reject with the cause', async () => {
  // The proxy throws when it forwards the first connection, since this port number is out of range.
  const { network, port } = await startProxy('127.0.0.1:65536');
  const socket = dial(port).resume();
  await until('the end of the connection', () => socket.closed);
  const failure = /the fault proxies failed: .*65536/;
  await expect(network.inject([[2, 1]], { cut: true })).rejects.toThrow(failure);
  await expect(network.remove(1)).rejects.toThrow(failure);
  await expect(network.close()).rejects.toThrow(failure);
});
