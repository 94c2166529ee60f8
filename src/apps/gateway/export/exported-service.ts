import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';
import { takesRequests, weightOf } from '../../../http/balancing/instance.ts';

/** Largest weight that HAProxy accepts. */
const WEIGHT_MAX = 256;

/**
 * A service in the form that nginx and HAProxy need. `service` and `unknownHosts` are the only fields with arbitrary text
 * from the registry, so they must be escaped.
 */
export interface ExportedService {
  readonly service: string;
  /** Instances that receive requests, sorted by address. No two have the same address and port. */
  readonly servers: readonly ExportedServer[];
  /** Host names of instances that were omitted because they do not resolve here. */
  readonly unknownHosts: readonly string[];
}

export interface ExportedServer {
  /** IPv4 or IPv6 address, without brackets. */
  readonly address: string;
  readonly port: number;
  /** Integer from 1 to 256. */
  readonly weight: number;
  /** Whether the instance uses TLS. */
  readonly isSecure?: boolean;
  /** Whether the instance speaks HTTP/2, as for gRPC. */
  readonly isHttp2?: boolean;
}

/**
 * Selects the instances of a service that receive requests. Instances with port 0 are omitted, because both proxies
 * would reject the whole file.
 *
 * @param addressOf - resolves a host to its IP address; undefined if it has none
 */
export function exportedService(
  service: string,
  instances: readonly ServiceInstance[],
  addressOf: (host: string) => string | undefined,
): ExportedService {
  const servers = new Map<string, ExportedServer>();
  const unknownHosts = new Set<string>();
  for (const instance of instances) {
    if (instance.service !== service || !takesRequests(instance)) continue;
    const { port } = instance;
    const address = addressOf(instance.address);
    // Deduplicate by address and port, because a restarted process may be registered twice for a while.
    if (address === undefined) unknownHosts.add(instance.address);
    else
      servers.set(`${address} ${port}`, {
        address,
        port,
        weight: weightOf(instance),
        ...(instance.meta['scheme'] === 'https' && { isSecure: true }),
        ...(/^(?:h2|grpc)$/.test(instance.meta['protocol'] ?? '') && { isHttp2: true }),
      });
  }
  const sorted = [...servers]
    .toSorted(([one], [other]) => (one < other ? -1 : 1))
    .map(([, server]) => server);
  return { service, servers: withWholeWeights(sorted), unknownHosts: [...unknownHosts].toSorted() };
}

/**
 * Makes the weights integers, as both proxies require. If any is fractional or too large, all are scaled so that the
 * largest is `WEIGHT_MAX`.
 */
function withWholeWeights(servers: readonly ExportedServer[]): readonly ExportedServer[] {
  if (servers.every(({ weight }) => Number.isInteger(weight) && weight <= WEIGHT_MAX)) return servers;
  const largest = Math.max(...servers.map(({ weight }) => weight));
  return servers.map((server) => ({
    ...server,
    weight: Math.max(1, Math.round((server.weight / largest) * WEIGHT_MAX)),
  }));
}
