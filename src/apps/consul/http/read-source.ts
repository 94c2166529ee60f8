/**
 * Chooses where a read gets its data. Both `prepare…` functions record their choice in `request.source`, from which the
 * response gets its headers, such as the age of the data.
 *
 * Keys, sessions, events and members are read from a node (`prepareNodeRead`). That is the leader, unless the request allows a
 * stale read. Services are read from one of three catalogs (`prepareCatalogRead`):
 *
 * - The live catalog, which the agent keeps in memory and updates by a watch. It is the default, and needs no request.
 * - A catalog that is read from the leader for this request alone, if the request is `?consistent` or the live one is too old.
 * - The catalog that the agent has loaded from its disk, until the cluster has first responded. It may lack any instance.
 */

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

/**
 * Sets `request.source`, and returns the options for a read from the nodes. As in Consul, the leader serves a stale read that
 * would exceed `max_stale`.
 */
export async function prepareNodeRead(
  request: ConsulRequest,
  { client, contact }: Sources,
): Promise<ReadOptions> {
  const { allowedRead, staleMsMax } = request;
  if (allowedRead.consistency === 'stale') {
    // This query only probes how stale the node is. A node may not know that. But if it has reached the revision of the
    // agent's last contact with the leader, its data is no older than that contact.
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
 * Sets `request.source`, and returns the agent's catalog, or one from the leader if the request does not accept the agent's.
 *
 * @param service - the only service that the request reads
 */
export async function prepareCatalogRead(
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
      // Within the age that `stale-if-error` allows, the agent's catalog serves the request instead.
      if (!(error instanceof StoreError) || contact.ageMs >= cacheLimits.afterErrorMsMax) throw error;
    }
  const isFromDisk = !catalog.isLive;
  if (isFromDisk) {
    // Without the cluster, a token cannot be verified, and an empty result would wrongly claim that no instance exists.
    const known = service === undefined ? catalog.services : catalog.instancesOf(service);
    if (request.token !== undefined || known.length === 0) throw needsClusterError();
  }
  request.source = {
    consistency: 'stale',
    ageMs: contact.ageMs,
    isFromDisk,
    ...(isCached && { cache: 'HIT' }),
  };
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
