import { command, defineMachine, query } from '../../../src/core/machine/framework/define-machine.ts';
import type { AnyMachine } from '../../../src/core/machine/framework/machine.ts';
import type { Permission, Verb } from '../../../src/core/machine/framework/requests.ts';
import type { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { builtInMachines } from '../../../src/node/built-in-machines.ts';
import { Store } from '../../core/machine/store.ts';
import { type Content, VALUE } from './draw.ts';
import { BOUNDS, CLUSTER_PARTS, KEYS, SHOP_PARTS } from './edges.ts';
import { secretOf } from './secrets.ts';

/** Name of a custom state machine, like those that users write. */
export const CUSTOM_MACHINE = 'notes';
export const notes: AnyMachine = defineMachine({
  name: CUSTOM_MACHINE,
  commands: { note: command({ fields: {}, apply: () => ({ result: null }) }) },
  queries: { read: query({ fields: {}, answer: () => null }) },
});

const MACHINES: readonly string[] = [
  'kv',
  'kv',
  'kv',
  'kvorum-collection',
  'kvorum-collection',
  'kvorum-lock',
  'kvorum-queue',
  'kvorum-lease',
  'registry',
  'kvorum-gateway',
  'shop',
  'cluster',
  CUSTOM_MACHINE,
];
const PARTS: Readonly<Record<string, readonly string[]>> = { cluster: CLUSTER_PARTS, shop: SHOP_PARTS };
const VERBS: readonly Verb[] = ['read', 'write', 'own'];

const one = (machine: string, may: Verb, key: string): Permission => ({
  machine,
  may,
  from: key,
  to: `${key}\0`,
});
const ownKeys = (name: string): Permission => ({
  machine: 'kv',
  may: 'own',
  from: `kvorum/${name}/`,
  to: `kvorum/${name}0`,
});
const SERVICE: readonly Permission[] = [
  { machine: 'registry', may: 'read', from: '' },
  one('kvorum-gateway', 'read', 'caller-keys'),
  one('kv', 'read', 'kvorum/gateway/public-keys'),
];
/** Built-in roles, which every store has. */
const BUILT_IN_ROLES: ReadonlyMap<string, readonly Permission[]> = new Map([
  ['admin', [{ machine: '*', may: 'own', from: '' }]],
  ['observer', ['members', 'metrics', 'status'].map((part) => one('cluster', 'read', part))],
  ['service', SERVICE],
  [
    'gateway',
    [
      ...SERVICE,
      { machine: 'kvorum-gateway', may: 'own', from: '' },
      ...['gateway', 'restart', 'restart-logs'].map(ownKeys),
      one('registry', 'write', 'kvorum-gateway'),
      one('shop', 'read', 'sessions'),
      one('shop', 'read', 'users'),
      one('shop', 'read', 'settings'),
      one('shop', 'write', 'sessions'),
    ],
  ],
  [
    'shop',
    [
      ...SERVICE,
      { machine: 'shop', may: 'own', from: '' },
      ...['users', 'products', 'orders'].map((name) => one('registry', 'write', name)),
    ],
  ],
]);

export const PASSWORD: object = {
  algorithm: 'scrypt',
  cost: 32_768,
  blockSize: 8,
  parallelization: 1,
  salt: new Uint8Array(16),
  hash: new Uint8Array(32),
};

const USERS = 12;

/** A store with users who have random permissions, and with leases that have keys and locks attached. */
export interface World {
  readonly store: Store;
  readonly content: Content;
}

export function createWorld(random: SeededRandom): World {
  const store = new Store([...builtInMachines(), notes]).upgrade();
  const leases = createLeases(store, random);
  const roles = new Map(BUILT_IN_ROLES);
  for (let at = 1; at <= USERS; at++) {
    const permissions = Array.from({ length: random.integer(0, 4) }, () => drawPermission(random));
    const included = random.chance(0.2) ? [random.pick([...roles.keys()])] : [];
    store.run('kvorum-auth', { kind: 'put-role', name: `role-${at}`, rights: permissions, roles: included });
    roles.set(`role-${at}`, [...permissions, ...included.flatMap((role) => roles.get(role) ?? [])]);
  }
  const users = new Map<string, readonly Permission[]>();
  const withPassword = new Set<string>();
  const granted = new Map<string, readonly string[]>();
  for (let at = 1; at <= USERS; at++) {
    const name = at === 1 ? 'anonymous' : `user-${at}`;
    const given = [`role-${at}`, ...(random.chance(0.3) ? [random.pick([...roles.keys()])] : [])];
    granted.set(name, given);
    const isPerson = at > 1 && random.chance(0.5);
    if (isPerson) withPassword.add(name);
    store.run('kvorum-auth', {
      kind: 'put-user',
      name,
      roles: given,
      ...(isPerson && { password: PASSWORD }),
    });
    const permissions = given.flatMap((role) => roles.get(role) ?? []);
    const isService = SERVICE.every((each) => permissions.includes(each));
    users.set(name, isService ? [...permissions, one('registry', 'write', name)] : permissions);
  }
  return { store, content: { leases, roles, users, granted, withPassword } };
}

/** Creates leases, and distributes the keys and locks among them. */
function createLeases(store: Store, random: SeededRandom): Content['leases'] {
  const ids = ['lease--1', 'lease--2', 'lease--3'];
  const leases = new Map(ids.map((id) => [id, { keys: [] as string[], locks: [] as string[] }]));
  for (const id of ids) store.run('kvorum-lease', { kind: 'grant', id, ttlMs: 60_000 });
  for (const key of KEYS) {
    const lease = random.pick(ids);
    if (random.chance(0.5)) {
      store.run('kv', { kind: 'put', key, value: VALUE, lease });
      leases.get(lease)?.keys.push(key);
    }
    if (random.chance(0.3)) {
      const value = secretOf('kvorum-lock', key);
      store.run('kvorum-lock', { kind: 'acquire', name: key, lease, request: 1, holders: 1, value });
      leases.get(lease)?.locks.push(key);
    }
  }
  return leases;
}

export function drawPermission(random: SeededRandom): Permission {
  if (random.chance(0.04)) return { machine: '*', may: random.pick(VERBS), from: '' };
  const machine = random.pick(MACHINES);
  const may = random.pick(VERBS);
  const parts = PARTS[machine];
  if (parts !== undefined && random.chance(0.8)) return one(machine, may, random.pick(parts));
  const from = random.chance(0.2) ? '' : random.pick(BOUNDS);
  return random.chance(0.3) ? { machine, may, from } : { machine, may, from, to: random.pick(BOUNDS) };
}
