import { once } from 'node:events';
import { createServer } from 'node:http';
import type { RequestListener, Server } from 'node:http';
import { type AddressInfo, connect, createServer as createPlainServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import {
  type Gateway,
  type GatewayOptions,
  serveGateway,
} from '../../../../src/apps/gateway/serve-gateway.ts';
import type { GatewayRoute, GatewayService, RouteTable } from '../../../../src/routing/gateway-route.ts';
import { METRICS_PORT_HEADER } from '../../../../src/service/gateway-views.ts';
import { probe } from '../../../support/probe.ts';
import { until } from '../../../support/until.ts';
import { ALLOW_ALL } from '../allow-all.ts';

export const TIMEOUT_MS = 60_000;

const ROUTE: GatewayRoute = {
  name: 'all',
  targets: [],
  strip: '',
  allowsEncodedSlashes: false,
  timeoutMs: TIMEOUT_MS,
  bodyBytesMax: Infinity,
  guards: { auth: [], roles: [], scopes: [], limits: [], origins: [] },
};

export interface TestSettings {
  /** URLs of each service, which is routed under `/name`. An empty list means that it is found in the registry. */
  readonly services: Readonly<Record<string, readonly string[]>>;
  readonly route?: Partial<GatewayRoute>;
  readonly service?: Partial<GatewayService>;
  readonly trustedProxies?: readonly string[];
  readonly transfersMax?: number;
  readonly revision?: number;
}

/** Routes `/name` and everything below it to the service of that name. */
export function tableOf(settings: TestSettings): RouteTable {
  const { services, route, service, trustedProxies = [], transfersMax, revision = 1 } = settings;
  const names = Object.keys(services);
  const routes = names.map((name): GatewayRoute => {
    return { ...ROUTE, name, targets: [{ service: name, share: 1 }], ...route };
  });
  return {
    revision,
    routes,
    versioned: new Set(),
    trustedProxies,
    ...(transfersMax !== undefined && { transfersMax }),
    find: ({ path }) =>
      routes[names.findIndex((name) => path === `/${name}` || path.startsWith(`/${name}/`))],
    settings: {},
    serviceOf: (name) => ({
      name,
      urls: services[name] ?? [],
      balance: 'adaptive',
      sticky: 'no',
      ...service,
    }),
  };
}

/** A configuration that a test can change. */
export class ChangingSettings {
  table: RouteTable;
  problem: string | undefined;
  readonly isUnknown = false;
  readonly isDenied = false;
  readonly #actions = new Set<() => void>();

  constructor(settings: TestSettings) {
    this.table = tableOf(settings);
  }

  change(settings: TestSettings): void {
    this.table = tableOf(settings);
    for (const action of this.#actions) action();
  }

  onChange(action: () => void): () => void {
    this.#actions.add(action);
    return () => this.#actions.delete(action);
  }

  close(): void {
    this.#actions.clear();
  }
}

/** Starts a gateway that is closed at the end of the test. */
export async function startGateway(
  settings: TestSettings | ChangingSettings,
  options: Partial<GatewayOptions> = {},
): Promise<Gateway> {
  const source = settings instanceof ChangingSettings ? settings : new ChangingSettings(settings);
  const limits = { noticeMs: 1, lateRequestMs: 1, drainMs: 1_000, ...options.limits };
  const gateway = await serveGateway({
    guard: ALLOW_ALL,
    signals: false,
    ...options,
    limits,
    settings: source,
  });
  onTestFinished(() => gateway.close());
  return gateway;
}

/** Starts an instance of a service. Returns its URL. */
export async function startInstance(
  handler: RequestListener,
  prepare?: (server: Server) => void,
): Promise<string> {
  const server = createServer(handler);
  prepare?.(server);
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Starts an instance that responds to each request with the same bytes. */
export async function startFixedResponder(rawResponse: string): Promise<string> {
  return startPlainServer((socket) => socket.on('data', () => socket.write(rawResponse, 'latin1')));
}

/** Starts a raw TCP server that passes each connection to a callback. */
export async function startPlainServer(onConnection: (socket: Socket) => void): Promise<string> {
  const server = createPlainServer((socket) => {
    socket.on('error', () => undefined);
    onConnection(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Returns the origin of the internal pages of the gateway at this URL. */
export async function metricsUrlOf(url: string): Promise<string> {
  const response = await probe(`${url.replace('https:', 'http:')}/livez`);
  await response.text();
  return `http://127.0.0.1:${response.headers.get(METRICS_PORT_HEADER)}`;
}

/** Waits until a gateway has no request in flight, neither with its clients nor at its instances. */
export async function untilIdle(url: string): Promise<void> {
  const metricsUrl = await metricsUrlOf(url);
  await until('the end of all requests', async () => {
    const report = (await (await probe(`${metricsUrl}/_kvorum/gateway`)).json()) as {
      readonly states: readonly { readonly inFlight: number }[];
    };
    const metrics = await (await probe(`${metricsUrl}/metrics`)).text();
    const isIdle = report.states.every(({ inFlight }) => inFlight === 0);
    return isIdle && metrics.includes('\nkvorum_gateway_requests_in_flight 0\n') ? true : undefined;
  });
}

/** A raw TCP client that writes arbitrary bytes and collects what it receives. */
export class PlainClient {
  readonly socket: Socket;
  text = '';
  isClosed = false;
  #onChange: () => void = () => undefined;

  constructor(url: string) {
    const { hostname, port } = new URL(url);
    this.socket = connect({ host: hostname, port: Number(port), noDelay: true });
    this.socket.on('data', (bytes) => {
      this.text += bytes.toString('latin1');
      this.#onChange();
    });
    this.socket.on('error', () => undefined);
    this.socket.on('close', () => {
      this.isClosed = true;
      this.#onChange();
    });
    onTestFinished(() => void this.socket.destroy());
  }

  send(text: string): this {
    this.socket.write(text, 'latin1');
    return this;
  }

  /** Waits until the received text contains a part, or until the connection has closed. */
  async until(part: string | RegExp): Promise<string> {
    const isThere = (): boolean =>
      typeof part === 'string' ? this.text.includes(part) : part.test(this.text);
    const timeUp = AbortSignal.timeout(TIMEOUT_MS);
    timeUp.addEventListener('abort', () => this.#onChange());
    while (!isThere() && !this.isClosed) {
      if (timeUp.aborted) throw new Error(`no ${part} within ${TIMEOUT_MS} ms, only: ${this.text}`);
      await new Promise<void>((resolve) => {
        this.#onChange = resolve;
      });
    }
    return this.text;
  }

  /** Waits until the other side has closed the connection. */
  async untilClosed(): Promise<string> {
    return this.until(/[^\s\S]/);
  }
}
