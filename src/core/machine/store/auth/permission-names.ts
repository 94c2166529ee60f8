/** How people write permissions, as in `npx kvorum role add`. */

import { displayText } from '../../../../lib/base/binary-string.ts';
import { prefixEnd } from '../../../records/records.ts';
import type { Permission } from '../../framework/requests.ts';
import { QUEUE_INSPECTION } from './auth-requests.ts';

/** Permission prefixes, and the state machines that they refer to. `machine:NAME` refers to a custom state machine. */
export const MACHINES: ReadonlyMap<string, string> = new Map([
  ['kv', 'kv'],
  ['registry', 'registry'],
  ['lock', 'kvorum-lock'],
  ['queue', 'kvorum-queue'],
  ['queue-inspect', QUEUE_INSPECTION],
  ['collection', 'kvorum-collection'],
  ['lease', 'kvorum-lease'],
  ['shop', 'shop'],
  ['gateway', 'kvorum-gateway'],
  ['cluster', 'cluster'],
]);
export const CUSTOM_MACHINE = 'machine';
export const EVERYTHING = 'everything';
/** The permission to administer auth is written `cluster:auth` (`short`), but stored as `kvorum-auth` (`full`). */
export const AUTH_PART = { short: 'auth', full: 'kvorum-auth' } as const;

/** Adds the permission to inspect each queue that these permissions name. */
export function withInspection(permissions: readonly Permission[]): readonly Permission[] {
  const queues = permissions.filter(({ machine }) => machine === MACHINES.get('queue'));
  return [...permissions, ...queues.map((permission) => ({ ...permission, machine: QUEUE_INSPECTION }))];
}

/** Returns the permission prefix of a state machine; undefined for a custom one. */
export function permissionPrefixOf(machine: string): string | undefined {
  return [...MACHINES].find(([, full]) => full === machine)?.[0];
}

/** Formats a permission in the syntax of `parsePermissionText`. A range that is not a prefix gets quoted bounds. */
export function formatPermission({ machine, from, to }: Permission): string {
  if (machine === '*') return EVERYTHING;
  const word = permissionPrefixOf(machine) ?? `${CUSTOM_MACHINE}:${machine}`;
  const name = displayText(from);
  if (to === `${from}\0`)
    return `${word}:${machine === 'cluster' && name === AUTH_PART.full ? AUTH_PART.short : name}`;
  if (to === prefixEnd(from)) return name === '' ? word : `${word}:${name}${name.endsWith('/') ? '' : '*'}`;
  return `${word} from ${JSON.stringify(name)}${to === undefined ? '' : ` to ${JSON.stringify(displayText(to))}`}`;
}
