import type { SecureContext } from 'node:tls';
import { PROOF_TIMEOUT_MS, ProofSigner } from '../../client/auth/instance-proofs.ts';
import type { Client } from '../../client/client.ts';
import type { RegistryClient } from '../../client/registry-client.ts';
import type { ServiceInstance } from '../../core/machine/features/registry/registry-types.ts';
import { fetchJson } from '../fetch-json.ts';
import { GATEWAY_NAME } from '../gateway-name.ts';
import { type HandledRequest, PROOF_HEADER, REQUESTS_PATH, type RequestSummary } from '../handled-request.ts';
import { connectionsTo } from '../instance-connections.ts';
import { noResponseReason } from '../no-response-reason.ts';
import { REQUESTS_REPORT, selfReportPort, selfReportUrl } from '../self-reports.ts';
import { readRequest, readSummary } from './read-request.ts';

/** Timeout in ms for an instance's response, which includes its question to the nodes. */
const RESPONSE_TIMEOUT_MS = PROOF_TIMEOUT_MS + 1_000;
const CONCURRENT_QUERIES_MAX = 16;
const QUERIED_INSTANCES_MAX = 500;

/** A queried instance that did not respond. */
export interface UnresponsiveInstance {
  readonly service: string;
  readonly instance: string;
  readonly reason: string;
}

/** The requests that were found, and the instances that did not respond. */
export interface RequestSearchResult<Item> {
  readonly requests: readonly Item[];
  readonly silent: readonly UnresponsiveInstance[];
}

/**
 * Queries all gateways for the latest failed or slow requests.
 *
 * @param options - `secureContext` verifies the instances, and defaults to Node's CAs. `withServices` also queries all
 *   instances, for the requests that no gateway lists.
 */
export async function lastRequests(
  client: Client,
  limit: number,
  {
    secureContext,
    withServices = false,
  }: { readonly secureContext?: SecureContext | undefined; readonly withServices?: boolean } = {},
): Promise<RequestSearchResult<RequestSummary>> {
  const search = new RequestSearch(client, secureContext);
  const path = `?limit=${limit}`;
  const found = [...(await search.query(await search.instancesOf(GATEWAY_NAME), path, readSummary))];
  const ofServices = withServices ? await search.query(await search.allInstances(), path, readSummary) : [];
  // Each process on a request's way may list it. The outermost one took longest.
  const listed = new Set(found.map(({ id }) => id));
  for (const request of ofServices.toSorted((one, other) => other.tookMs - one.tookMs)) {
    if (!listed.has(request.id)) found.push({ ...request, to: request.service });
    listed.add(request.id);
  }
  const requests = found.toSorted((one, other) => other.startMs - one.startMs).slice(0, limit);
  return { requests, silent: search.silent };
}

/**
 * Collects what gateways and services did for a request. Queries the gateways first, then follows the recorded calls
 * from instance to instance. If no gateway knows the request, queries all instances.
 *
 * @param id - the request id or trace id
 * @param secureContext - TLS context for verifying the instances; Node's default CAs if omitted
 */
export async function findRequest(
  client: Client,
  id: string,
  secureContext?: SecureContext,
): Promise<RequestSearchResult<HandledRequest>> {
  const search = new RequestSearch(client, secureContext);
  const path = `/${encodeURIComponent(id)}`;
  const requests = [...(await search.query(await search.instancesOf(GATEWAY_NAME), path, readRequest))];
  if (requests.length === 0)
    requests.push(...(await search.query(await search.allInstances(), path, readRequest)));
  // Retries with a normalized id, because other tools may show ids in upper case or with surrounding spaces.
  const plain = id.trim().toLowerCase();
  if (requests.length === 0 && plain !== id) return findRequest(client, plain, secureContext);
  for (let at = 0; at < requests.length; at++) {
    const called = requests[at]?.parts.filter(({ kind }) => kind === 'call') ?? [];
    const instances: ServiceInstance[] = [];
    for (const { name, instance } of called)
      instances.push(...(await search.instancesOf(name)).filter((each) => each.id === instance));
    requests.push(...(await search.query(instances, path, readRequest)));
  }
  return { requests, silent: search.silent };
}

/** Queries instances, each at most once. An instance gets a proof that is valid only for itself, and no credentials. */
class RequestSearch {
  readonly silent: UnresponsiveInstance[] = [];
  readonly #registry: RegistryClient;
  readonly #signer: ProofSigner;
  readonly #secureContext: SecureContext | undefined;
  readonly #services = new Map<string, readonly ServiceInstance[]>();
  readonly #queried = new Set<string>();

  constructor(client: Client, secureContext: SecureContext | undefined) {
    this.#registry = client.registry;
    this.#signer = new ProofSigner(client);
    this.#secureContext = secureContext;
  }

  async instancesOf(service: string): Promise<readonly ServiceInstance[]> {
    const known = this.#services.get(service);
    if (known !== undefined) return known;
    const found = await this.#registry.lookup(service, { consistency: 'stale' });
    const instances = found.filter((instance) => selfReportPort(instance, REQUESTS_REPORT) !== undefined);
    this.#services.set(service, instances);
    return instances;
  }

  async allInstances(): Promise<readonly ServiceInstance[]> {
    const services = await this.#registry.services({ consistency: 'stale' });
    // Truncates the list of services before looking up their instances, to bound the cost in a huge registry.
    const searched = services.slice(0, QUERIED_INSTANCES_MAX).map(({ service }) => this.instancesOf(service));
    return (await Promise.all(searched)).flat();
  }

  /** @param below - suffix appended to `REQUESTS_PATH` */
  async query<Item>(
    instances: readonly ServiceInstance[],
    below: string,
    read: (value: unknown) => Item | undefined,
  ): Promise<readonly Item[]> {
    const waiting = instances.filter(({ id }) => {
      // An instance that belongs to several services has one registry entry per service, but is queried only once.
      if (this.#queried.has(id) || this.#queried.size >= QUERIED_INSTANCES_MAX) return false;
      this.#queried.add(id);
      return true;
    });
    const found: Item[] = [];
    const queryNext = async (): Promise<void> => {
      for (let next = waiting.pop(); next !== undefined; next = waiting.pop())
        found.push(...(await this.#queryOne(next, below, read)));
    };
    await Promise.all(Array.from({ length: CONCURRENT_QUERIES_MAX }, queryNext));
    return found;
  }

  async #queryOne<Item>(
    instance: ServiceInstance,
    below: string,
    read: (value: unknown) => Item | undefined,
  ): Promise<readonly Item[]> {
    const { service, id } = instance;
    try {
      const url = selfReportUrl(instance, REQUESTS_REPORT, `${REQUESTS_PATH}${below}`);
      if (url === undefined) return [];
      const proof = await this.#signer.sign(instance);
      const { requests } = await fetchJson(url, {
        headers: proof === undefined ? {} : { [PROOF_HEADER]: `${proof} ${service}` },
        timeoutMs: RESPONSE_TIMEOUT_MS,
        dispatcher: connectionsTo(instance, this.#secureContext),
      });
      return Array.isArray(requests) ? requests.flatMap((each) => read(each) ?? []) : [];
    } catch (error) {
      this.silent.push({ service, instance: id, reason: noResponseReason(error) });
      return [];
    }
  }
}
