/** `kvorum gateway`: a reverse proxy that gives all services one address, and routes each request to an instance. */

import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Writable } from 'node:stream';
import { acceptProxyProtocol } from '../../http/sockets/proxy-protocol.ts';
import type { Metric } from '../../lib/metrics/metrics-text.ts';
import { stopOnSignals } from '../../lib/process/stop-signals.ts';
import { formatHostPort } from '../../lib/text/format-host-port.ts';
import { isLoopback } from '../../lib/text/is-loopback.ts';
import { gatewayMetadata } from '../../service/gateway-metadata.ts';
import { GATEWAY_NAME } from '../../service/gateway-name.ts';
import { AdvertisedAddress } from '../../service/registry/advertised-address.ts';
import { METRICS_REPORT, REQUESTS_REPORT, selfReportMeta } from '../../service/self-reports.ts';
import { RequestsGuard } from '../../service/server/requests-guard.ts';
import { exitWhenReplaced } from '../../service/store-replaced.ts';
import type { Tracer } from '../../service/tracing/tracer.ts';
import type { TrustedNetworkOptions } from '../shared/caller-guard.ts';
import { type HttpPortOptions, attachHttpProtocols } from '../shared/http-port.ts';
import { openAnotherPort, openServer, type ServeOptions } from '../shared/open-server.ts';
import type { RunningServer } from '../shared/running-server.ts';
import { SERVER_LIMITS, type ServerLimits } from '../shared/server-limits.ts';
import type { BuiltInPage } from './built-in-page.ts';
import { GatewayDocs } from './docs/gateway-docs.ts';
import { GatewayRegistration } from './gateway-registration.ts';
import { GatewayServer, type GatewayServerDependencies } from './gateway-server.ts';
import type { Guard } from './guard.ts';
import { type CertificateOptions, GatewayCertificates } from './https/gateway-certificates.ts';
import { InstanceCache } from './instances/instance-cache.ts';
import type { StickyCookies } from './instances/sticky-cookies.ts';
import { Upstreams } from './instances/upstreams.ts';
import { PROXY_LIMITS, type ProxyLimits } from './proxy-limits.ts';
import { plainAddress } from './proxy/trusted-proxies.ts';
import { RequestLog } from './traffic/request-log.ts';

export interface GatewayOptions extends CertificateOptions, ServeOptions, TrustedNetworkOptions {
  /** Decides which requests are allowed. */
  readonly guard: Guard;
  readonly stickyCookies?: StickyCookies;
  /** Returns the guard's metrics, for `/metrics`. */
  readonly guardMetrics?: () => readonly Metric[];
  /**
   * Returns what the live configuration needs but the gateway lacks, for `/readyz?verbose` and `npx kvorum gateway apply`.
   */
  readonly guardProblems?: () => readonly string[];
  /** File that caches the registry's instances, so that the gateway can start without the store. */
  readonly keep?: string;
  /** An additional port, such as 80 alongside 443. Each port serves HTTP, and HTTPS if there is a certificate. */
  readonly httpPort?: number;
  /** Port for the metrics and the other internal pages. If absent, a gateway on loopback picks a free one, and others have none. */
  readonly metricsPort?: number;
  /** Page at `/_kvorum`, for callers that may see the metrics. It is closed with the gateway. */
  readonly page?: BuiltInPage;
  /** Access log: receives one line of JSON per request. */
  readonly log?: Writable | undefined;
  /** Whether the access log contains only requests that failed with 5xx. */
  readonly logsErrorsOnly?: boolean;
  /** Exports the spans of all requests. It is closed with the gateway. */
  readonly tracer?: Tracer | undefined;
  readonly limits?: Partial<ProxyLimits>;
  /** Called with each error that is a bug, and the id of its request. */
  readonly onBug?: (error: unknown, requestId: string) => void;
}

/** A running gateway. */
export interface Gateway extends RunningServer {
  /** Origin of the internal pages; undefined if the gateway serves none. */
  readonly metricsUrl: string | undefined;
  /** Returns why the store is unavailable, or refuses the gateway's registration; otherwise undefined. */
  storeProblem(): unknown;
  /** Shuts the gateway down gracefully, without failing a request. The configuration source and the client stay open. */
  close(): Promise<void>;
}

/** Keep-alive timeout in ms for idle client connections. It is longer than that of most load balancers in front. */
const KEEP_ALIVE_MS = 75_000;
/** Timeout in ms for the headers of a request, as in Node. */
const HEADERS_TIMEOUT_MS = 60_000;

