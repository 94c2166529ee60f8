import type { Socket } from 'node:net';
import type { HttpConnection } from '../../../src/http/message.ts';

/** Attaches a connection to a socket, and returns a function that writes its pending output. */
export function attachSocket(socket: Socket, connection: HttpConnection): () => void {
  let isBlocked = false;
  const write = (): void => {
    if (isBlocked || socket.destroyed) return;
    socket.cork();
    for (const chunk of connection.output.take()) isBlocked = !socket.write(chunk, 'latin1');
    socket.uncork();
    if (connection.isFinished) socket.end();
    if (connection.isFull) socket.pause();
    else socket.resume();
  };
  socket.on('data', (bytes: Buffer) => {
    connection.read(bytes);
    write();
  });
  socket.on('drain', () => {
    isBlocked = false;
    connection.drained();
    write();
  });
  socket.on('error', () => {});
  socket.on('close', () => connection.closed());
  write();
  return write;
}
