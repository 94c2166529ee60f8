/**
 * Authorizes requests to the Consul API. Handlers use the agent's own credentials, so the nodes do not check the
 * caller's permissions for them. Instead, each endpoint declares its `Access`, and only this module enforces it.
 */

import { isDeniedByNode } from '../../../client/connections/refused-client.ts';
import { assert } from '../../../lib/base/assert.ts';
import { ConsulError } from './consul-error.ts';
import type { ConsulRequest } from './consul-request.ts';
import type { Access, ConsulDependencies, ConsulResponse, Endpoint, Need } from './endpoint.ts';

/** Access of an endpoint that lists services. Its handler must filter the list with `visibleServices`. */
export const FILTERED: Access = { kind: 'services' };

/** Declares the permissions that a request needs. If there are none, `ifNone` responds, or the request is denied. */
export function requires(
  needs: Extract<Access, { kind: 'checked' }>['needs'],
  ifNone?: Endpoint['handle'],
): Access {
  return { kind: 'checked', needs, ...(ifNone && { ifNone }) };
}

/** Returns the permissions that are needed to change these services. */
export function toWrite(services: readonly string[]): readonly Need[] {
  return services.map((service) => ({ may: 'write', service }));
}

/**
 * Runs an endpoint's handler, if the caller has the declared access.
 *
 * @throws ConsulError 403
 */
export async function handleAuthorized(
  endpoint: Endpoint,
  request: ConsulRequest,
  dependencies: ConsulDependencies,
): Promise<ConsulResponse> {
  const { access } = endpoint;
  if (access.kind === 'public') return endpoint.handle(request, dependencies);
  if (access.kind === 'services') {
    const named = (): readonly string[] => access.named?.(request) ?? [];
    const requireNamed = async (): Promise<void> => {
      for (const service of named())
        await requireNeed({ may: 'read', service, ...sourceOf(request) }, request, dependencies);
    };
    let response: ConsulResponse;
    try {
      response = await endpoint.handle(request, dependencies);
    } catch (error) {
      // The cluster has refused the agent's own credentials, which is reported as 503 and invites a retry. If the
      // caller lacks the permission too, no retry can succeed, so respond with 403 instead.
      if (isDeniedByNode(error)) await requireNamed();
      throw error;
    }
    // A handler that neither names its services nor calls `visibleServices` would expose every service.
    assert(named().length > 0 || request.isFiltered, 'a list of services is filtered');
    await requireNamed();
    return response;
  }
  const needs = await requireAll(() => access.needs(request, dependencies), request, dependencies);
  if (needs.length === 0)
    return access.ifNone?.(request, dependencies) ?? { status: 403, raw: 'Permission denied' };
  const response = await endpoint.handle(request, dependencies);
  // A blocking query may have waited for minutes, during which the caller may have lost its permission. Check again
  // before the data is sent.
  if (needs.every(({ may }) => may === 'read'))
    for (const need of needs) await requireNeed(need, request, dependencies);
  return response;
}

/**
 * Returns the services that the caller may see. Call it after a blocking query has waited, because permissions may
 * change during the wait.
 */
export function visibleServices(
  request: ConsulRequest,
  { callers }: ConsulDependencies,
  services: readonly string[],
): Promise<readonly string[]> {
  request.isFiltered = true;
  return callers.visible(request.token, [...new Set(services)], sourceOf(request));
}

/** A request whose data came from a consistent read needs a current decision. Others may use the last known one. */
function sourceOf({ source }: ConsulRequest): { readonly needsNode: boolean } {
  return { needsNode: source !== undefined && source.consistency !== 'stale' };
}

/**
 * Checks that the caller has every permission that `listNeeds` returns, and returns that list. While a check awaits the
 * cluster, another service may register an id that this request would displace. So the list is computed again until it
 * names no unchecked service.
 */
export async function requireAll(
  listNeeds: () => readonly Need[],
  request: ConsulRequest,
  dependencies: ConsulDependencies,
): Promise<readonly Need[]> {
  const granted = new Set<string>();
  for (;;) {
    const needs = listNeeds();
    const unchecked = needs.filter((need) => !granted.has(JSON.stringify(need)));
    for (const need of unchecked) {
      await requireNeed(need, request, dependencies);
      granted.add(JSON.stringify(need));
    }
    if (!unchecked.some((need) => 'service' in need)) return needs;
  }
}

async function requireNeed(
  need: Need,
  request: ConsulRequest,
  { callers }: ConsulDependencies,
): Promise<void> {
  const { may } = need;
  const { token } = request;
  if ('keys' in need) {
    const { keys } = need;
    if (await callers.mayUseKeys(token, may, keys, may === 'read' ? request.allowedRead : {})) return;
    throw denial(`key:${may}`, 'key' in keys ? keys.key : keys.prefix);
  }
  if (await callers.mayUseService(token, may, need.service, need)) return;
  throw denial(`service:${may}`, need.service);
}

function denial(permission: string, name: string): ConsulError {
  return new ConsulError(403, `Permission denied: token lacks permission '${permission}' on "${name}"`);
}
