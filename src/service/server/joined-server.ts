import { once } from 'node:events';
import type { Server } from 'node:http';
import type { Http2SecureServer, Http2Server } from 'node:http2';
import type { AddressInfo, Server as PlainServer } from 'node:net';
import { Server as TlsServer } from 'node:tls';
import { listen } from '../../lib/process/listen.ts';
import { type GrpcServer, isGrpcServer, untilBound } from './grpc-server.ts';

/** Time in ms after `join` until a warning is emitted if the server is not listening: `listen` was probably forgotten. */
const LISTEN_WARNING_MS = 5_000;
const LISTEN_FIRST = 'the server does not listen yet: call server.listen() before `await join(server, …)`';

/** Protocol that callers use to reach a service. */
export type JoinProtocol = 'http1' | 'h2' | 'grpc';

/** Servers of `node:http`, `node:https`, `node:http2` and `@grpc/grpc-js`. */
export type JoinedServer = Server | Http2Server | Http2SecureServer | GrpcServer;

/** Whether a server handles requests like a `node:http` server. This includes `node:http2` servers with `allowHTTP1`. */
export function speaksHttp1(server: JoinedServer, protocol: JoinProtocol): server is Server {
  return !isGrpcServer(server) && protocol === 'http1';
}

/** @throws TypeError if the protocol is unknown or the server does not support it */
export function checkProtocol(server: JoinedServer, protocol: JoinProtocol): void {
  const problem = protocolError(server, protocol);
  if (problem !== undefined) throw new TypeError(problem);
}

function protocolError(server: JoinedServer, protocol: JoinProtocol): string | undefined {
  if (isGrpcServer(server))
    return protocol === 'grpc' ? undefined : "this server speaks gRPC: join it with `protocol: 'grpc'`";
  const isHttp2 = 'updateSettings' in server;
  switch (protocol) {
    case 'http1':
      // An HTTP/2 server with TLS may also support HTTP/1.
      return isHttp2 && !(server instanceof TlsServer)
        ? "this server speaks HTTP/2: join it with `protocol: 'h2'`, or 'grpc' if its calls are gRPC"
        : undefined;
    case 'h2':
    case 'grpc':
      return isHttp2
        ? undefined
        : `protocol '${protocol}' needs a server of node:http2${protocol === 'grpc' ? ' or @grpc/grpc-js' : ''}, since this one speaks HTTP/1`;
    default:
      return `there is no protocol ${JSON.stringify(protocol)}: use 'http1', 'h2' or 'grpc'`;
  }
}

/**
 * Waits until a server is listening. If this host does not have the listen address yet, waits for the address too.
 * Returns the server, or the `node:http2` server inside a gRPC server.
 *
 * @throws TypeError if the process has nothing left to do, because the application calls `listen` only after this wait
 */
export async function untilListening(server: JoinedServer): Promise<PlainServer> {
  if (!isGrpcServer(server) && server.listening) return server;
  const idle = new AbortController();
  const onIdle = (): void => idle.abort();
  process.once('beforeExit', onIdle);
  const timer = setTimeout(
    () => process.emitWarning(`join is still waiting: ${LISTEN_FIRST}`, { code: 'KVORUM_NOT_LISTENING' }),
    LISTEN_WARNING_MS,
  ).unref();
  try {
    if (isGrpcServer(server)) return await untilBound(server, idle.signal);
    await once(server, 'listening', { signal: idle.signal });
  } catch (error) {
    if (idle.signal.aborted) throw new TypeError(LISTEN_FIRST, { cause: error });
    const { code, address: host, port } = error as NodeJS.ErrnoException & Partial<AddressInfo>;
    if (isGrpcServer(server) || code !== 'EADDRNOTAVAIL' || host === undefined || port === undefined)
      throw error;
    await listen(server, { host, port, onWait: (message) => process.emitWarning(message) });
  } finally {
    process.off('beforeExit', onIdle);
    clearTimeout(timer);
  }
  return server;
}
