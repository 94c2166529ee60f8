import { isIP, isIPv4 } from 'node:net';
import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';
import type { Random } from '../../../lib/base/random.ts';
import { shuffled } from '../../../lib/base/shuffled.ts';
import { AGENT_SERVICE, type Catalog, nodeOf } from '../catalog/catalog.ts';
import { hostAddressOf } from '../catalog/host-note.ts';
import { DATACENTER, weightOf } from '../catalog/shapes.ts';
import { addressBytes, addressText, hexOf } from './address-bytes.ts';
import { type ResponseItem, type DnsResponse, type DnsRecord, RCODES } from './records.ts';

export interface ZoneOptions {
  readonly catalog: Catalog;
  /** Filters services down to those that callers without a token may see. */
  readonly visible: (services: readonly string[]) => Promise<readonly string[]>;
  /** Resolves a host name outside the agent's domain. */
  readonly resolve: (name: string, type: 'A' | 'AAAA') => Promise<readonly DnsRecord[]>;
  /** Domain of the agent, such as `consul`. */
  readonly domain: string;
  /** TTL in seconds of each service's records; `*` applies to all other services. */
  readonly ttls: ReadonlyMap<string, number>;
  /** TTL in seconds for negative caching of names that do not exist. */
  readonly negativeTtl: number;
}

export type NameKind = 'service' | 'node' | 'addr' | 'reverse' | 'apex';

interface Question {
  readonly name: string;
  readonly type: string;
  /** The labels before that of the kind, in lower case. */
  readonly labels: readonly string[];
}

/** A resolved query whose response has not been authorized yet. */
interface Lookup {
  /** The services whose data the response may contain. */
  readonly shows: readonly string[];
  /** @param visible - those of them that anonymous callers may see */
  respond(visible: readonly string[]): DnsResponse | Promise<DnsResponse>;
}

const EMPTY: readonly ResponseItem[] = [];
const RANDOM: Pick<Random, 'integer'> = {
  integer: (min, max) => min + Math.floor(Math.random() * (max - min + 1)),
};
/** Maximum number of cached lists of healthy instances, one per service and tag. */
const CACHE_SIZE_MAX = 10_000;

interface HealthyInstances {
  /** The catalog's list from which this one was computed. Each change of the service replaces it. */
  readonly all: readonly ServiceInstance[];
  readonly instances: readonly ServiceInstance[];
  readonly addresses: readonly string[];
}

/** DNS zone: answers queries about the cluster's services and hosts. */
export class Zone {
  readonly #options: ZoneOptions;
  /** Service and host names by their lower-case form, because DNS is case-insensitive. Rebuilt when the names change. */
  #names = { services: new Map<string, string>(), nodes: new Map<string, string>(), index: '' };

  readonly #healthyCache = new Map<string, HealthyInstances>();

