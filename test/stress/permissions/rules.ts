/** The manual's authorization rules, implemented independently of the code that authorizes requests. */

import type { Permission, Verb } from '../../../src/core/machine/framework/requests.ts';
import { EDGES } from './edges.ts';

/** A set of keys, as a predicate. */
export type Keys = ((key: string) => boolean) & { readonly start?: string };

/** Whether a user may perform this action on all of these keys. */
export type May = (verb: Verb, machine: string, keys: Keys) => boolean;

/** Whether a user with these permissions may make a request. */
export type Need = (may: May) => boolean;

export const only =
  (key: string): Keys =>
  (found) =>
    found === key;

export const startsWith = (prefix: string): Keys =>
  Object.assign((found: string) => found.startsWith(prefix), { start: prefix });

/** An empty range is treated as containing only its start key. */
export const between = (from: string, to: string | undefined): Keys =>
  Object.assign((found: string) => found === from || (found >= from && (to === undefined || found < to)), {
    start: from,
  });

const isGatewayKey: Keys = startsWith('kvorum/gateway/');

export const every: Keys = () => true;

/**
 * Returns what a user with these permissions may do. A permission for `*` applies to all state machines, including
 * `cluster`.
 */
export function mayOf(permissions: readonly Permission[]): May {
  return (verb, machine, keys) => {
    // Any user who may write something may use leases.
    if (machine === 'kvorum-lease' && verb === 'write' && permissions.some(({ may }) => may !== 'read'))
      return true;
    // Writing a key of the gateways, or a range that starts among them, also needs the ownership of `gateway`.
    const isReserved =
      keys.start === undefined ? EDGES.filter(isGatewayKey).some(keys) : isGatewayKey(keys.start);
    if (
      machine === 'kv' &&
      verb === 'write' &&
      keys !== every &&
      isReserved &&
      !mayOf(permissions)('own', 'kvorum-gateway', every)
    )
      return false;
    const counting = permissions.filter(
      (right) => (right.machine === machine || right.machine === '*') && includes(right.may, verb),
    );
    return EDGES.every((key) => !keys(key) || counting.some((right) => isWithin(right, key)));
  };
}

function includes(given: Verb, wanted: Verb): boolean {
  return given === 'own' || given === wanted;
}

function isWithin({ from, to }: Permission, key: string): boolean {
  return key >= from && (to === undefined || key < to);
}

/**
 * Owners may delegate permissions for the keys they own. Users who may administer the cluster's permissions may
 * delegate any permission.
 */
export function mayPassOn(may: May, permissions: readonly Permission[]): boolean {
  if (may('write', 'cluster', only('kvorum-auth'))) return true;
  return (
    permissions.length > 0 &&
    permissions.every(({ machine, from, to }) => may('own', machine, between(from, to)))
  );
}
