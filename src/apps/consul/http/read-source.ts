/** Chooses where a read gets its data, and records that in the request for the headers of its response. */

import type { Client } from '../../../client/client.ts';
import type { ReadOptions } from '../../../client/options.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { readInstances } from '../../../service/registry/follow-instances.ts';
import { Catalog } from '../catalog/catalog.ts';
import type { LeaderContact } from '../catalog/leader-contact.ts';
import { needsClusterError } from './consul-error.ts';
import type { ConsulRequest, ReadSource } from './consul-request.ts';

interface Sources {
  readonly client: Client;
  readonly catalog: Catalog;
  readonly contact: LeaderContact;
}

/** Returns the options of a read from the nodes. As in Consul, the leader serves a stale read that would exceed `max_stale`. */
export async function chooseNode(request: ConsulRequest, { client, contact }: Sources): Promise<ReadOptions> {
  const { allowedRead, staleMsMax } = request;
  if (allowedRead.consistency === 'stale') {
    const { revision, staleMs = Infinity } = await client
      .machine('registry')
      .query({ kind: 'services', limit: 1 }, allowedRead);
    const ageMs = Math.min(staleMs, revision >= contact.revision ? contact.ageMs : Infinity);
    request.source = { consistency: 'stale', ageMs: ageMs === Infinity ? contact.ageMs : ageMs };
    if (ageMs <= staleMsMax) return allowedRead;
  }
  request.source = fromLeader(request);
  return {};
}

/**
 * Returns the agent's copy of the catalog, or a current one if the request does not accept that.
 *
 * @param service - the only service that the request reads
 */
export async function chooseCatalog(
  request: ConsulRequest,
  { client, catalog, contact }: Sources,
  service?: string,
): Promise<Catalog> {
  const { freshness, staleMsMax, cacheLimits, signal } = request;
  const isCached = freshness === 'cached';
  if (freshness === 'consistent' || contact.ageMs > Math.min(staleMsMax, cacheLimits.ageMsMax))
    try {
      const current = new Catalog();
      current.fill(await readInstances(client.registry, service, { signal }), catalog.revision);
      request.source = { ...fromLeader(request), ...(isCached && { cache: 'MISS' }) };
      return current;
    } catch (error) {
      if (!(error instanceof StoreError) || contact.ageMs >= cacheLimits.afterErrorMsMax) throw error;
    }
  const isCopy = !catalog.isLive;
  if (isCopy) {
    const known = service === undefined ? catalog.services : catalog.instancesOf(service);
    if (request.token !== undefined || known.length === 0) throw needsClusterError();
  }
  request.source = { consistency: 'stale', ageMs: contact.ageMs, isCopy, ...(isCached && { cache: 'HIT' }) };
  return catalog;
}

/** Returns what Consul reports of a read. Without a source, it describes the agent. */
export function queryMetaOf(
  source: ReadSource | undefined,
  contact: LeaderContact,
): { readonly LastContact: number; readonly KnownLeader: boolean } {
  return {
    LastContact: source?.ageMs ?? contact.ageMs,
    KnownLeader: contact.isKnown || (source !== undefined && source.consistency !== 'stale'),
  };
}

function fromLeader({ freshness }: ConsulRequest): ReadSource {
  return { consistency: freshness === 'consistent' ? 'consistent' : 'leader', ageMs: 0 };
}
