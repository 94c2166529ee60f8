import type { Socket } from 'node:net';

/**
 * Calls `onIdle` unless a socket whose idle timer has fired has traffic in its next poll. Timers run before reads, so
 * data may be waiting if the socket has just been resumed, or if this process has stalled. Traffic restarts the timer.
 */
export function confirmIdle(socket: Socket, onIdle: () => void): void {
  const { bytesRead, bytesWritten } = socket;
  setImmediate(() => {
    if (socket.bytesRead === bytesRead && socket.bytesWritten === bytesWritten) onIdle();
  });
}
