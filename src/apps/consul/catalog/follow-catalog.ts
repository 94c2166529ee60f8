import type { Client } from '../../../client/client.ts';
import type { RegistryEvent } from '../../../client/registry-client.ts';
import { followInstances } from '../../../service/registry/follow-instances.ts';
import { watchWithRetry } from '../../../service/watch-with-retry.ts';
import type { Catalog, CatalogChange } from './catalog.ts';

/**
 * Keeps a catalog in sync with the registry until the signal is aborted. While the store is unavailable, the catalog
 * retains the last known instances. Resolves once the catalog is first filled.
 *
 * @param onEvent - called with each event once the catalog has it
 */
export function followCatalog(
  client: Client,
  catalog: Catalog,
  signal: AbortSignal,
  onEvent: (event: RegistryEvent) => void,
  onError: (error: unknown) => void,
): Promise<void> {
  return new Promise((resolve) => {
    const follow = async (): Promise<void> => {
      await using followed = await followInstances(client.registry, { signal });
      const { revision } = await client.machine('registry').query({ kind: 'services', limit: 1 }, { signal });
      catalog.fill(followed.instances, revision);
      catalog.isLive = true;
      resolve();
      for await (const event of followed) {
        catalog.applyChange(changeOf(event));
        onEvent(event);
      }
    };
    void watchWithRetry(signal, follow, onError);
  });
}

function changeOf({ kind, instance, revision }: RegistryEvent): CatalogChange {
  return { instance, isGone: kind === 'deregister', revision };
}
