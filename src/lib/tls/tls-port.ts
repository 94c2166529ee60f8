import type { Server as HttpServer } from 'node:http';
import type { Socket } from 'node:net';
import {
  createServer,
  type SecureContextOptions,
  type Server,
  type TlsOptions,
  type TLSSocket,
} from 'node:tls';
import { PROCESS_BOUNDARY } from '../process/connection-boundary.ts';
import type { HostCertificates } from './host-certificates.ts';
import { PresentedCertificate } from './presented-certificate.ts';

/** Timeout in ms for a client to send its first byte, and to complete the TLS handshake. */
const HANDSHAKE_MS = 30_000;
/** Maximum size of a ClientHello that is parsed here. A larger one goes unparsed to the TLS stack, which rejects it. */
const HELLO_BYTES_MAX = 32_768;
/** First byte of a TLS connection (RFC 8446, section 5.1). No HTTP request starts with it. */
export const TLS_FIRST_BYTE = 0x16;

/** The certificate that the client presented on each connection. It may be invalid. */
const PRESENTED = new WeakMap<Socket, PresentedCertificate>();

/** Size of a record header: type, version and length. */
const RECORD_HEAD = 5;
/** Size of a handshake message header: type and length. */
const MESSAGE_HEAD = 4;
/** Size of the version and the random value at the start of a ClientHello. */
const FIXED = 34;
/** Type of the server name (SNI) extension (RFC 6066, section 3). */
const SERVER_NAME = 0;

/** Returns the certificate that a client presented on this connection, if one was requested. */
export function certificatePresentedBy(socket: Socket): PresentedCertificate | undefined {
  return PRESENTED.get(socket);
}

export interface TlsPortOptions {
  /** Called with the error and the client's address when a handshake fails. */
  readonly onFault?: (error: Error, address: string | undefined) => void;
  /** ALPN protocols that clients may choose from, in order of preference. By default only `http/1.1`. */
  readonly protocols?: readonly string[];
  /** Called for each connection with a valid client certificate. Its requests wait until the promise resolves. */
  readonly onCertificate?: ((socket: Socket, certificate: PresentedCertificate) => Promise<void>) | undefined;
}

/**
 * Makes an HTTP server also accept HTTPS on the same port, as soon as there is a certificate. The first byte of a
 * connection identifies the protocol. For HTTPS, `request.socket` is a `TLSSocket`, as with a `node:https` server.
 */
export function acceptTls(
  server: HttpServer,
  certificates: HostCertificates,
  { onFault: onError = () => undefined, protocols = ['http/1.1'], onCertificate }: TlsPortOptions = {},
): void {
  /** Number of open connections on all ports of the server. */
  let open = 0;
  const emit = server.emit.bind(server) as (event: string | symbol, ...args: unknown[]) => boolean;
  /** Connections that have not reached HTTP yet, oldest first. */
  const opening = new Set<Socket>();
  /** Client addresses, saved here because Node discards a client's address when its handshake fails. */
  const addresses = new WeakMap<Socket, string | undefined>();
  const handOver = (socket: TLSSocket): void => {
    opening.delete(connectionOf(socket));
    if (!socket.destroyed) emit('connection', socket);
  };
  const onSecure = (socket: TLSSocket): void => {
    const checked = checkPresented(socket, certificates, onCertificate);
    if (checked === undefined) handOver(socket);
    else void checked.then(() => handOver(socket));
  };
  const secureServer = (options: SecureContextOptions): Server =>
    createHandshakeServer(
      { ...options, ALPNProtocols: [...protocols] },
      { requestCert: certificates.authorities.length > 0 },
    )
      .on('secureConnection', onSecure)
      .on('tlsClientError', (error, socket) => {
        onError(error, addresses.get(connectionOf(socket)));
        // After a handshake timeout, Node leaves it to the listener to close the connection.
        socket.destroy();
      });
  /**
   * One TLS server per certificate. A shared server would ignore SNI whenever a client prefers the key type of the
   * server's first certificate.
   */
  const servers = new Map<SecureContextOptions, Server>();
  certificates.onChange(() => servers.clear());
  const serverOf = (host = ''): Server | undefined => {
    const options = certificates.find(host);
    const server = options && (servers.get(options) ?? secureServer(options));
    if (options !== undefined && server !== undefined) servers.set(options, server);
    return server;
  };
  const begin = (socket: Socket): void => {
    opening.add(socket);
    addresses.set(socket, socket.remoteAddress);
    socket.once('close', () => opening.delete(socket));
    const [oldest] = opening;
    // At the connection limit, close the oldest connection that has not reached HTTP, so silent clients cannot fill it.
    if (oldest !== socket && open >= server.maxConnections - 1) oldest?.destroy();
    onFirstBytes(socket, (bytes) => {
      if (bytes[0] === TLS_FIRST_BYTE)
        return PROCESS_BOUNDARY.run(socket, () => {
          const hello = readClientHello(bytes);
          serverOf(hello && readServerName(hello))?.emit('connection', socket);
        });
      opening.delete(socket);
      emit('connection', socket);
    });
  };
  server.emit = (event: string | symbol, ...args: unknown[]): boolean => {
    if (event !== 'connection') return emit(event, ...args);
    const socket = args[0] as Socket;
    open++;
    socket.once('close', () => open--);
    if (certificates.default === undefined) return emit(event, socket);
    begin(socket);
    return true;
  };
  const { closeAllConnections } = server;
  server.closeAllConnections = () => {
    for (const socket of opening) socket.destroy();
    closeAllConnections.call(server);
  };
}

