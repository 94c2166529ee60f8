import type { RegistryClient } from '../../client/registry-client.ts';

/**
 * Returns whether a process that was replaced must go on waiting for its instance id. A passing or draining successor keeps
 * the id. A critical one does not, since the registry does not show whether a critical one still runs.
 */
export async function isIdTaken(
  registry: RegistryClient,
  { service, id }: { readonly service: string; readonly id: string },
  call: { readonly timeoutMs: number } | { readonly signal: AbortSignal },
): Promise<boolean> {
  const instances = await registry.lookup(service, call);
  return instances.some((instance) => instance.id === id && instance.status !== 'critical');
}
