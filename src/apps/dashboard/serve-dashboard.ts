/** `kvorum dashboard`: a web page that shows the leader, which nodes and services are unhealthy, and why. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { TLSSocket } from 'node:tls';
import { stopOnSignals } from '../../lib/process/stop-signals.ts';
import { formatHostPort } from '../../lib/text/format-host-port.ts';
import { type CertificateFiles, HostCertificates } from '../../lib/tls/host-certificates.ts';
import { acceptTls } from '../../lib/tls/tls-port.ts';
import { type HostPort, isWildcardAddress } from '../../service/registry/reachable-address.ts';
import { openServer, type ServeOptions } from '../shared/open-server.ts';
import type { RunningServer } from '../shared/running-server.ts';
import { SERVER_LIMITS } from '../shared/server-limits.ts';
import { DASHBOARD_LIMITS } from './dashboard-limits.ts';
import { Dashboard, type DashboardOptions } from './dashboard.ts';
import { SqlPage } from './sql/sql-page.ts';

export interface DashboardServerOptions extends DashboardOptions, ServeOptions {
  /** TLS certificate files, reloaded when they change. If set, plain HTTP requests are redirected to HTTPS. */
  readonly certificate?: CertificateFiles;
  /** Called with each new error in the certificate files. The previous certificate stays in use. */
  readonly onCertificateFault?: (message: string) => void;
}

/**
 * Serves the dashboard on its own port.
 *
 * @throws StoreError PORT_IN_USE, CONFIG_INVALID
 */
export async function serveDashboard(options: DashboardServerOptions): Promise<RunningServer> {
  const { host = '127.0.0.1', port = 0, onWait, signals = true } = options;
  const certificates = loadCertificates(options);
  const dashboard = new Dashboard(options, new SqlPage({ ...DASHBOARD_LIMITS, ...options.limits }));
  const server = await openServer(
    (request, response) =>
      certificates === undefined || request.socket instanceof TLSSocket
        ? dashboard.handle(pathOf(request.url), request, response)
        : redirectToHttps(request, response),
    { host, port, onWait, limits: SERVER_LIMITS },
  ).catch(async (error: unknown) => {
    certificates?.close();
    await dashboard.close();
    throw error;
  });
  if (certificates !== undefined) acceptTls(server, certificates);
  const closed = new Promise<void>((resolve) => server.once('close', () => resolve()));
  const close = async (): Promise<void> => {
    forget();
    server.close();
    await dashboard.close();
    server.closeAllConnections();
    certificates?.close();
    await closed;
  };
  const forget = signals ? stopOnSignals(close) : () => undefined;
  const bound = server.address() as AddressInfo;
  const scheme = certificates === undefined ? 'http' : 'https';
  return { url: pageUrl(scheme, bound), closed, close };
}

/**
 * Returns the URL for a browser on this host. A wildcard address becomes `localhost`, because the dashboard
 * rejects requests for `0.0.0.0` while authentication is off.
 */
export function pageUrl(scheme: string, bound: HostPort): string {
  return `${scheme}://${formatHostPort(isWildcardAddress(bound) ? 'localhost' : bound.address, bound.port)}/`;
}

function loadCertificates({
  certificate,
  onCertificateFault,
}: DashboardServerOptions): HostCertificates | undefined {
  if (certificate === undefined) return undefined;
  const certificates = new HostCertificates(onCertificateFault);
  certificates.begin([certificate]);
  return certificates;
}

/** Redirects a plain HTTP request to HTTPS before any login prompt, so that passwords never travel without TLS. */
function redirectToHttps({ headers, url = '/' }: IncomingMessage, response: ServerResponse): void {
  response.writeHead(308, { location: `https://${headers.host}${url}`, connection: 'close' }).end();
}

function pathOf(url = '/'): string {
  return url.split('?', 1)[0] || '/';
}
