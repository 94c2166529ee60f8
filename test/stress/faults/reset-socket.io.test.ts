import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { resetSocket } from './reset-socket.ts';

async function connectPair() {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const peer = connect((server.address() as AddressInfo).port, '127.0.0.1').resume();
  onTestFinished(() => void peer.destroy());
  const [[socket]] = await Promise.all([once(server, 'connection'), once(peer, 'connect')]);
  server.close();
  return { socket, peer };
}

test('the peer of an open socket sees a reset', async () => {
  const { socket, peer } = await connectPair();
  resetSocket(socket);
  expect(await once(peer, 'error')).toMatchObject([{ code: 'ECONNRESET' }]);
});

test('a socket with a pending shutdown closes without an error', async () => {
  const { socket } = await connectPair();
  socket.end();
  process.nextTick(resetSocket, socket);
  expect(await once(socket, 'close')).toEqual([false]);
});
