import { ResponseError } from '../../../client/access/bounded-text.ts';
import type { Client } from '../../../client/client.ts';
import type { ServiceInstance } from '../../../core/machine/features/registry/registry-types.ts';
import { formatHostPort } from '../../../lib/text/format-host-port.ts';
import type { GatewayService } from '../../../routing/gateway-route.ts';
import { fetchJson } from '../../../service/fetch-json.ts';
import { publishedInstances } from '../instances/published-instances.ts';

/** Maximum number of instances that are tried in turn for a service's document. */
const ATTEMPTS_MAX = 3;
const CONCURRENCY_MAX = 16;
const REGISTRY_TIMEOUT_MS = 2_000;

/** The OpenAPI document of a service, as served by one of its instances. */
export interface ServiceDocument {
  readonly service: string;
  readonly document: Readonly<Record<string, unknown>>;
}

/**
 * Fetches the services' OpenAPI documents. An instance advertises its document's path in `meta.openapi`, set by `join()`.
 */
export class ServiceDocuments {
  readonly #client: Client;
  /** Last known documents, used for services that are unavailable. */
  readonly #documents = new Map<string, ServiceDocument>();
  readonly #problems = new Map<string, string>();

  constructor(client: Client) {
    this.#client = client;
  }

  /** Why each service's document could not be read last time. The reasons contain no addresses. */
  get problems(): ReadonlyMap<string, string> {
    return this.#problems;
  }

  /** Returns the documents of the services that have one. */
  async read(services: readonly GatewayService[]): Promise<readonly ServiceDocument[]> {
    const names = services.map(({ name }) => name);
    this.#problems.clear();
    for (const service of this.#documents.keys())
      if (!names.includes(service)) this.#documents.delete(service);
    for (let start = 0; start < services.length; start += CONCURRENCY_MAX)
      await Promise.all(
        services.slice(start, start + CONCURRENCY_MAX).map((service) => this.#readOne(service)),
      );
    return names.flatMap((service) => this.#documents.get(service) ?? []);
  }

  async #readOne(routed: GatewayService): Promise<void> {
    const { name: service } = routed;
    const instances = await this.#client.registry
      .lookup(service, { passingOnly: true, timeoutMs: REGISTRY_TIMEOUT_MS })
      .catch(() => undefined);
    // The store is unavailable.
    if (instances === undefined) return;
    const described = publishedInstances(routed, instances).filter(
      ({ meta }) => meta['openapi'] !== undefined,
    );
    // The service's current instances no longer offer a document.
    if (described.length === 0 && instances.length > 0) this.#documents.delete(service);
    for (const instance of described.slice(0, ATTEMPTS_MAX)) {
      try {
        const document = await fetchJson(addressOf(instance));
        if (!String(document['openapi']).startsWith('3.'))
          throw new ResponseError(service, 'is not in OpenAPI 3 format');
        this.#documents.set(service, { service, document });
        this.#problems.delete(service);
        return;
      } catch (error) {
        // Another instance may respond.
        this.#problems.set(service, `its document ${reasonOf(error)}`);
      }
    }
  }
}

/** Returns a sanitized reason: the page is public, so it must not reveal addresses behind the gateway. */
function reasonOf(error: unknown): string {
  if (error instanceof SyntaxError) return 'is not JSON';
  return error instanceof ResponseError ? error.problem : 'cannot be fetched';
}

/** @throws ResponseError if the instance points to a document on another server */
function addressOf({ address, port, meta }: ServiceInstance): URL {
  const base = new URL(`http://${formatHostPort(address, port)}`);
  const url = new URL(meta['openapi'] ?? '', base);
  if (url.origin !== base.origin) throw new ResponseError(url.href, 'is not on the server of the instance');
  return url;
}
