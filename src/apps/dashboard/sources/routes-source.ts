import { ifAllowed } from '../../../client/if-allowed.ts';
import type { ReadOptions } from '../../../client/options.ts';
import { formatHostPort } from '../../../lib/text/format-host-port.ts';
import { responseTimeoutsOf } from '../../../service/gateway-metadata.ts';
import { GATEWAY_NAME } from '../../../service/gateway-name.ts';
import { DEFAULT_DOCUMENT } from '../../shared/default-document.ts';
import type { RouteExplanation } from './gateway-guide.ts';
import type { RoutesData, TriedRequest } from './routes-data.ts';
import { polled, type SourceContext, type ViewSource } from './view-source.ts';

const POLL_INTERVAL_MS = 1_000;
const ROUTES_MAX = 2_000;
/** Maximum number of instances listed for a test request. */
const INSTANCES_MAX = 50;

/** Polls the routes of the live configuration, and explains the routing of the request in the `try` parameter. */
export const followRoutes: ViewSource = (context) => {
  let cached: { readonly key: string } & Pick<RoutesData, 'routes' | 'total'>;
  return polled(POLL_INTERVAL_MS, async ({ client, guide, query, signal }) => {
    const call = { signal, consistency: 'stale' } as const;
    const [live = { revision: 0, document: DEFAULT_DOCUMENT }, gateways] = await Promise.all([
      client.gateway.read(call),
      ifAllowed(client.registry.lookup(GATEWAY_NAME, call)),
    ]);
    const { revision, document } = live;
    const defaultsMs = responseTimeoutsOf(gateways ?? []);
    const key = JSON.stringify([revision, defaultsMs]);
    if (cached?.key !== key) {
      const routes = guide.routes(document, defaultsMs);
      cached = { key, routes: routes.slice(0, ROUTES_MAX), total: routes.length };
    }
    const { routes, total } = cached;
    const byFile = (gateways ?? []).filter(({ meta }) => meta['config'] === 'file').length;
    return { revision, routes, total, byFile, hasNoGateway: gateways?.length === 0, tried: await tried() };

    async function tried(): Promise<TriedRequest | false> {
      const [, method = 'GET', address = ''] =
        /^\s*(?:([A-Za-z]+)\s+)?(\S.*?)\s*$/.exec(query.get('try') ?? '') ?? [];
      if (address === '') return false;
      const { services, ...explanation } = guide.explain(document, method, address, defaultsMs);
      return { ...explanation, instances: await ifAllowed(instancesOf(services, { client, call })) };
    }
  })(context);
};

async function instancesOf(
  services: RouteExplanation['services'],
  { client, call }: Pick<SourceContext, 'client'> & { readonly call: ReadOptions },
): Promise<readonly string[]> {
  const found = await Promise.all(
    services.map(async ({ name, urls }) => {
      if (urls.length > 0) return urls;
      const instances = await client.registry.lookup(name, { ...call, passingOnly: true });
      return instances.map(({ address, port }) => `${name} at ${formatHostPort(address, port)}`);
    }),
  );
  return found.flat().slice(0, INSTANCES_MAX);
}
