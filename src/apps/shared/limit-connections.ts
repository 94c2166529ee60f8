import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { systemLimits } from '../../lib/process/system-limits.ts';

/** Maximum number of overflow connections, which are accepted beyond the connection limit for health checks. */
const OVERFLOW_CONNECTIONS_MAX = 500;
/** Fraction of the file descriptor limit that clients may use. The rest is for connections to services and the store. */
const OPEN_FILES_SHARE = 0.8;
/** Time in ms after which an overflow connection is closed. Normally it closes after its first response. */
const OVERFLOW_TIMEOUT_MS = 5_000;

/** Connections accepted beyond the connection limit. */
const OVERFLOW_SOCKETS = new WeakSet<Socket>();

/**
 * Whether a connection was accepted beyond the connection limit. On such a connection, the server must serve only
 * health checks, and respond to any other request with 503.
 */
export function isOverflowConnection(socket: Socket): boolean {
  return OVERFLOW_SOCKETS.has(socket);
}

/**
 * Limits a server's connections, with a small overflow reserve, so that a full server still responds to health checks
 * and tells other clients that it is overloaded.
 *
 * @param connectionsMax - maximum number of concurrent connections. It is lowered if the file descriptor limit is low.
 */
export function limitConnections(server: Server, connectionsMax: number): void {
  const { openFiles } = systemLimits();
  const usualMax = Math.min(connectionsMax, Math.floor(openFiles * OPEN_FILES_SHARE));
  const overflowMax = Math.max(2, Math.min(OVERFLOW_CONNECTIONS_MAX, Math.floor(usualMax / 10)));
  /** Overflow connections, oldest first. */
  const overflow = new Set<Socket>();
  let open = 0;
  server.maxConnections = usualMax + overflowMax;
  server.on('connection', (socket) => {
    open++;
    socket.once('close', () => open--);
    if (open <= usualMax) return;
    OVERFLOW_SOCKETS.add(socket);
    overflow.add(socket);
    const timer = setTimeout(() => socket.destroy(), OVERFLOW_TIMEOUT_MS).unref();
    socket.once('close', () => {
      clearTimeout(timer);
      overflow.delete(socket);
    });
    // Closes the oldest overflow connection once half the reserve is in use, so that idle ones cannot fill it.
    const [oldest] = overflow;
    if (overflow.size > overflowMax / 2) oldest?.destroy();
  });
}
