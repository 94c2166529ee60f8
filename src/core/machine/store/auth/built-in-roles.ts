/** The built-in roles. They are not stored as records, so changing a permission requires a new cluster version. */

import { GATEWAY_KEY_PREFIX, PUBLIC_KEYS_STORE_KEY } from '../../../../lib/base/gateway-store-keys.ts';
import { prefixEnd } from '../../../records/records.ts';
import type { Permission } from '../../framework/requests.ts';
import { ADMIN, type BUILT_IN_ROLE_NAMES } from './auth-requests.ts';
import { EVERYTHING } from './auth-types.ts';

export interface RoleRecord {
  readonly rights: readonly Permission[];
  readonly roles: readonly string[];
}

/** The role whose users may also register the service that has their name. */
export const SERVICE_ROLE = 'service';
/** Permission to register a service of any name. */
export const REGISTER_ANY: Permission = { machine: 'registry', may: 'write', from: '' };

export const BUILT_IN_ROLES: ReadonlyMap<string, RoleRecord> = new Map<
  (typeof BUILT_IN_ROLE_NAMES)[number],
  RoleRecord
>([
  [ADMIN, { rights: [{ machine: EVERYTHING, may: 'own', from: '' }], roles: [] }],
  [
    'observer',
    {
      rights: ['members', 'metrics', 'status'].map((part) => onlyKey('cluster', 'read', part)),
      roles: [],
    },
  ],
  [
    SERVICE_ROLE,
    {
      rights: [
        { machine: 'registry', may: 'read', from: '' },
        onlyKey('kvorum-gateway', 'read', 'caller-keys'),
        // A service uses these public keys to identify its callers.
        onlyKey('kv', 'read', PUBLIC_KEYS_STORE_KEY),
      ],
      roles: [],
    },
  ],
  [
    'gateway',
    {
      rights: [
        { machine: 'kvorum-gateway', may: 'own', from: '' },
        onlyKey('registry', 'write', 'kvorum-gateway'),
        ...[GATEWAY_KEY_PREFIX, 'kvorum/restart/', 'kvorum/restart-logs/'].map(ownKeys),
        onlyKey('shop', 'read', 'sessions'),
        onlyKey('shop', 'read', 'users'),
        // A gateway watches the sessions that it verifies, and renews those in use.
        onlyKey('shop', 'read', 'settings'),
        onlyKey('shop', 'write', 'sessions'),
      ],
      roles: [SERVICE_ROLE],
    },
  ],
  [
    'shop',
    {
      rights: [
        { machine: 'shop', may: 'own', from: '' },
        ...['users', 'products', 'orders'].map((service) => onlyKey('registry', 'write', service)),
      ],
      roles: [SERVICE_ROLE],
    },
  ],
]);

export function onlyKey(machine: string, may: Permission['may'], key: string): Permission {
  return { machine, may, from: key, to: `${key}\0` };
}

function ownKeys(prefix: string): Permission {
  return { machine: 'kv', may: 'own', from: prefix, to: prefixEnd(prefix) ?? '' };
}
