import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

/** Pipelined responses that are queued behind earlier responses on the same connection. */
const WAITING = new WeakMap<Socket, Set<ServerResponse>>();
/** Connections that will close after a pending response. */
const CLOSING = new WeakSet<Socket>();

/**
 * Tracks the response to a new request, which HTTP pipelining may queue behind earlier responses.
 *
 * Returns false if the connection will close after an earlier response. The request must then be ignored
 * (RFC 9112, section 9.6), and the client will resend it.
 */
export function trackPipelinedResponse(response: ServerResponse): boolean {
  const { socket } = response.req;
  if (response.socket !== null) return socket.writable;
  if (CLOSING.has(socket)) return false;
  const waiting = WAITING.get(socket) ?? closeTogether(socket);
  waiting.add(response);
  const leave = (): void => void waiting.delete(response);
  response.once('socket', leave).once('close', leave);
  return true;
}

function closeTogether(socket: Socket): Set<ServerResponse> {
  const waiting = new Set<ServerResponse>();
  WAITING.set(socket, waiting);
  socket.once('close', () => {
    for (const each of waiting) each.destroy();
    // Node.js has emitted `close` for the queued responses by this time, but Deno never does.
    setImmediate(() => {
      for (const each of waiting) each.emit('close');
    });
  });
  return waiting;
}

/**
 * Returns true if no other response is queued behind this one, so that the connection may close after it. In that
 * case, also marks the connection as closing: later requests on it are ignored.
 */
export function mayCloseAfter(response: ServerResponse): boolean {
  const { socket } = response.req;
  const last = [...(WAITING.get(socket) ?? [])].at(-1) ?? response;
  if (last !== response) return false;
  CLOSING.add(socket);
  return true;
}
