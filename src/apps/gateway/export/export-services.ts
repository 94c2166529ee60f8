import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { ReadOptions } from '../../../client/options.ts';
import type { RegistryClient } from '../../../client/registry-client.ts';
import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';
import { BALANCING_LIMITS } from '../../../http/balancing/balancing-limits.ts';
import { waitAtMost } from '../../../lib/process/retry.ts';
import { formatHostPort } from '../../../lib/text/format-host-port.ts';
import { readInstances } from '../../../service/registry/follow-instances.ts';
import { PROXY_LIMITS } from '../proxy-limits.ts';
import { type ExportedService, exportedService } from './exported-service.ts';
import { nginxText } from './nginx-text.ts';
import { quoted, serviceComment, upstreamName } from './upstream-name.ts';

/** Proxies that can replace the gateway. */
export type ProxyKind = 'nginx' | 'haproxy';

const HEAD = `# Written by kvorum gateway export haproxy. Name it by a second -f. Changes by hand are lost.
# HAProxy gives no other client a connection with a Windows login (NTLM, Negotiate).
`;

/** HAProxy's name for the system's trusted CAs. */
const SYSTEM_CA = '@system-ca';

const FORMATTERS: Readonly<Record<ProxyKind, (services: readonly ExportedService[], ca?: string) => string>> =
  {
    nginx: nginxText,
    haproxy: haproxyText,
  };

/** Services in a proxy's configuration syntax. */
export interface ExportedConfig {
  readonly text: string;
  readonly services: readonly ExportedService[];
}

const LOOKUP_MS = 2_000;

/** Generates a proxy's configuration for services, from their instances in the registry. */
export class ServiceExporter {
  readonly #program: ProxyKind;
  readonly #ca: string | undefined;
  /**
   * IP addresses of hosts. nginx rejects a whole file if one name does not resolve, so exported files contain only
   * addresses. If a lookup fails, the last known address is used.
   */
  readonly #addresses = new Map<string, string>();
  /** Services that are written even without an instance, since the proxy rejects a reference to a missing service. */
  readonly #services: Set<string>;
  readonly #takesAll: boolean;

  /**
   * @param chosen - the services to write; all if empty
   * @param former - services in the previous export; they are written again if `chosen` is empty
   * @param ca - file with the CAs of instances that use TLS. Only HAProxy has a setting for it.
   */
  constructor(program: ProxyKind, chosen: readonly string[], former: readonly string[], ca?: string) {
    this.#program = program;
    this.#ca = ca;
    this.#takesAll = chosen.length === 0;
    this.#services = new Set(this.#takesAll ? former : chosen);
  }

  async write(instances: readonly ServiceInstance[]): Promise<ExportedConfig> {
    if (this.#takesAll) for (const { service } of instances) this.#services.add(service);
    const hosts = new Set(instances.map(({ address }) => address));
    await Promise.all(Array.from(hosts, (host) => this.#resolve(host)));
    const services = [...this.#services]
      .toSorted()
      .map((name) => exportedService(name, instances, (host) => this.#addresses.get(host)));
    return { text: FORMATTERS[this.#program](services, this.#ca), services };
  }

  async #resolve(host: string): Promise<void> {
    const address = isIP(host) > 0 ? host : await addressOf(host);
    // Neither proxy accepts an address with a zone, such as fe80::1%eth0.
    if (address !== undefined && !address.includes('%')) this.#addresses.set(host, address);
  }
}

/** Reads the instances of the given services, or of all services if none is given. */
export async function readServices(
  registry: RegistryClient,
  services: readonly string[],
  options: ReadOptions,
): Promise<readonly ServiceInstance[]> {
  const names = services.length === 0 ? [undefined] : services;
  return (await Promise.all(names.map((name) => readInstances(registry, name, options)))).flat();
}

async function addressOf(host: string): Promise<string | undefined> {
  // Prefer IPv4, because a server on `localhost` often listens only there.
  const found = lookup(host, { verbatim: false }).catch(() => undefined);
  return (await waitAtMost(found, LOOKUP_MS, { ref: false }))?.address;
}

/**
 * Generates HAProxy configuration with one `backend` per service. A backend without servers responds with 503.
 *
 * @param ca - file with the CAs of instances that use TLS; by default the system's trusted CAs
 */
export function haproxyText(services: readonly ExportedService[], ca: string = SYSTEM_CA): string {
  return [HEAD, ...services.map((service) => backendText(service, ca))].join('\n');
}

function backendText({ service, servers, unknownHosts }: ExportedService, ca: string): string {
  const checkSeconds = Math.floor(PROXY_LIMITS.healthCheckMs / 1_000);
  const lines = [
    'mode http',
    'balance leastconn',
    // A request that may have taken effect is retried only if it is idempotent.
    `retries ${BALANCING_LIMITS.retriesPerRequestMax}`,
    'option redispatch 1',
    'retry-on conn-failure empty-response 502 503 504',
    'http-request disable-l7-retry unless { method GET HEAD OPTIONS PUT DELETE } || { req.hdr(idempotency-key) -m found }',
    `default-server check inter ${checkSeconds}s fall 2 rise 1 observe layer4 error-limit ${BALANCING_LIMITS.failuresMax} on-error mark-down`,
    ...unknownHosts.map((host) => `# Left out, since this name has no address here: ${quoted(host)}`),
    ...servers.map(({ address, port, weight, isSecure = false, isHttp2 = false }) => {
      const share = weight === 1 ? '' : ` weight ${weight}`;
      const tls = isSecure
        ? ` ssl verify required ca-file ${ca === SYSTEM_CA ? ca : ca.replaceAll(/[\\\s"'#$]/g, String.raw`\$&`)}`
        : '';
      const protocol = isHttp2 ? (isSecure ? ' alpn h2' : ' proto h2') : '';
      return `server ${address}:${port} ${formatHostPort(address, port)}${share}${tls}${protocol}`;
    }),
  ];
  const body = lines.map((line) => `  ${line}\n`).join('');
  return `${serviceComment(service)}\nbackend ${upstreamName(service)}\n${body}`;
}
