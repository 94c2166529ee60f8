import type { Socket } from 'node:net';

/**
 * Closes a socket with a TCP reset, unless it is already ending. During a pending shutdown, `resetAndDestroy()` fails with
 * EINVAL and leaks the handle, so that its thread can never exit (Node.js 20 to 26).
 */
export function resetSocket(socket: Socket): void {
  if (socket.writableEnded) socket.destroy();
  else socket.resetAndDestroy();
}