/** Timeout in ms for a PROXY protocol header, which a load balancer sends as soon as it has connected. */
const PROXY_HEADER_TIMEOUT_MS = 10_000;

const HOST = '127.0.0.1';

const REPORT_NAMES: readonly string[] = [REQUESTS_REPORT, METRICS_REPORT];

/**
 * Serves the routes of the configuration.
 *
 * @throws StoreError PORT_IN_USE, CONFIG_INVALID
 */
export async function serveGateway(options: GatewayOptions): Promise<Gateway> {
  const { client, settings, onCertificateFault } = options;
  const limits = { ...PROXY_LIMITS, ...options.limits };
  const cache = options.keep === undefined ? undefined : await InstanceCache.open(options.keep);
  const certificates = new GatewayCertificates(options);
  // Load the certificates before opening the port, because HTTPS requests would fail without them.
  await certificates.ready;
  // Do not await anything between here and the creation of `GatewayServer`, which handles the requests.
  const server = await openMainPort(options, limits).catch((error: unknown) => {
    certificates.close();
    throw error;
  });
  const bound = server.address() as AddressInfo;
  acceptProtocols(server, options, certificates, limits, () => gateway);
  const upstreams = new Upstreams({ registry: client?.registry, cache, limits, onCertificateFault });
  const address = new AdvertisedAddress(bound, undefined, () => client?.endpoints ?? []);
  let metricsServer: Server | undefined;
  const guardProblems = (): readonly string[] =>
    [options.guardProblems?.() ?? [], certificates.problems, upstreams.problems].flat();
  const reportMetadata = (): Readonly<Record<string, string>> =>
    reportMetadataOf(options, certificates, metricsServer);
  const registration =
    client && new GatewayRegistration(client.registry, address, { settings, guardProblems, reportMetadata });
  const gateway: GatewayServer = new GatewayServer(server, {
    settings,
    ...dependenciesOf(options),
    upstreams,
    limits,
    loopbackMetricsPort: () => (isLoopback(bound.address) ? portOf(metricsServer) : undefined),
    requestsGuard: requestsGuardOf(options, registration),
    registration,
    guardProblems,
    certificates,
  });
  let stopping: Promise<void> | undefined;
  const close = (): Promise<void> => {
    stopping ??= gateway.stop(limits.noticeMs, limits.drainMs).then(async () => {
      upstreams.close();
      certificates.close();
      metricsServer?.close();
      metricsServer?.closeAllConnections();
      await Promise.all([cache?.flush(), options.tracer?.close()]);
      await registration?.close();
    });
    return stopping;
  };
  // `closed` also waits for `close()`, because the gateway still has to deregister after the port has closed.
  const closed = new Promise<void>((resolve) => server.once('close', () => resolve(close())));
  try {
    await openHttpPort(options, server, gateway);
    metricsServer = await openMetricsPort(options, bound, gateway);
    registration?.publish();
    // Fail at startup if the gateway's address is unreachable for others, because that is a configuration error.
    await address.refresh();
  } catch (error) {
    server.close();
    metricsServer?.close();
    certificates.close();
    await registration?.close();
    throw error;
  }
  if (options.signals !== false) {
    void closed.then(stopOnSignals(close));
    // Random jitter, so that the gateways do not all exit at once.
    if (client !== undefined) exitWhenReplaced(client, close, limits.noticeMs * Math.random());
  }
  const urls = urlsOf(bound, certificates, portOf(metricsServer));
  return { ...urls, closed, close, storeProblem: () => registration?.storeProblem };
}

/** Returns the dependencies that follow from the options alone. */
function dependenciesOf(
  options: GatewayOptions,
): Pick<
  GatewayServerDependencies,
  'guard' | 'docs' | 'stickyCookies' | 'log' | 'page' | 'tracer' | 'guardMetrics' | 'onBug'
> {
  const { client, guard, stickyCookies, log, page, tracer } = options;
  return {
    guard,
    docs: client && new GatewayDocs(client),
    stickyCookies,
    log: log && new RequestLog(log, { errorsOnly: options.logsErrorsOnly === true }),
    page,
    tracer,
    guardMetrics: options.guardMetrics ?? (() => []),
    onBug: options.onBug ?? (() => undefined),
  };
}

