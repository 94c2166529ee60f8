import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';
import { formatHostPort } from '../../../lib/text/format-host-port.ts';
import { nodeOf, serviceIdOf } from '../catalog/catalog.ts';
import { aggregatedStatusOf } from '../catalog/check-shapes.ts';
import { hostAddressOf } from '../catalog/host-note.ts';
import { DATACENTER } from '../catalog/shapes.ts';
import { AGENT_ENDPOINTS } from './agent-endpoints.ts';
import { CATALOG_ENDPOINTS } from './catalog-endpoints.ts';
import { ConsulError } from './consul-error.ts';
import type { ConsulRequest } from './consul-request.ts';
import { visibleServices } from './endpoint-access.ts';
import type { Endpoint } from './endpoint.ts';
import { EVENT_ENDPOINTS } from './event-endpoints.ts';
import { KV_ENDPOINTS } from './kv-endpoints.ts';
import { READ_ENDPOINTS } from './read-endpoints.ts';
import { prepareCatalogRead } from './read-source.ts';
import { SESSION_ENDPOINTS } from './session-endpoints.ts';
import { TXN_ENDPOINTS } from './txn-endpoint.ts';

const ALL = ['GET', 'PUT', 'POST', 'DELETE'];

/** Maps each unsupported Consul endpoint to the alternative that its error message suggests. */
const ALTERNATIVES: Readonly<Record<string, string>> = {
  '/v1/acl/{rest*}':
    '`npx kvorum auth`, `npx kvorum role` and `npx kvorum token`; those tokens also work here',
  '/v1/agent/connect/{rest*}': '`npx kvorum cert` for certificates',
  '/v1/agent/force-leave/{node}': '`/v1/catalog/deregister` with the hostname',
  '/v1/agent/join/{address}': '`npx kvorum member invite`',
  '/v1/agent/leave': 'a signal to the agent',
  '/v1/agent/metrics': '`/metrics` of the nodes',
  '/v1/agent/monitor': "the agent's log",
  '/v1/agent/reload': 'a restart of the agent, which keeps its services',
  '/v1/agent/token/{rest*}': '`KVORUM_TOKEN` of the agent',
  '/v1/catalog/connect/{service}': '`/v1/catalog/service`, as there is no mesh',
  '/v1/config/{rest*}': '`npx kvorum gateway apply`',
  '/v1/connect/{rest*}': '`npx kvorum cert` for certificates',
  '/v1/coordinate/{rest*}': '`/v1/catalog/nodes`; results are not sorted by distance',
  '/v1/health/connect/{service}': '`/v1/health/service`, as there is no mesh',
  '/v1/operator/{rest*}': '`npx kvorum member` and `npx kvorum status`',
  '/v1/peering/{rest*}': 'one cluster for all services',
  '/v1/query/{rest*}': '`/v1/health/service` with `filter`',
  '/v1/snapshot': '`npx kvorum backup`',
};

/** Rejects requests to unsupported endpoints, and names the alternative. */
const UNSUPPORTED_ENDPOINTS: readonly Endpoint[] = Object.entries(ALTERNATIVES).map(([path, instead]) => ({
  methods: ALL,
  path,
  instead,
  access: { kind: 'public', reason: 'it only names an alternative' },
  handle: () => {
    throw new ConsulError(
      501,
      `Kvorum does not support ${path.replace(/\/\{.*/, '')}. Use ${instead.replaceAll('`', '')}.`,
    );
  },
}));

/** Lists instances for Prometheus' `http_sd_configs`. */
const PROMETHEUS_ENDPOINTS: readonly Endpoint[] = [
  {
    methods: ['GET'],
    path: '/sd/prometheus',
    access: { kind: 'services', named: servicesIn },
    isOwn: true,
    handle: async (request, dependencies) => {
      const catalog = await prepareCatalogRead(request, dependencies);
      const wanted = servicesIn(request);
      const names =
        wanted.length > 0 ? wanted : await visibleServices(request, dependencies, catalog.services);
      const tags = request.query.getAll('tag').filter((tag) => tag !== '');
      const instances = names
        .flatMap((name) => catalog.instancesOf(name))
        .filter((each) => each.port !== 0 && tags.every((tag) => each.tags.includes(tag)));
      return { body: instances.map(targetOf) };
    },
  },
];

function servicesIn({ query }: ConsulRequest): readonly string[] {
  return query.getAll('service').filter((name) => name !== '');
}

/** All endpoints of the agent. The manual has a table of them. */
export const ENDPOINTS: readonly Endpoint[] = [
  ...READ_ENDPOINTS,
  ...AGENT_ENDPOINTS,
  ...CATALOG_ENDPOINTS,
  ...KV_ENDPOINTS,
  ...SESSION_ENDPOINTS,
  ...TXN_ENDPOINTS,
  ...EVENT_ENDPOINTS,
  ...PROMETHEUS_ENDPOINTS,
  ...UNSUPPORTED_ENDPOINTS,
];

/**
 * Formats an instance as a Prometheus target, with the labels of `consul_sd_configs` so that relabeling rules still work.
 */
function targetOf(instance: ServiceInstance): object {
  const { address, port, service, tags, meta } = instance;
  const metadataLabels = Object.entries(meta).map(([name, value]) => [
    `__meta_consul_service_metadata_${name.replaceAll(/[^A-Za-z0-9_]/g, '_')}`,
    value,
  ]);
  return {
    targets: [formatHostPort(address, port)],
    labels: {
      __meta_consul_address: hostAddressOf(instance),
      __meta_consul_dc: DATACENTER,
      __meta_consul_health: aggregatedStatusOf(instance),
      __meta_consul_node: nodeOf(instance),
      __meta_consul_service: service,
      __meta_consul_service_address: address,
      __meta_consul_service_id: serviceIdOf(instance),
      __meta_consul_service_port: String(port),
      __meta_consul_tags: `,${tags.join(',')},`,
      ...Object.fromEntries(metadataLabels),
    },
  };
}
