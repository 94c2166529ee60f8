import { isObject } from '../../../lib/base/is-object.ts';
import type { ServiceDefinition } from '../agent/service-definition.ts';
import type { ConsulDependencies } from './endpoint.ts';
import type { LowerFields } from './lower-fields.ts';

const MESSAGE =
  'Connect and Proxy have no effect: Kvorum has no service mesh, and neither encrypts nor authorizes this traffic';

/** Returns the headers that warn of a service's mesh configuration. The log gets the warning at its first registration. */
export function warnOfMesh(
  { connect, proxy }: LowerFields,
  { id, node }: ServiceDefinition,
  { agent, onNote }: ConsulDependencies,
): Readonly<Record<string, string>> {
  // An empty `SidecarService` requests a proxy with defaults.
  if (!hasContent([connect, proxy]) && !(isObject(connect) && isObject(connect['sidecarservice']))) return {};
  if (agent.service(id, node) === undefined) onNote(`${JSON.stringify(id)}: ${MESSAGE}`);
  return { warning: `299 - "${MESSAGE}"` };
}

function hasContent(value: unknown): boolean {
  return isObject(value) ? Object.values(value).some(hasContent) : Boolean(value);
}