  readonly #kinds: Readonly<Record<NameKind, (question: Question) => Lookup>> = {
    service: ({ name, type, labels }) => {
      const found = this.#findService(labels);
      const shows = found === undefined ? [] : [found.service];
      return { shows, respond: ([service]) => this.#ofService(name, type, service, found?.tag) };
    },
    node: ({ name, type, labels }) => {
      const node = this.#lowerCaseNames().nodes.get(labels.join('.'));
      const instances = node === undefined ? [] : this.#options.catalog.instancesOn(node);
      return lookUpIn(instances, ([first]) => this.#responseOf(first && this.#ofNode(name, first), type));
    },
    // The name itself contains the address.
    addr: ({ name, type, labels }) =>
      lookUpIn([], () => this.#responseOf(ofAddress(name, labels.join('.')), type)),
    reverse: ({ name, type }) => {
      const { catalog } = this.#options;
      const address = addressText(name.toLowerCase());
      const instances = catalog.nodes
        .flatMap((node) => catalog.instancesOn(node))
        .filter((each) => each.address === address || hostAddressOf(each) === address);
      return lookUpIn(instances, (seen) => this.#responseOf(this.#namesOf(name, address, seen), type));
    },
    apex: ({ name, type }) => {
      const agents = type === 'NS' ? this.#options.catalog.instancesOf(AGENT_SERVICE).slice(0, 3) : [];
      return lookUpIn(agents, (seen) => this.#apex(name, type, seen));
    },
  };

  constructor(options: ZoneOptions) {
    this.#options = { ...options, domain: options.domain.toLowerCase() };
  }

  /** Whether the agent is authoritative for a name. */
  owns(name: string): boolean {
    const lower = name.toLowerCase();
    const { domain } = this.#options;
    return (
      lower === domain ||
      lower.endsWith(`.${domain}`) ||
      lower.endsWith('.in-addr.arpa') ||
      lower.endsWith('.ip6.arpa')
    );
  }

  /** @param type - record type, such as `SRV` */
  async respond(name: string, type: string): Promise<DnsResponse> {
    const { isLive } = this.#options.catalog;
    const response = await this.#buildResponse(name, type);
    // The catalog on disk may lack names that exist. Respond with SERVFAIL, because resolvers would cache NXDOMAIN.
    if (!isLive && response.rcode === RCODES.noName) return { rcode: RCODES.failed, items: EMPTY };
    const record = response.items[0]?.record;
    if (record?.type !== 'CNAME' || !['A', 'AAAA', 'ANY'].includes(type)) return response;
    // Add the addresses of the CNAME's target, because stub resolvers do not follow a CNAME themselves.
    const addresses = await this.#resolve(record.target, type === 'AAAA' ? type : 'A');
    return { ...response, items: [{ record }, ...addresses.map((each) => ({ record: each }))] };
  }

  /** Resolves a host name, which may also be inside this zone. */
  async #resolve(name: string, type: 'A' | 'AAAA'): Promise<readonly DnsRecord[]> {
    if (!this.owns(name)) return this.#options.resolve(name, type);
    const { items } = await this.#buildResponse(name, type);
    return items.map(({ record }) => record).filter((record) => record.type === type);
  }

  async #buildResponse(name: string, type: string): Promise<DnsResponse> {
    const [kind, labels] = parseName(name.toLowerCase(), type, this.#options.domain);
    if (kind === undefined) return this.#responseOf(undefined, type);
    const lookup = this.#kinds[kind]({ name, type, labels });
    return lookup.respond(lookup.shows.length === 0 ? [] : await this.#options.visible(lookup.shows));
  }

  async #ofService(name: string, type: string, service?: string, tag?: string): Promise<DnsResponse> {
    if (service === undefined) return this.#responseOf(undefined, type);
    const { instances, addresses } = this.#healthy(service, tag);
    if (instances.length === 0) return this.#responseOf(undefined, type);
    const ttl = this.#ttlOf(service);
    if (type === 'SRV') {
      const items = shuffled(RANDOM, instances).map((each) => this.#srvItem(name, each, ttl));
      const hasAll = items.every(({ additional }) => additional !== undefined);
      return { rcode: RCODES.ok, items: hasAll ? items : await this.#withAddresses(items) };
    }
    const records = shuffled(RANDOM, addresses).flatMap((address) => recordOf(name, address, ttl) ?? []);
    return this.#responseOf(records, type);
  }

  /** Returns the healthy instances and their addresses. The result is cached until the service changes. */
  #healthy(service: string, tag: string | undefined): HealthyInstances {
    const { catalog } = this.#options;
    const all = catalog.instancesOf(service);
    const key = `${service}/${tag ?? ''}`;
    const before = this.#healthyCache.get(key);
    if (before?.all === all) return before;
    const instances = all
      .filter(({ status }) => status === 'passing')
      .filter(({ tags }) => tag === undefined || tags.some((each) => each.toLowerCase() === tag));
    const found = { all, instances, addresses: [...new Set(instances.map(({ address }) => address))] };
    if (this.#healthyCache.size >= CACHE_SIZE_MAX) this.#healthyCache.clear();
    this.#healthyCache.set(key, found);
    return found;
  }

  /** Finds the service and the tag in `tag.web`, `web`, `_web._tcp` or `_web._tag`. */
  #findService(
    labels: readonly string[],
  ): { readonly service: string; readonly tag: string | undefined } | undefined {
    const { services } = this.#lowerCaseNames();
    const [first = '', second = ''] = labels;
    if (labels.length === 2 && first.startsWith('_') && second.startsWith('_')) {
      const service = services.get(first.slice(1));
      const tag = second.slice(1);
      return service === undefined ? undefined : { service, tag: tag === 'tcp' ? undefined : tag };
    }
    // Service names and tags may contain dots, so use the longest suffix that is a known service name.
    for (let at = 0; at < labels.length; at++) {
      const service = services.get(labels.slice(at).join('.'));
      if (service !== undefined)
        return { service, tag: at === 0 ? undefined : labels.slice(0, at).join('.') };
    }
    return undefined;
  }

  #srvItem(name: string, instance: ServiceInstance, ttl: number): ResponseItem {
    const { address, port } = instance;
    const bytes = addressBytes(address);
    const target =
      bytes === undefined ? address : `${hexOf(bytes)}.addr.${DATACENTER}.${this.#options.domain}`;
    return {
      record: { type: 'SRV', owner: name, ttl, weight: weightOf(instance), port, target },
      additional: recordOf(target, address, ttl),
    };
  }

  /** Adds address records for instances that are registered by host name. */
  #withAddresses(items: readonly ResponseItem[]): Promise<readonly ResponseItem[]> {
    return Promise.all(
      items.map(async ({ record, additional }): Promise<ResponseItem> => {
        if (additional !== undefined || record.type !== 'SRV') return { record, additional };
        const found = await this.#resolve(record.target, 'A');
        const address = found.find(({ type }) => type === 'A');
        return { record, additional: address && { ...address, owner: record.target } };
      }),
    );
  }

  #ofNode(name: string, instance: ServiceInstance): readonly DnsRecord[] {
    const record = recordOf(name, hostAddress(this.#options.catalog, instance), this.#ttlOf('*'));
    return record === undefined ? [] : [record];
  }

  #apex(name: string, type: string, hosts: readonly ServiceInstance[]): DnsResponse {
    const { domain } = this.#options;
    const items = hosts.map((host): ResponseItem => {
      const target = `${nodeOf(host)}.node.${DATACENTER}.${domain}`;
      return {
        record: { type: 'NS', owner: name, ttl: 0, target },
        additional: recordOf(target, host.address, 0),
      };
    });
    if (items.length > 0) return { rcode: RCODES.ok, items };
    if (type === 'SOA') return { rcode: RCODES.ok, items: [{ record: this.#authority }] };
    return { rcode: RCODES.ok, items: EMPTY, authority: this.#authority };
  }

  /** Returns the PTR records for a reverse lookup: the hosts with that address first, then the services. */
  #namesOf(
    owner: string,
    address: string | undefined,
    seen: readonly ServiceInstance[],
  ): readonly DnsRecord[] | undefined {
    const { domain } = this.#options;
    const names = new Set<string>();
    for (const each of seen)
      if (hostAddressOf(each) === address) names.add(`${nodeOf(each)}.node.${DATACENTER}.${domain}`);
    for (const each of seen)
      if (each.address === address) names.add(`${each.service}.service.${DATACENTER}.${domain}`);
    return names.size === 0
      ? undefined
      : [...names].map((target) => ({ type: 'PTR', owner, ttl: this.#ttlOf('*'), target }));
  }

  /**
   * Builds a response from the records of the requested type. If `records` is undefined, the name does not exist.
   * A CNAME must not coexist with other records, so it is used only if there are no others.
   */
  #responseOf(records: readonly DnsRecord[] | undefined, type: string): DnsResponse {
    const own = (records ?? []).filter((record) => record.type !== 'CNAME');
    const items = (own.length > 0 ? own : (records ?? []).slice(0, 1))
      .filter((record) => record.type === type || record.type === 'CNAME' || type === 'ANY')
      .map((record): ResponseItem => ({ record }));
    const rcode = records === undefined ? RCODES.noName : RCODES.ok;
    return items.length > 0 ? { rcode, items } : { rcode, items, authority: this.#authority };
  }

  get #authority(): DnsRecord {
    const { domain, negativeTtl } = this.#options;
    return { type: 'SOA', owner: domain, ttl: negativeTtl, host: `ns.${domain}`, negativeTtl };
  }

  #ttlOf(service: string): number {
    const { ttls } = this.#options;
    return ttls.get(service) ?? ttls.get('*') ?? 0;
  }

  #lowerCaseNames(): {
    readonly services: ReadonlyMap<string, string>;
    readonly nodes: ReadonlyMap<string, string>;
  } {
    const { catalog } = this.#options;
    const index = `${catalog.fills} ${catalog.indexOf('services')} ${catalog.indexOf('nodes')}`;
    if (index !== this.#names.index) {
      this.#names = { services: byLowerCase(catalog.services), nodes: byLowerCase(catalog.nodes), index };
    }
    return this.#names;
  }
}

/** Splits a name into its kind and the labels before that; the kind is undefined if there is no such name. */
function parseName(name: string, type: string, domain: string): readonly [NameKind | undefined, string[]] {
  if (name.endsWith('.arpa')) return ['reverse', []];
  if (name === domain) return ['apex', []];
  const labels = name.slice(0, -domain.length - 1).split('.');
  if (labels.length > 1 && labels.at(-1) === DATACENTER) labels.pop();
  // SRV queries may omit `service`, as in `_web._tcp.consul`.
  if (type === 'SRV' && labels.at(-1)?.startsWith('_') === true) return ['service', labels];
  const kind = labels.pop();
  return [kind === 'service' || kind === 'node' || kind === 'addr' ? kind : undefined, labels];
}

/** Returns a lookup that calls `respond` with only the visible instances. */
function lookUpIn(
  instances: readonly ServiceInstance[],
  respond: (seen: readonly ServiceInstance[]) => DnsResponse,
): Lookup {
  return {
    shows: [...new Set(instances.map(({ service }) => service))],
    respond: (visible) => {
      const names = new Set(visible);
      return respond(instances.filter(({ service }) => names.has(service)));
    },
  };
}

function byLowerCase(names: readonly string[]): Map<string, string> {
  return new Map(names.map((name) => [name.toLowerCase(), name]));
}

/** Returns the address of an instance's host, preferring the address of the host's agent. */
function hostAddress(catalog: Catalog, instance: ServiceInstance): string {
  const agent = catalog.instancesOn(nodeOf(instance)).find(({ service }) => service === AGENT_SERVICE);
  return agent?.address ?? hostAddressOf(instance);
}

function ofAddress(name: string, hex: string): readonly DnsRecord[] | undefined {
  if (!/^(?:[0-9a-f]{8}|[0-9a-f]{32})$/.test(hex)) return undefined;
  const address = Buffer.from(hex, 'hex');
  return [{ type: address.length === 4 ? 'A' : 'AAAA', owner: name, ttl: 0, address }];
}

/** Returns an address record, or a CNAME record if the service's address is a host name. */
function recordOf(owner: string, address: string, ttl: number): DnsRecord | undefined {
  const bytes = addressBytes(address);
  if (bytes !== undefined) return { type: isIPv4(address) ? 'A' : 'AAAA', owner, ttl, address: bytes };
  return owner === address || isIP(address) !== 0
    ? undefined
    : { type: 'CNAME', owner, ttl, target: address };
}
