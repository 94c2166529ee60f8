import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer, Socket } from 'node:net';
import { setImmediate as turn } from 'node:timers/promises';
import { createSecureContext, createServer as createTlsServer } from 'node:tls';
import { expect, test } from 'vitest';
import { PROCESS_BOUNDARY } from '../../../src/lib/process/connection-boundary.ts';
import { AcceptGate, type Handshake } from '../../../src/node/http/accept-gate.ts';
import { dialSecurely } from '../../../src/node/tls/secure-dialer.ts';
import { sharePort } from '../../../src/node/tls/shared-port.ts';

test('each handshake starts in a separate event-loop turn, newest first', async () => {
  const turns = new AcceptGate();
  const begun: number[] = [];
  const seen: string[] = [];
  for (const id of [1, 2, 3]) turns.wait(() => begun.push(id) > 0, { isPeer: false });
  while (begun.length < 3) {
    await turn();
    seen.push(begun.join());
  }
  turns.wait(() => begun.push(4) > 0, { isPeer: false });
  await turn();
  expect([...seen, begun.join()]).toEqual(['3', '3,2', '3,2,1', '3,2,1,4']);
});

test.each([
  ['is empty', false],
  ['is never empty', true],
])(
  'peers that redial in every turn leave slots to other callers, if the backlog %s',
  async (_, hasBacklog) => {
    const gate = new AcceptGate();
    const begun: string[] = [];
    for (const name of ['second', 'first']) gate.wait(() => begun.push(name) > 0, { isPeer: false });
    while (begun.length < 6) {
      if (hasBacklog) gate.accepted();
      gate.wait(() => begun.push('peer') > 0, { isPeer: true });
      await turn();
    }
    expect(begun.slice(0, 6)).toEqual(['peer', 'peer', 'first', 'peer', 'peer', 'second']);
  },
);

test('handshakes of other nodes start before those of clients that came later', async () => {
  const [node, client] = [await firstBytes(1), await firstBytes(undefined)];
  const server = createHttpServer();
  const secure = createTlsServer().removeAllListeners('connection');
  sharePort(server, {
    secure,
    gate: new AcceptGate(),
    boundary: PROCESS_BOUNDARY,
    silentMs: 10_000,
    onSecured: () => undefined,
  });
  const names = new Map<Socket, string>();
  const begun: (string | undefined)[] = [];
  secure.on('connection', (socket: Socket) => begun.push(names.get(socket)));
  for (const [name, bytes] of [
    ['client 1', client],
    ['node', node],
    ['client 2', client],
    ['client 3', client],
  ] as const) {
    const socket = new Socket();
    names.set(socket, name);
    server.emit('connection', socket);
    socket.emit('data', bytes);
  }
  while (begun.length < names.size) await turn();
  expect(begun).toEqual(['node', 'client 3', 'client 2', 'client 1']);
});

test('the handshake of a caller that hangs up while it waits never starts', async () => {
  const server = createHttpServer().listen(0, '127.0.0.1');
  const secure = createTlsServer().removeAllListeners('connection');
  const waiting: Handshake[] = [];
  const gate = Object.assign(new AcceptGate(), {
    wait: (handshake: Handshake) => void waiting.push(handshake),
  });
  sharePort(server, {
    secure,
    gate,
    boundary: PROCESS_BOUNDARY,
    silentMs: 3_600_000,
    onSecured: () => undefined,
  });
  const hello = await firstBytes(undefined);
  const caller = new Socket().connect((server.address() as AddressInfo).port, '127.0.0.1');
  await once(caller.resume().end(hello), 'close');
  server.close();
  expect(waiting.map((begin) => begin())).toEqual([false]);
});

/** Returns the first bytes that a node sends when it dials another node. A client sends the same without an id. */
async function firstBytes(self: number | undefined): Promise<Buffer> {
  const listener = createServer().listen(0, '127.0.0.1');
  await new Promise((resolve) => listener.once('listening', resolve));
  const bytes = new Promise<Buffer>((resolve) =>
    listener.once('connection', (socket) =>
      socket.once('data', (data: Buffer) => resolve(data) ?? socket.destroy()),
    ),
  );
  const dialled = dialSecurely(`127.0.0.1:${(listener.address() as AddressInfo).port}`, {
    tls: { context: createSecureContext() },
    ...(self !== undefined && { self }),
    allowsPlain: false,
    timeoutMs: 10_000,
    check: () => undefined,
  });
  await expect(dialled).rejects.toThrow('socket disconnected');
  listener.close();
  return bytes;
}
