import { createHash } from 'node:crypto';
import { onTestFinished, vi } from 'vitest';
import type { RolePermissions } from '../../../../src/client/auth/auth-client.ts';
import type { Client } from '../../../../src/client/client.ts';
import type { KeyedCertificate } from '../../../../src/lib/x509/issue-certificate.ts';
import { loginToken, operatorToken } from '../../../../src/node/auth/login-tokens.ts';
import { delegatedToken } from '../../../../src/wire/delegated-token.ts';
import type { TestAuthority } from '../../../node/test-authority.ts';

export interface Caller {
  readonly name: string;
  /** Whether the caller has every permission: `always`, `never`, or `formerly`, until `Callers.endAccess`. */
  readonly entitled: 'always' | 'formerly' | 'never';
  readonly token?: string;
  readonly certificate?: KeyedCertificate;
}

export type NearRole =
  | 'reader'
  | 'inspector'
  | 'writer'
  | 'status'
  | 'metrics'
  | 'members'
  | 'backup'
  | 'audit'
  | 'auth';

export interface Callers {
  readonly all: readonly Caller[];
  /** Those who present something public as a credential. A server authenticates alike at all its entry points. */
  readonly impostors: readonly Caller[];
  endAccess(): Promise<void>;
}

/** Resources beside the protected ones: other names, shorter and longer ones, and the first key of the prefix `priv`. */
const NEIGHBOURING = Object.entries({
  kv: 'other/ priv privat private/ private0 deletabl',
  registry: 'other we web2 billin billing2',
  queue: 'other doubl double2 approva approval2',
  collection: 'other item items2',
}).flatMap(([kind, names]) => names.split(' ').map((name) => `${kind}:${name}`));

const DATA = ['kv', 'registry', 'queue', 'collection', 'lock', 'gateway'];

/** Roles with nearly the right permission: only one verb for all data, or only one area of administration. */
const NEAR_ROLES: Readonly<Record<NearRole, RolePermissions>> = {
  reader: { read: DATA },
  inspector: { read: ['queue-inspect'] },
  writer: { write: DATA },
  status: { read: ['cluster:status'] },
  metrics: { read: ['cluster:metrics'] },
  members: { read: ['cluster:members'] },
  backup: { read: ['cluster:backup'] },
  audit: { read: ['cluster:audit'] },
  auth: { read: ['cluster:auth'] },
};

/** Creates a user of each kind, with a token and a certificate. Two lose each kind of access: one `used`, one `unused`. */
export async function createCallers(admin: Client, authority: TestAuthority): Promise<Callers> {
  const { auth } = admin;
  await auth.addRole('neighbour', { read: NEIGHBOURING, write: NEIGHBOURING });
  const all: Caller[] = [
    { name: 'anonymous', entitled: 'never' },
    { name: 'empty token', entitled: 'never', token: '' },
    { name: 'unknown token', entitled: 'never', token: 'kvt_unknown' },
    { name: 'unknown certificate', entitled: 'never', certificate: authority.user('unknown') },
  ];
  const add = async (user: string, entitled: Caller['entitled'], role = 'admin'): Promise<void> => {
    await auth.addUser(user, { roles: [role] });
    const made = await auth.createToken(user);
    if (made.kind === 'refused') throw new Error(made.message);
    all.push({ name: `${user} token`, entitled, token: made.token });
    all.push({ name: `${user} certificate`, entitled, certificate: authority.user(user) });
  };
  const timings = ['used', 'unused'];
  for (const timing of timings)
    for (const end of ['revoked', 'disabled', 'demoted']) await add(`${timing}-${end}`, 'formerly');
  await add('neighbour', 'never', 'neighbour');
  await add('valid', 'always');
  const impostors = await createImpostors(
    admin,
    all.find(({ name }) => name === 'neighbour token')!,
  );
  const endAccess = async (): Promise<void> => {
    await Promise.all(timings.map((timing) => auth.revokeCertificates(`${timing}-revoked`)));
    for (const timing of timings) {
      await auth.updateUser(`${timing}-disabled`, { active: false });
      await auth.updateUser(`${timing}-demoted`, { roles: ['neighbour'] });
      for (const { id } of await auth.tokens({ user: `${timing}-revoked` })) await auth.revokeToken(id);
    }
  };
  return { all, impostors, endAccess };
}

/** Creates an administrator, and returns callers who present what is public about it, or what a backup shows. */
async function createImpostors(admin: Client, otherCaller: Caller): Promise<readonly Caller[]> {
  const user = 'impersonated';
  const { index: since } = await admin
    .machine('kvorum-auth')
    .command({ kind: 'put-user', name: user, roles: ['admin'] });
  const { id, token } = Object(await admin.auth.createToken(user));
  const hash = createHash('sha256').update(token).digest();
  const otherSecret = new Uint8Array(32);
  const tokens = {
    "user's name": user,
    "connected user's name": 'valid',
    "token's id": `kvt_${id}`,
    "token's hash": hash.toString('base64url'),
    "token's beginning": token.slice(0, -1),
    "operator's name": 'kvo_operator',
    'foreign operator token': operatorToken(otherSecret),
    'foreign login': loginToken(otherSecret, { user, since, endsWallMs: Date.now() + 3_600_000 }),
    'anonymous delegation': delegatedToken(user, ''),
    'unentitled delegation': delegatedToken(user, otherCaller.token!),
    'delegation for a node': delegatedToken('*node-1', otherCaller.token!),
  };
  return Object.entries(tokens).map(([name, each]) => ({
    name: `impostor with ${name}`,
    entitled: 'never',
    token: each,
  }));
}

/** Creates a user with a token for each of the roles with nearly the right permission. */
export async function createNearCallers({ auth }: Client): Promise<ReadonlyMap<NearRole, Caller>> {
  const callers = Object.entries(NEAR_ROLES).map(async ([role, permissions]) => {
    const name = `neighbour-${role}`;
    await auth.addRole(name, permissions);
    await auth.addUser(name, { roles: [name] });
    const caller: Caller = { name, entitled: 'never', token: Object(await auth.createToken(name)).token };
    return [role as NearRole, caller] as const;
  });
  return new Map(await Promise.all(callers));
}

/** Puts a token into the environment, from where a client without credentials of its own would take it. */
export function setEnvironmentToken(token: string): void {
  vi.stubEnv('KVORUM_TOKEN', token);
  onTestFinished(() => void vi.unstubAllEnvs());
}

/** Creates the administrator `server`, as which a server under test runs, and returns its token. */
export async function createServerToken({ auth }: Client): Promise<string> {
  await auth.addUser('server', { roles: ['admin'] });
  return Object(await auth.createToken('server')).token;
}

export function bearer({ token }: Caller): Record<string, string> {
  return token === undefined ? {} : { authorization: `Bearer ${token}` };
}
