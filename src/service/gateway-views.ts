import type { RegistryClient } from '../client/registry-client.ts';
import { isObject } from '../lib/base/is-object.ts';
import { formatHostPort } from '../lib/text/format-host-port.ts';
import { fetchJson } from './fetch-json.ts';
import { GATEWAY_NAME } from './gateway-name.ts';
import { connectionsTo } from './instance-connections.ts';
import { REQUESTS_REPORT, selfReportPort } from './self-reports.ts';

/** Path at which a gateway reports its traffic. */
export const REPORT_PATH = '/_kvorum/gateway';
/** Header with which the health checks of a gateway on loopback name the port of its reports. */
export const METRICS_PORT_HEADER = 'x-kvorum-metrics-port';
const RESPONSE_TIMEOUT_MS = 2_000;
/** Maximum number of gateways to query. They all see the same instances, so more gateways rarely add information. */
const QUERIED_GATEWAYS_MAX = 16;

/** An instance of a service as one gateway sees it. */
export interface GatewayView {
  /** `host:port` of the gateway. */
  readonly gateway: string;
  readonly instance: string;
  readonly isUsed: boolean;
  /** Why the instance receives no requests, or fewer than its share. Empty if it receives its full share. */
  readonly note: string;
}

/** Queries the gateways for their view of a service's instances. Gateways that do not respond are omitted. */
export async function gatewayViews(
  registry: RegistryClient,
  service: string,
): Promise<readonly GatewayView[]> {
  const gateways = (await registry.lookup(GATEWAY_NAME, { consistency: 'stale' }))
    .filter((each) => selfReportPort(each, REQUESTS_REPORT) !== undefined)
    .slice(0, QUERIED_GATEWAYS_MAX);
  const views = await Promise.all(
    gateways.map(async (each) => {
      const endpoint = formatHostPort(each.address, selfReportPort(each, REQUESTS_REPORT) ?? each.port);
      const url = new URL(
        `${each.meta['scheme'] === 'https' ? 'https' : 'http'}://${endpoint}${REPORT_PATH}`,
      );
      const report = await fetchJson(url, {
        timeoutMs: RESPONSE_TIMEOUT_MS,
        dispatcher: connectionsTo(each),
      }).catch(() => undefined);
      const states: unknown = report?.['states'];
      return Array.isArray(states) ? states.flatMap((state) => readView(endpoint, service, state)) : [];
    }),
  );
  return views.flat();
}

function readView(gateway: string, requestedService: string, state: unknown): readonly GatewayView[] {
  if (!isObject(state)) return [];
  const { service, instance, isUsed, note } = state;
  if (service !== requestedService || typeof instance !== 'string') return [];
  return [{ gateway, instance, isUsed: isUsed === true, note: typeof note === 'string' ? note : '' }];
}
