import type { AuthCommand, AuthQuery } from '../../../src/core/machine/store/auth/auth-types.ts';
import { type GeneratedRequest, type Draw, fixedRequest, type RequestGenerators } from './draw.ts';
import { every, mayPassOn, type Need, only } from './rules.ts';
import { drawPermission, PASSWORD } from './world.ts';

const administer: Need = (may) => may('write', 'cluster', only('kvorum-auth'));
const inspect: Need = (may) => may('read', 'cluster', only('kvorum-auth'));

const hash = new Uint8Array(32);

/**
 * Owners of keys may create roles for those keys and grant the roles to users. Everything else requires the
 * administration permission.
 */
export const AUTH_COMMANDS: RequestGenerators<AuthCommand['kind']> = {
  'put-user': (draw) => {
    const name = draw.chance(0.5) ? draw.user : draw.pick([...draw.content.users.keys()]);
    const fields: object = draw.some({ roles: [], password: PASSWORD, active: true, isNew: false });
    // Users may change their existing password, but nothing else about themselves.
    const isOwn = name === draw.user && draw.content.withPassword.has(name) && 'password' in fields;
    const isMore = 'roles' in fields || 'active' in fields;
    return { body: { name, ...fields }, need: isOwn && !isMore ? () => true : administer };
  },
  'delete-user': (draw) => ({ body: { name: draw.user }, need: administer }),
  'put-role': changeRole,
  'extend-role': changeRole,
  'narrow-role': changeRole,
  'delete-role': (draw) => aboutRole(draw, 'name', {}),
  grant: (draw) => aboutRole(draw, 'role', { user: draw.user }),
  revoke: (draw) => aboutRole(draw, 'role', { user: draw.user }),
  'add-token': (draw) => ({ body: { user: draw.user, hash }, need: administer }),
  'end-token': fixedRequest(administer, { id: 1 }),
  'end-certificates': fixedRequest(administer, { user: 'user-2' }),
  // Only nodes send this.
  'use-token': fixedRequest((may) => may('own', '*', every), { hash, by: '0'.repeat(32) }),
  'rotate-secret': fixedRequest(administer, { secret: new Uint8Array(32) }),
  'set-mode': fixedRequest(administer, { mode: 'off' }),
};

export const AUTH_QUERIES: RequestGenerators<AuthQuery['kind']> = {
  mode: fixedRequest(() => true),
  'last-change': fixedRequest(() => true),
  revocations: fixedRequest(() => true),
  'read-user': (draw) => {
    const name = draw.pick([...draw.content.users.keys()]);
    return { body: { name }, need: name === draw.user ? () => true : inspect };
  },
  'read-role': (draw) => {
    const name = draw.role();
    return {
      body: { name },
      need: draw.content.granted.get(draw.user)?.includes(name) === true ? () => true : inspect,
    };
  },
  certificates: fixedRequest(() => true, {
    certificates: [{ user: 'user-2', subjectHash: hash, madeMs: 1 }],
  }),
  users: fixedRequest(inspect),
  roles: fixedRequest(inspect),
  tokens: fixedRequest(inspect),
};

function aboutRole(draw: Draw, field: string, fields: object): GeneratedRequest {
  const role = draw.role();
  const permissions = draw.content.roles.get(role) ?? [];
  return { body: { ...fields, [field]: role }, need: (may) => mayPassOn(may, permissions) };
}

function changeRole(draw: Draw): GeneratedRequest {
  const name = draw.chance(0.5) ? 'new-role' : draw.role();
  const owned = draw.content.users.get(draw.user)?.filter(({ may }) => may === 'own') ?? [];
  const permissions = Array.from({ length: draw.random.integer(0, 2) }, () =>
    owned.length > 0 && draw.chance(0.7) ? draw.pick(owned) : drawPermission(draw.random),
  );
  const roles = draw.chance(0.3) ? [draw.role()] : [];
  const { content } = draw;
  const all = [...permissions, ...[name, ...roles].flatMap((role) => content.roles.get(role) ?? [])];
  return { body: { name, rights: permissions, roles }, need: (may) => mayPassOn(may, all) };
}
