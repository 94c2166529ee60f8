/** The built-in roles by which earlier log entries are authorized. */

import { PUBLIC_KEYS_STORE_KEY } from '../../../../../lib/base/gateway-store-keys.ts';
import type { Permission } from '../../../framework/requests.ts';
import { ADMIN, type BUILT_IN_ROLE_NAMES } from '../auth-requests.ts';
import { EVERYTHING } from '../auth-types.ts';
import { onlyKey, type RoleRecord } from '../built-in-roles.ts';

/** The built-in roles before cluster version 12. */
export const FIRST_ROLES: ReadonlyMap<string, RoleRecord> = new Map<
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
    'service',
    {
      rights: [
        { machine: 'registry', may: 'read', from: '' },
        { machine: 'registry', may: 'write', from: '' },
        onlyKey('kvorum-gateway', 'read', 'caller-keys'),
      ],
      roles: [],
    },
  ],
  [
    'gateway',
    {
      rights: [
        { machine: 'kvorum-gateway', may: 'own', from: '' },
        { machine: 'kv', may: 'own', from: 'kvorum/', to: 'kvorum0' },
        { machine: 'kvorum-lock', may: 'own', from: 'kvorum/', to: 'kvorum0' },
        onlyKey('shop', 'read', 'sessions'),
        onlyKey('shop', 'read', 'users'),
      ],
      roles: ['service'],
    },
  ],
  ['shop', { rights: [{ machine: 'shop', may: 'own', from: '' }], roles: ['service'] }],
]);

/** Additional permissions that built-in roles have from cluster version 12. */
const LATER_PERMISSIONS: ReadonlyMap<string, readonly Permission[]> = new Map([
  // A service uses these public keys to identify its callers.
  ['service', [onlyKey('kv', 'read', PUBLIC_KEYS_STORE_KEY)]],
  // A gateway watches the sessions that it verifies, and renews those in use.
  ['gateway', [onlyKey('shop', 'read', 'settings'), onlyKey('shop', 'write', 'sessions')]],
]);

/** The built-in roles from cluster version 12 to 21. */
export const LATER_ROLES: ReadonlyMap<string, RoleRecord> = new Map(
  Array.from(FIRST_ROLES, ([name, { rights, roles }]) => {
    return [name, { rights: [...rights, ...(LATER_PERMISSIONS.get(name) ?? [])], roles }];
  }),
);
