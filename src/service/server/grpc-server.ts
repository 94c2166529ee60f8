import type { Server as PlainServer } from 'node:net';
import { HEALTH_PATH } from '../../http/grpc-health.ts';
import { poll } from '../../lib/process/retry.ts';
import type { GrpcCall } from '../caller.ts';
import type { Workload } from '../service.ts';
import { drainAcceptBacklog } from './drain-accept-backlog.ts';

/** Encoded gRPC health check responses: a message whose only field is the status. */
const SERVING = Buffer.from([8, 1]);
const NOT_SERVING = Buffer.from([8, 2]);
/** Interval in ms for polling whether a server is listening. grpc-js has no event for that. */
const POLL_INTERVAL_MS = 20;

/** Handles one unary call. */
export type GrpcHandler = (call: GrpcCall, callback: (error: null, value: Buffer) => void) => void;

/** The subset of a `@grpc/grpc-js` server that `join` uses. */
export interface GrpcServer {
  /** Registers a handler for a path. Returns false if the path already has one. */
  register(
    path: string,
    handler: GrpcHandler,
    serialize: (value: Buffer) => Buffer,
    deserialize: (bytes: Buffer) => Buffer,
    type: string,
  ): boolean;
  tryShutdown(callback: (error?: Error) => void): void;
  forceShutdown(): void;
}

/** The `node:http2` servers inside a gRPC server. They are not public API, but they are the only source of the port. */
interface WithPorts {
  readonly http2Servers?: ReadonlyMap<PlainServer, unknown>;
}

/** The handlers of a gRPC server, by path. They are not public API. */
interface WithHandlers {
  readonly handlers?: ReadonlyMap<string, { func: GrpcHandler }>;
}

export function isGrpcServer(server: object): server is GrpcServer {
  return 'tryShutdown' in server && 'forceShutdown' in server;
}

/** Waits until a gRPC server is listening, and returns the underlying server of its first port. */
export async function untilBound(server: GrpcServer, signal: AbortSignal): Promise<PlainServer> {
  return poll({ delayMs: POLL_INTERVAL_MS, signal, ref: false }, () => portsOf(server)[0]);
}

/** Intercepts the connections of a server before the server's own handlers see them, as `BuiltInPathServer` does. */
interface PortGuard {
  guard(port: PlainServer): void;
  leave(): void;
  close(): void;
}

/** Wraps a gRPC server: serves health checks, exposes the caller to handlers, and drains calls in a graceful shutdown. */
export class GrpcDispatcher implements Workload {
  readonly #server: GrpcServer;
  readonly #builtInPaths: PortGuard | undefined;

  /**
   * @param onArrival - called with each call, before its handler
   * @param builtInPaths - serves the kit's built-in paths. Undefined for a server with TLS
   */
  constructor(
    server: GrpcServer,
    isReady: () => boolean,
    onArrival: (call: GrpcCall) => void,
    builtInPaths?: PortGuard,
  ) {
    this.#server = server;
    this.#builtInPaths = builtInPaths;
    for (const port of portsOf(server)) builtInPaths?.guard(port);
    const after =
      (handler: GrpcHandler): GrpcHandler =>
      (call, callback) => {
        onArrival(call);
        handler(call, callback);
      };
    for (const handler of (server as WithHandlers).handlers?.values() ?? [])
      handler.func = after(handler.func);
    // Also wraps the handlers that the application registers after startup.
    const register = server.register.bind(server);
    server.register = (path, handler, ...rest) => register(path, after(handler), ...rest);
    // This has no effect if the application has registered its own health handler.
    serveUnary(server, HEALTH_PATH, () => (isReady() ? SERVING : NOT_SERVING));
  }

  get isFinished(): boolean {
    return !portsOf(this.#server).some(({ listening }) => listening);
  }

  async finish(): Promise<void> {
    await Promise.all(portsOf(this.#server).map((port) => drainAcceptBacklog(port)));
    this.#builtInPaths?.leave();
    await new Promise<void>((resolve) => {
      this.#server.tryShutdown(() => resolve());
    });
  }

  end(): Promise<void> {
    this.#server.forceShutdown();
    this.#builtInPaths?.close();
    return Promise.resolve();
  }

  remove(): void {
    // The health handler is harmless, so it stays registered.
  }
}

/** Adds a method that ignores its request. */
export function serveUnary(server: GrpcServer, path: string, respond: () => Buffer): void {
  server.register(path, (_, callback) => callback(null, respond()), identity, identity, 'unary');
}

function identity(bytes: Buffer): Buffer {
  return bytes;
}

/** Returns the `node:http2` servers of the ports that a gRPC server has bound. */
export function portsOf(server: GrpcServer): readonly PlainServer[] {
  const { http2Servers } = server as WithPorts;
  if (http2Servers === undefined)
    throw new TypeError('this gRPC server does not expose its port: install @grpc/grpc-js 1.10 or later');
  return [...http2Servers.keys()];
}