function urlsOf(
  { address, port }: AddressInfo,
  { hasAny }: GatewayCertificates,
  metricsPort: number | undefined,
): Pick<Gateway, 'url' | 'metricsUrl'> {
  return {
    url: `${hasAny ? 'https' : 'http'}://${formatHostPort(address, port)}`,
    metricsUrl: metricsPort === undefined ? undefined : `http://${formatHostPort(address, metricsPort)}`,
  };
}

function portOf(server: Server | undefined): number | undefined {
  return (server?.address() as AddressInfo | null | undefined)?.port;
}

function requestsGuardOf(
  { client, trustedNetwork }: GatewayOptions,
  registration: GatewayRegistration | undefined,
): RequestsGuard {
  return new RequestsGuard({ client, services: [GATEWAY_NAME], id: registration?.id ?? '', trustedNetwork });
}

function openMainPort(
  { host = HOST, port = 0, onWait }: GatewayOptions,
  limits: ProxyLimits,
): Promise<Server> {
  return openServer(undefined, { host, port, onWait, limits: serverLimits(limits) });
}

/** Sets up the protocols of a connection. They apply in reverse order: the PROXY protocol, TLS, then HTTP. */
function acceptProtocols(
  server: Server,
  { settings }: GatewayOptions,
  certificates: GatewayCertificates,
  limits: ProxyLimits,
  gateway: () => GatewayServer,
): void {
  const onFault = (error: Error, address: string | undefined): void => gateway().noteUnread(error, address);
  const http1 = http1Limits(limits);
  const protocols = attachHttpProtocols(server, {
    http1,
    take: (...request) => gateway().take(...request),
    onRefused: (...error) => gateway().noteUnread(...error),
  });
  certificates.accept(server, { protocols, onFault });
  acceptProxyProtocol(server, {
    isSender: (address) => settings.table.proxyProtocol?.has(plainAddress(address)) === true,
    timeMs: PROXY_HEADER_TIMEOUT_MS,
    onFault,
  });
}

/** Opens the additional port for plain HTTP, if one is configured. */
async function openHttpPort(
  { host = HOST, httpPort: port, onWait }: GatewayOptions,
  server: Server,
  gateway: GatewayServer,
): Promise<void> {
  if (port !== undefined) gateway.addPort(await openAnotherPort(server, { host, port, onWait }));
}

/** Returns the registry metadata that names the gateway's diagnostic reports and the port that serves them. */
function reportMetadataOf(
  { limits, guard }: GatewayOptions,
  { expiryMetadata }: GatewayCertificates,
  metricsServer: Server | undefined,
): Readonly<Record<string, string>> {
  const common = { ...expiryMetadata, ...guard?.metadata, ...gatewayMetadata(limits?.responseMs) };
  const port = portOf(metricsServer);
  return { ...common, ...(port !== undefined && selfReportMeta(REPORT_NAMES, port)) };
}

/** Beyond loopback, it opens no port unasked, because a load balancer or a published port may lead to any port. */
async function openMetricsPort(
  { metricsPort }: GatewayOptions,
  { address: host }: AddressInfo,
  gateway: GatewayServer,
): Promise<Server | undefined> {
  const port = metricsPort ?? (isLoopback(host) ? 0 : undefined);
  if (port === undefined) return undefined;
  return openServer((...exchange) => gateway.handleMetricsPort(...exchange), {
    host,
    port,
    limits: SERVER_LIMITS,
  });
}

function http1Limits(limits: ProxyLimits): NonNullable<HttpPortOptions['http1']> {
  const { requestHeadBytesMax, requestMs, lingerMs, silenceMs, takingMs } = limits;
  const requestSecondsMax = Math.ceil(requestMs / 1_000);
  return {
    headBytesMax: requestHeadBytesMax,
    headSecondsMax: Math.min(HEADERS_TIMEOUT_MS / 1_000, requestSecondsMax),
    requestSecondsMax,
    keepAliveSeconds: KEEP_ALIVE_MS / 1_000,
    lingerSeconds: Math.ceil(lingerMs / 1_000),
    silenceMs,
    takingMs,
  };
}

function serverLimits({ requestHeadBytesMax, connectionsMax, requestMs }: ProxyLimits): ServerLimits {
  const headersMs = Math.min(HEADERS_TIMEOUT_MS, requestMs);
  return { ...SERVER_LIMITS, headerBytesMax: requestHeadBytesMax, connectionsMax, headersMs, requestMs };
}