/** Records a client's certificate. Returns a promise if the connection must wait for `onCertificate`. */
function checkPresented(
  socket: TLSSocket,
  certificates: HostCertificates,
  onCertificate: TlsPortOptions['onCertificate'],
): Promise<void> | undefined {
  const fail = (error: unknown): void => PROCESS_BOUNDARY.fail(socket, error);
  try {
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) return undefined;
    const presented = new PresentedCertificate(certificate, socket, 'client', certificates);
    PRESENTED.set(socket, presented);
    if (onCertificate === undefined || presented.problem !== undefined) return undefined;
    socket.on('error', () => socket.destroy());
    return onCertificate(socket, presented).catch(fail);
  } catch (error) {
    fail(error);
    return undefined;
  }
}

/**
 * Creates a TLS server that performs handshakes but does not listen. It accepts clients with an invalid certificate, so
 * that the HTTP response can explain the problem.
 */
function createHandshakeServer(
  options: SecureContextOptions & Pick<TlsOptions, 'ALPNProtocols'>,
  { requestCert }: { readonly requestCert: boolean },
): Server {
  return createServer({
    ...options,
    handshakeTimeout: HANDSHAKE_MS,
    requestCert,
    rejectUnauthorized: false,
  });
}

/** Returns the TCP socket under a TLS socket, or the socket itself if there is none. Node has no public API for this. */
export function connectionOf(socket: Socket): Socket {
  const { _parent: below } = socket as { readonly _parent?: Socket };
  return below ?? socket;
}

/** Passes a connection's first bytes to `onBegin` without consuming them. For TLS, they include the whole ClientHello. */
function onFirstBytes(socket: Socket, onBegin: (bytes: Buffer) => void): void {
  const giveUp = (): void => void socket.destroy();
  const timer = setTimeout(giveUp, HANDSHAKE_MS).unref();
  socket.once('close', () => clearTimeout(timer));
  socket.on('error', giveUp).on('end', giveUp);
  let bytes: Buffer = Buffer.alloc(0);
  socket.on('data', function take(more: Buffer) {
    bytes = bytes.length === 0 ? more : Buffer.concat([bytes, more]);
    if (bytes[0] === TLS_FIRST_BYTE && bytes.length < HELLO_BYTES_MAX && readClientHello(bytes) === undefined)
      return;
    clearTimeout(timer);
    socket.off('data', take);
    socket.off('error', giveUp).off('end', giveUp);
    socket.pause();
    socket.unshift(bytes);
    onBegin(bytes);
    if (bytes[0] !== TLS_FIRST_BYTE) socket.resume();
  });
}

// Parses the TLS ClientHello (RFC 8446, section 4.1.2), as far as a server needs to choose its certificate.

/** Extracts the ClientHello from the first bytes of a connection; undefined while it is incomplete. */
function readClientHello(bytes: Buffer): Buffer | undefined {
  const parts: Buffer[] = [];
  for (let at = 0; at + RECORD_HEAD <= bytes.length;) {
    const end = at + RECORD_HEAD + bytes.readUInt16BE(at + 3);
    if (end > bytes.length) return undefined;
    parts.push(bytes.subarray(at + RECORD_HEAD, end));
    const message = Buffer.concat(parts);
    if (message.length >= MESSAGE_HEAD && message.length >= MESSAGE_HEAD + message.readUIntBE(1, 3))
      return message;
    at = end;
  }
  return undefined;
}

/** Returns the SNI host name; undefined if there is none, or if the message is malformed. */
function readServerName(hello: Buffer): string | undefined {
  try {
    let at = MESSAGE_HEAD + FIXED;
    at += 1 + hello.readUInt8(at); // session id
    at += 2 + hello.readUInt16BE(at); // cipher suites
    at += 1 + hello.readUInt8(at); // compression
    for (at += 2; at < hello.length;) {
      const type = hello.readUInt16BE(at);
      const length = hello.readUInt16BE(at + 2);
      // The name follows the list length, the name type and the name length.
      if (type === SERVER_NAME) return hello.toString('latin1', at + 9, at + 4 + length);
      at += 4 + length;
    }
  } catch {
    // Ignore a malformed ClientHello: the TLS stack rejects it later, with a reason.
  }
  return undefined;
}
