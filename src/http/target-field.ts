/**
 * A request names the registration that it is meant for, so that a server which has inherited the address can refuse
 * it. The caller may then retry any method (RFC 9110, section 15.5.20).
 */

import { PRIMARY_FIELD, takesTarget } from '../lib/base/join-metadata.ts';
import { formatHostPort } from '../lib/text/format-host-port.ts';
import type { Instance } from './balancing/instance.ts';

/**
 * Request header: `service/host:port` as registered, or `service/primary/host:port` for a worker of `node:cluster`. The
 * name of a service is ASCII, and has no slash.
 */
export const TARGET_FIELD = 'x-kvorum-target';
/**
 * Response header that repeats the refused target. A caller believes only its own target, which no handler gets to see,
 * so an application's own 421, or one that it relays, causes no retry.
 */
export const MISDIRECTED_FIELD = 'x-kvorum-misdirected';
export const MISDIRECTED_STATUS = 421;
export const MISDIRECTED_REASON = 'another service has taken over its address';

type Address = Pick<Instance, 'address' | 'port'>;

/** Cache of the header's values, since the gateway needs one for each request. */
const TARGETS = new WeakMap<Instance, string>();

/** Returns the value of `TARGET_FIELD`; undefined if the instance's server may not know the service's name. */
export function targetOf(instance: Instance): string | undefined {
  const known = TARGETS.get(instance);
  if (known !== undefined || instance.service === undefined || !takesTarget(instance.meta)) return known;
  const primary = instance.meta[PRIMARY_FIELD] ?? '';
  const target = `${instance.service}${/^[\da-f]+$/.test(primary) ? `/${primary}` : ''}${targetSuffix(instance)}`;
  TARGETS.set(instance, target);
  return target;
}

/**
 * Returns whether the instance's server has refused a request before any handler.
 *
 * @param marker - the response's `MISDIRECTED_FIELD`
 */
export function isRefusedBy(instance: Instance, marker: string | undefined): boolean {
  return marker !== undefined && marker === targetOf(instance);
}

/** Returns how the targets of all services at an address end. */
export function targetSuffix({ address, port }: Address): string {
  return `/${formatHostPort(address, port)}`;
}
