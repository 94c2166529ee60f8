import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import type { ConnectionOptions, SecureContext } from 'node:tls';
import type { ServiceInstance } from '../../core/machine/features/registry/registry-types.ts';
import { POOL_LIMITS, type PoolLimits } from '../../http/forwarding/instance-exchange.ts';
import { InstancePools } from '../../http/forwarding/instance-pools.ts';
import { ServerCall } from '../../http/forwarding/server-call.ts';
import { Http2Connection } from '../../http/http2/http2-connection.ts';
import { HttpLink } from '../../http/sockets/http-link.ts';
import type { InstanceAddress } from '../../http/sockets/instance-link.ts';
import { SECOND_MS } from '../../lib/base/time-units.ts';
import { formatHostPort } from '../../lib/text/format-host-port.ts';
import { expectHost } from '../../lib/tls/describe-tls-failure.ts';
import { type CallRoute, proxyCall } from './proxied-call.ts';

const HOST = '127.0.0.1';
const LIMITS: PoolLimits = { ...POOL_LIMITS, idleConnectionMaxMs: 300_000 };

/** Where clients in this process reach another service. */
export interface ServiceConnection {
  /** `host:port`, in the form that gRPC clients expect. */
  readonly target: string;
  /** URL of the same port, in the form that Connect expects as its `baseUrl`. */
  readonly url: string;
}

export interface LocalCallProxyDependencies extends Omit<CallRoute, 'send'> {
  /** Returns the TLS context for verifying the instances; undefined to use Node's default CAs. */
  readonly secureContext: () => SecureContext | undefined;
}

/** A loopback proxy through which this process's HTTP/2 clients call another service. It does not keep the process alive. */
export class LocalCallProxy {
  readonly #dependencies: LocalCallProxyDependencies;
  readonly #route: CallRoute;
  readonly #server = createServer((socket) => this.#accept(socket));
  readonly #callers = new Set<HttpLink>();
  readonly #pools = new InstancePools<ServiceInstance>(
    {
      addressOf: (instance) => this.#addressOf(instance),
      isHttp2: () => true,
      secureContext: () => this.#dependencies.secureContext(),
    },
    LIMITS,
  );
  readonly #ticker: NodeJS.Timeout;
  readonly opened: Promise<ServiceConnection>;

  constructor(dependencies: LocalCallProxyDependencies) {
    this.#dependencies = dependencies;
    this.#route = {
      ...dependencies,
      send: (instance, request, handler) => this.#pools.send(instance, request, handler),
    };
    this.#ticker = setInterval(() => this.#secondPassed(), SECOND_MS).unref();
    this.opened = this.#open();
  }

  /** Closes the port, and closes each connection once its in-flight calls finish. */
  close(): void {
    clearInterval(this.#ticker);
    this.#server.close();
    for (const link of this.#callers) link.connection.finish();
    this.#pools.retain([]);
  }

  async #open(): Promise<ServiceConnection> {
    // Workers of `node:cluster` would otherwise share the port, even if their proxies are for different services.
    this.#server.listen({ host: HOST, port: 0, exclusive: true });
    await once(this.#server, 'listening');
    this.#server.unref();
    const { port } = this.#server.address() as AddressInfo;
    const target = formatHostPort(HOST, port);
    return { target, url: `http://${target}` };
  }

  #accept(socket: Socket): void {
    socket.unref();
    const connection: Http2Connection = new Http2Connection({
      role: 'server',
      scheme: 'http',
      onRequest: (head, exchange) => proxyCall(new ServerCall(head, exchange, link), this.#route),
    });
    const link = new HttpLink(socket, connection, () => this.#callers.delete(link));
    this.#callers.add(link);
  }

  #addressOf({ address, port, meta }: ServiceInstance): InstanceAddress {
    return { address, port, ...(meta['scheme'] === 'https' && { tls: () => this.#tlsFor(address) }) };
  }

  #tlsFor(address: string): ConnectionOptions {
    const secureContext = this.#dependencies.secureContext();
    return { ...expectHost(address), ...(secureContext && { secureContext }) };
  }

  #secondPassed(): void {
    for (const link of this.#callers) link.secondPassed();
  }
}
