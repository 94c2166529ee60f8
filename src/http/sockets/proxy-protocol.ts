import type { Server } from 'node:http';
import { isIP, type Socket, SocketAddress } from 'node:net';
import { PROCESS_BOUNDARY } from '../../lib/process/connection-boundary.ts';
import { readProxyHeader } from '../proxy-header.ts';

export interface ProxyProtocolOptions {
  /** Whether connections from this address must start with the header. Others cannot send one. */
  readonly isSender: (address: string) => boolean;
  /** Timeout in ms for the header. */
  readonly timeMs: number;
  /** Called with the reason and the sender's address when a connection is closed for its header. */
  readonly onFault: (error: Error, address: string) => void;
}

/** The `remoteAddress` of a proxied client without an IP address, in the words of RFC 7239. No network contains it. */
export const UNKNOWN_ADDRESS = 'unknown';

/**
 * Makes a server read the PROXY protocol header of connections from load balancers. The socket's `remoteAddress` is
 * then the client's, or `UNKNOWN_ADDRESS`. Call this function after `acceptTls`, so that the header is read before the TLS handshake.
 */
export function acceptProxyProtocol(server: Server, options: ProxyProtocolOptions): void {
  const emit = server.emit.bind(server) as (event: string | symbol, ...args: unknown[]) => boolean;
  /** Connections whose header has not arrived yet. */
  const opening = new Set<Socket>();
  server.emit = (event: string | symbol, ...args: unknown[]): boolean => {
    if (event !== 'connection') return emit(event, ...args);
    const socket = args[0] as Socket;
    // A connection that was reset before it was accepted, as by a TCP health check, has no address but may have data.
    if (socket.remoteAddress === undefined) {
      socket.destroy();
      return true;
    }
    if (!options.isSender(socket.remoteAddress)) return emit(event, ...args);
    opening.add(socket);
    socket.once('close', () => opening.delete(socket));
    awaitHeader(socket, options, () => {
      opening.delete(socket);
      emit(event, socket);
      socket.resume();
    });
    return true;
  };
  const { closeAllConnections } = server;
  server.closeAllConnections = () => {
    for (const socket of opening) socket.destroy();
    closeAllConnections.call(server);
  };
}

/** Gives a socket that wraps a connection, as for TLS, the client address from that connection's PROXY protocol header. */
export function inheritClientAddress(socket: Socket, connection: Socket): void {
  if (socket !== connection && Object.hasOwn(connection, 'remoteAddress'))
    Object.defineProperty(socket, 'remoteAddress', { value: connection.remoteAddress });
}

function awaitHeader(socket: Socket, { timeMs, onFault }: ProxyProtocolOptions, onRead: () => void): void {
  const sender = socket.remoteAddress ?? '';
  const close = (): void => void socket.destroy();
  const refuse = (detail: string): void => {
    close();
    onFault(new Error(detail), sender);
  };
  const timer = setTimeout(() => refuse(`no PROXY protocol header within ${timeMs} ms`), timeMs).unref();
  let bytes: Buffer = Buffer.alloc(0);
  const take = (more: Buffer): void => PROCESS_BOUNDARY.run(socket, () => read(more));
  const read = (more: Buffer): void => {
    bytes = bytes.length === 0 ? more : Buffer.concat([bytes, more]);
    const header = readProxyHeader(bytes);
    if (header.kind === 'incomplete') return;
    clearTimeout(timer);
    if (header.kind === 'invalid') return refuse(header.detail);
    if (header.address !== undefined) {
      const version = isIP(header.address);
      if (version === 0) return refuse('the PROXY protocol header has an invalid address');
      const { address } = new SocketAddress({
        address: header.address,
        family: version === 4 ? 'ipv4' : 'ipv6',
      });
      Object.defineProperty(socket, 'remoteAddress', { value: address });
    } else if (!header.isLocal) {
      Object.defineProperty(socket, 'remoteAddress', { value: UNKNOWN_ADDRESS });
    }
    socket.off('data', take).off('end', close).off('error', close).pause();
    if (bytes.length > header.bytes) socket.unshift(bytes.subarray(header.bytes));
    onRead();
  };
  socket.on('data', take).on('end', close).on('error', close);
  socket.once('close', () => clearTimeout(timer));
}
