/** `kvorum etcd`: serves etcd's API to etcd clients, as gRPC and JSON on one port. */

import type { Server } from 'node:http';
import { type AddressInfo, Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { CertificateRevocations } from '../../client/auth/certificate-revocations.ts';
import type { Client } from '../../client/client.ts';
import type { Http2Limits } from '../../http/http-limits.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { stopOnSignals } from '../../lib/process/stop-signals.ts';
import { formatHostPort } from '../../lib/text/format-host-port.ts';
import { type CertificateFiles, HostCertificates } from '../../lib/tls/host-certificates.ts';
import { certificatePresentedBy, acceptTls } from '../../lib/tls/tls-port.ts';
import { AdvertisedAddress } from '../../service/registry/advertised-address.ts';
import { exitWhenReplaced } from '../../service/store-replaced.ts';
import { CallerGuard, type TrustedNetworkOptions } from '../shared/caller-guard.ts';
import type { HttpRequest, HttpResponse } from '../shared/http-exchange.ts';
import { attachHttpProtocols } from '../shared/http-port.ts';
import { openServer, type ServeOptions } from '../shared/open-server.ts';
import type { RunningServer } from '../shared/running-server.ts';
import { SERVER_LIMITS } from '../shared/server-limits.ts';
import { ALL_CALLS } from './all-calls.ts';
import type { EtcdCall, ServedNode } from './calls/etcd-call.ts';
import { EtcdError } from './calls/etcd-error.ts';
import { CallCounts } from './server/call-counts.ts';
import { Callers, type CertifiedUser, type ConnectCaller } from './server/callers.ts';
import type { DispatchDependencies } from './server/dispatch-dependencies.ts';
import { EdgeRegistration } from './server/edges.ts';
import { ETCD_LIMITS, type EtcdLimits } from './server/etcd-limits.ts';
import { GrpcDispatcher } from './server/grpc-dispatcher.ts';
import { JsonGateway } from './server/json-gateway.ts';
import type { RenewLogin } from './server/login-renewals.ts';
import { NodeView } from './server/node-view.ts';
import { RunningCalls } from './server/running-calls.ts';
import { statusPage } from './server/status-pages.ts';

export interface EtcdOptions extends ServeOptions, TrustedNetworkOptions {
  /** Client with the server's own permissions. */
  readonly client: Client;
  readonly connect: ConnectCaller;
  /** Fetches a node's HTTP page. If omitted, disk and peer metrics are missing, and `AuthEnable` is rejected. */
  readonly readPage?: ServedNode['readPage'];
  /** Logs in a cluster user by password. If omitted, password logins are rejected and callers must present tokens. */
  readonly logIn?: ServedNode['logIn'];
  /** Renews a token from `logIn`. If omitted, such tokens expire even while they are in use. */
  readonly renewLogin?: RenewLogin;
  /** Address of the node that this server runs alongside. Defaults to the client's first endpoint. */
  readonly node?: string | undefined;
  /** `host` or `host:port` at which clients reach the server. By default, the server detects it. */
  readonly advertise?: string | undefined;
  /** TLS certificate files, reloaded when they change. If set, the port accepts only TLS. */
  readonly certificate?: CertificateFiles | undefined;
  /** Path of the CA file for mTLS. If set, a client must present a certificate issued by one of these CAs. */
  readonly clientCa?: string | undefined;
  /** The RPCs to serve. Defaults to all. */
  readonly calls?: readonly EtcdCall[];
  readonly limits?: Partial<EtcdLimits>;
  /** Called with each message that an operator should read. */
  readonly onNote?: (message: string) => void;
  /** Called with each error that is a bug. */
  readonly onBug?: (error: unknown) => void;
}

/** Time in ms for which idle HTTP/1.1 connections stay open. */
const KEEP_ALIVE_MS = 600_000;
/** The response that Go servers send to a plain HTTP request on a TLS port. */
const PLAINTEXT_REJECTION =
  'HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n';

/**
 * HTTP/2 limits that are higher than the gateway's, because etcd clients hold thousands of watches on one connection,
 * may cancel them all at once, and send PINGs at any rate.
 */
const HTTP2_OVERRIDES: Partial<Http2Limits> = {
  streamsMax: 100_000,
  resetsMax: 10_000,
  resetsAtOnceMax: 50_000,
  idleFramesMax: 1_000_000,
  // A watch may be silent for days, and clients keep idle connections open.
  idleSecondsMax: 24 * 3_600,
};

/**
 * Serves etcd's API.
 *
 * @throws StoreError PORT_IN_USE, CONFIG_INVALID
 */
export async function serveEtcd(options: EtcdOptions): Promise<RunningServer> {
  const { client, host = '127.0.0.1', port = 0, calls = ALL_CALLS, signals = true } = options;
  const { onWait, onNote = () => undefined, onBug = () => undefined } = options;
  const limits = { ...ETCD_LIMITS, ...options.limits };
  const certificates = loadCertificates(options);
  const node = new NodeView(client, options.node ?? client.endpoints[0] ?? '', options.logIn ?? refuseLogin, {
    ...(options.readPage && { readPage: options.readPage }),
    note: onNote,
    hasClientCertAuth: options.clientCa !== undefined,
  });
  const revocations =
    options.clientCa === undefined
      ? undefined
      : new CertificateRevocations(client, { usesCommonNames: true, onProblem: onNote });
  revocations?.start();
  const certified = revocations && certifiedUser(revocations);
  const guard = new CallerGuard(options);
  const callers = new Callers(options.connect, guard, limits, certified, options.renewLogin);
  const running = new RunningCalls(callers, node, limits, onBug);
  const dependencies: DispatchDependencies = { calls, running, counts: new CallCounts(calls) };
  const shut = async (): Promise<void> => {
    for (const part of [running, node, guard, certificates, revocations]) part?.close();
    await callers.close();
  };
  const server = await openServer(httpHandler(dependencies, node), {
    host,
    port,
    onWait,
    limits: { ...SERVER_LIMITS, requestMs: 0 },
  }).catch(async (error: unknown) => {
    await shut();
    throw error;
  });
  server.keepAliveTimeout = KEEP_ALIVE_MS;
  const protocols = attachHttpProtocols(server, {
    http2: HTTP2_OVERRIDES,
    // gRPC clients send address lists, URLs or nothing as the authority.
    ignoresAuthority: true,
    take: new GrpcDispatcher(dependencies).take,
  });
  if (certificates !== undefined) {
    requireTls(server, { needsCertificate: options.clientCa !== undefined });
    acceptTls(server, certificates, { protocols, onCertificate: revocations?.track });
  }
  const bound = server.address() as AddressInfo;
  const scheme = certificates === undefined ? 'http' : 'https';
  const address = new AdvertisedAddress(bound, options.advertise, () => client.endpoints);
  const registration = new EdgeRegistration(node, address, scheme);
  await Promise.all([node.refresh(), guard.follow(client)]);
  registration.refresh();
  const closed = new Promise<void>((resolve) => server.once('close', () => resolve()));
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> => {
    closing ??= (async () => {
      forget();
      server.close();
      await registration.close();
      await shut();
      server.closeAllConnections();
      await closed;
    })();
    return closing;
  };
  const forget = signals ? stopOnSignals(close) : () => undefined;
  if (signals) exitWhenReplaced(client, close);
  // The owner closes the client once this resolves, so it also waits for the last update of the member list.
  const ended = closed.then(() => closing);
  return { url: `${scheme}://${formatHostPort(bound.address, bound.port)}`, closed: ended, close };
}

/** Handles HTTP/1.1 requests, and HTTP/2 requests that are not gRPC. */
function httpHandler(
  dependencies: DispatchDependencies,
  node: NodeView,
): (request: HttpRequest, response: HttpResponse) => Promise<void> {
  const gateway = new JsonGateway(dependencies);
  return (request, response) => {
    const path = request.url?.split('?', 1)[0] ?? '';
    if (path.startsWith('/v3') && request.method === 'POST')
      return gateway.handle(path, response.req, response);
    const query = new URLSearchParams(request.url?.slice(path.length));
    return statusPage(path, query, dependencies, node).then(({ status, type, text }) => {
      response.writeHead(status, { 'content-type': type }).end(request.method === 'HEAD' ? undefined : text);
    });
  };
}

function refuseLogin(): Promise<never> {
  const text = 'this server does not accept passwords: use a token from `npx kvorum token add`';
  return Promise.reject(new EtcdError('unimplemented', text, { prefix: '' }));
}

function certifiedUser(revocations: CertificateRevocations): CertifiedUser {
  return (socket, token) => {
    if (revocations.statusOf(socket) === undefined)
      throw new EtcdError(
        'unavailable',
        'no node has confirmed yet that the client certificate is not revoked',
      );
    // As in etcd, a token takes precedence over a certificate.
    return token === '' ? revocations.bindUser(socket) : undefined;
  };
}

/** @throws StoreError CONFIG_INVALID if a file is invalid, or if an option would have no effect */
function loadCertificates({ certificate, clientCa, onNote }: EtcdOptions): HostCertificates | undefined {
  if (clientCa !== undefined && certificate === undefined)
    throw new StoreError('CONFIG_INVALID', '--tls-client-ca needs --tls-cert and --tls-key', {
      advice:
        'Clients can present certificates only over TLS. Create the files with `npx kvorum cert server HOST`.',
    });
  if (certificate === undefined) return undefined;
  const certificates = new HostCertificates(onNote);
  certificates.begin([certificate], clientCa);
  return certificates;
}

/**
 * Rejects connections without TLS, and those without a client certificate if one is required.
 * Call this before `acceptTls`, so that the check runs after the TLS handshake.
 */
function requireTls(server: Server, { needsCertificate }: { readonly needsCertificate: boolean }): void {
  const emit = server.emit.bind(server) as (event: string | symbol, ...args: unknown[]) => boolean;
  server.emit = (event: string | symbol, ...args: unknown[]): boolean => {
    const [socket] = args;
    if (event !== 'connection' || !(socket instanceof Socket)) return emit(event, ...args);
    const presented = certificatePresentedBy(socket);
    if (!(socket instanceof TLSSocket)) socket.on('error', () => socket.destroy()).end(PLAINTEXT_REJECTION);
    else if (needsCertificate && (presented === undefined || presented.problem !== undefined))
      socket.destroy();
    else return emit(event, ...args);
    return true;
  };
}
