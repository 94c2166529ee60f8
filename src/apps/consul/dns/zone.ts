import { isIP, isIPv4 } from 'node:net';
import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';
import type { Random } from '../../../lib/base/random.ts';
import { shuffled } from '../../../lib/base/shuffled.ts';
import { AGENT_SERVICE, type Catalog, nodeOf } from '../catalog/catalog.ts';
import { hostAddressOf } from '../catalog/host-note.ts';
import { DATACENTER, weightOf } from '../catalog/shapes.ts';
import { addressBytes, addressText, hexOf } from './address-bytes.ts';
import { type AnswerItem, type DnsAnswer, type DnsRecord, RCODES } from './records.ts';

export interface ZoneOptions {
  readonly catalog: Catalog;
  /** Whether callers without a token may see a service. */
  readonly mayRead: (service: string) => Promise<boolean>;
  /** Resolves a host name outside the agent's domain. */
  readonly resolve: (name: string, type: 'A' | 'AAAA') => Promise<readonly DnsRecord[]>;
  /** Domain of the agent, such as `consul`. */
  readonly domain: string;
  /** TTL in seconds of each service's records; `*` applies to all other services. */
  readonly ttls: ReadonlyMap<string, number>;
  /** TTL in seconds for negative caching of names that do not exist. */
  readonly negativeTtl: number;
}

const EMPTY: readonly AnswerItem[] = [];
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
  async answer(name: string, type: string): Promise<DnsAnswer> {
    const { isLive } = this.#options.catalog;
    const found = await this.#answer(name, type);
    // Resolvers cache that a name does not exist, which the copy on disk cannot prove.
    if (!isLive && found.rcode === RCODES.noName) return { rcode: RCODES.failed, items: EMPTY };
    const record = found.items[0]?.record;
    if (record?.type !== 'CNAME' || !['A', 'AAAA', 'ANY'].includes(type)) return found;
    // Add the addresses of the CNAME's target, because stub resolvers do not follow a CNAME themselves.
    const addresses = await this.#resolve(record.target, type === 'AAAA' ? type : 'A');
    return { ...found, items: [{ record }, ...addresses.map((each) => ({ record: each }))] };
  }

  /** Resolves a host name, which may also be inside this zone. */
  async #resolve(name: string, type: 'A' | 'AAAA'): Promise<readonly DnsRecord[]> {
    if (!this.owns(name)) return this.#options.resolve(name, type);
    const { items } = await this.#answer(name, type);
    return items.map(({ record }) => record).filter((record) => record.type === type);
  }

  async #answer(name: string, type: string): Promise<DnsAnswer> {
    const lower = name.toLowerCase();
    if (lower.endsWith('.arpa')) return this.#responseOf(await this.#namesOf(name, lower), type);
    const { domain } = this.#options;
    if (lower === domain) return this.#apex(name, type);
    const labels = lower.slice(0, -domain.length - 1).split('.');
    if (labels.length > 1 && labels.at(-1) === DATACENTER) labels.pop();
    // SRV queries may omit `service`, as in `_web._tcp.consul`.
    if (type === 'SRV' && labels.at(-1)?.startsWith('_') === true) return this.#ofService(name, labels, type);
    const kind = labels.pop();
    const rest = labels.join('.');
    if (kind === 'service') return this.#ofService(name, labels, type);
    if (kind === 'node') return this.#responseOf(this.#ofNode(name, rest), type);
    if (kind === 'addr') return this.#responseOf(ofAddress(name, rest), type);
    return this.#responseOf(undefined, type);
  }

  async #ofService(name: string, labels: readonly string[], type: string): Promise<DnsAnswer> {
    const found = this.#findService(labels);
    if (found === undefined || !(await this.#options.mayRead(found.service)))
      return this.#responseOf(undefined, type);
    const { service, tag } = found;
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

  #srvItem(name: string, instance: ServiceInstance, ttl: number): AnswerItem {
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
  #withAddresses(items: readonly AnswerItem[]): Promise<readonly AnswerItem[]> {
    return Promise.all(
      items.map(async ({ record, additional }): Promise<AnswerItem> => {
        if (additional !== undefined || record.type !== 'SRV') return { record, additional };
        const found = await this.#resolve(record.target, 'A');
        const address = found.find(({ type }) => type === 'A');
        return { record, additional: address && { ...address, owner: record.target } };
      }),
    );
  }

  #ofNode(name: string, rest: string): readonly DnsRecord[] | undefined {
    const node = this.#lowerCaseNames().nodes.get(rest);
    const [first] = node === undefined ? [] : this.#options.catalog.instancesOn(node);
    return first === undefined
      ? undefined
      : [recordOf(name, hostAddress(this.#options.catalog, first), this.#ttlOf('*'))].filter(
          (each) => each !== undefined,
        );
  }

  #apex(name: string, type: string): DnsAnswer {
    const hosts = this.#options.catalog.instancesOf(AGENT_SERVICE).slice(0, 3);
    const { domain } = this.#options;
    const items = hosts.map((host): AnswerItem => {
      const target = `${nodeOf(host)}.node.${DATACENTER}.${domain}`;
      return {
        record: { type: 'NS', owner: name, ttl: 0, target },
        additional: recordOf(target, host.address, 0),
      };
    });
    if (type === 'NS') return { rcode: RCODES.ok, items };
    if (type === 'SOA') return { rcode: RCODES.ok, items: [{ record: this.#authority }] };
    return { rcode: RCODES.ok, items: EMPTY, authority: this.#authority };
  }

  /** Returns the PTR records for a reverse lookup: the hosts with that address first, then the services. */
  async #namesOf(owner: string, lower: string): Promise<readonly DnsRecord[] | undefined> {
    const address = addressText(lower);
    if (address === undefined) return undefined;
    const { catalog, domain, mayRead } = this.#options;
    const here = catalog.nodes
      .flatMap((node) => catalog.instancesOn(node))
      .filter((each) => each.address === address || hostAddressOf(each) === address);
    const seen: ServiceInstance[] = [];
    for (const each of here) if (await mayRead(each.service)) seen.push(each);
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
  #responseOf(records: readonly DnsRecord[] | undefined, type: string): DnsAnswer {
    const own = (records ?? []).filter((record) => record.type !== 'CNAME');
    const items = (own.length > 0 ? own : (records ?? []).slice(0, 1))
      .filter((record) => record.type === type || record.type === 'CNAME' || type === 'ANY')
      .map((record): AnswerItem => ({ record }));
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
