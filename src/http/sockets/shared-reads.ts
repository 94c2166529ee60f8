import { type OnReadOpts, Socket, type SocketConstructorOpts } from 'node:net';
import { readBuffered } from '../../lib/process/read-buffered.ts';
import { inheritClientAddress } from './proxy-protocol.ts';

/** Read buffer that all sockets share, one read at a time. */
const READ_BUFFER = Buffer.allocUnsafeSlow(64 * 1_024);

/** Receives bytes, and must copy what it retains, because the next read reuses the buffer. Returning false pauses reads. */
export type BytesHandler = (bytes: Buffer) => boolean;

/**
 * Returns the `onread` option that makes a socket read into the shared buffer. Such a read takes half the time of a
 * `data` event with a new buffer. A socket with this option emits no `data` events.
 */
export function sharedReads(take: BytesHandler): OnReadOpts {
  return { buffer: READ_BUFFER, callback: (count) => take(READ_BUFFER.subarray(0, count)) };
}

/** Node's undocumented handle of a socket's native connection. */
interface SocketWithHandle {
  _handle: SocketConstructorOpts['handle'] | null;
}

/**
 * Wraps an accepted connection in a new socket that reads into the shared buffer, because a Node server cannot create
 * such sockets. Bytes that have already arrived are delivered first. Both sockets close together, so that the server's
 * connection count stays correct.
 */
export function withSharedReads(accepted: Socket, take: BytesHandler): Socket {
  const first = readBuffered(accepted);
  const inner = accepted as unknown as SocketWithHandle;
  const options = { handle: inner._handle ?? undefined, allowHalfOpen: true, onread: sharedReads(take) };
  const socket = new Socket(options);
  inheritClientAddress(socket, accepted);
  inner._handle = null;
  socket.once('close', () => accepted.destroy());
  accepted.once('close', () => socket.destroy());
  if (first.length > 0) process.nextTick(take, first);
  return socket;
}
