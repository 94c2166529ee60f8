import type { Client } from '../../../../src/client/client.ts';
import type { KeyedCertificate } from '../../../../src/lib/tls/issue-certificate.ts';
import type { TestAuthority } from '../../../node/test-authority.ts';
import { until } from '../../../support/until.ts';

export interface Caller {
  readonly name: string;
  /** Whether the caller has every permission: `always`, `never`, or `formerly`, until `Callers.endAccess`. */
  readonly entitled: 'always' | 'formerly' | 'never';
  readonly token?: string;
  readonly certificate?: KeyedCertificate;
}

export interface Callers {
  readonly all: readonly Caller[];
  endAccess(): Promise<void>;
}

/** Creates a user of each kind, with a token and a certificate. Two lose each kind of access: one `used`, one `unused`. */
export async function createCallers({ auth }: Client, authority: TestAuthority): Promise<Callers> {
  const neighbours = ['kv:other/', 'registry:other', 'queue:other', 'collection:other'];
  await auth.addRole('neighbour', { read: neighbours, write: neighbours });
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
  const endAccess = async (): Promise<void> => {
    await Promise.all(timings.map((timing) => auth.revokeCertificates(`${timing}-revoked`)));
    for (const timing of timings) {
      await auth.updateUser(`${timing}-disabled`, { active: false });
      await auth.updateUser(`${timing}-demoted`, { roles: ['neighbour'] });
      for (const { id } of await auth.tokens({ user: `${timing}-revoked` })) await auth.revokeToken(id);
    }
  };
  return { all, endAccess };
}

/** Creates the administrator `server`, as which a server under test runs, and returns its token. */
export async function createServerToken({ auth }: Client): Promise<string> {
  await auth.addUser('server', { roles: ['admin'] });
  return Object(await auth.createToken('server')).token;
}

export function bearer({ token }: Caller): Record<string, string> {
  return token === undefined ? {} : { authorization: `Bearer ${token}` };
}
