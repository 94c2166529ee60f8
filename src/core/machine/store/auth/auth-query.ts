import { unreachable } from '../../../../lib/base/assert.ts';
import { textKey } from '../../../../lib/base/binary-string.ts';
import type { ReadRecords } from '../../../records/records.ts';
import * as table from './auth-records.ts';
import type { RoleRecord, UserRecord } from './auth-records.ts';
import type { AuthQueryResult, AuthQuery, AuthToken, AuthUser } from './auth-types.ts';

/** Executes an auth query. No result contains a password hash or a token hash. */
export function queryAuth(records: ReadRecords, query: AuthQuery): AuthQueryResult {
  switch (query.kind) {
    case 'mode':
      return { kind: 'mode', mode: table.readAuth(records).mode };
    case 'read-user': {
      const user = table.getUser(records, query.name);
      return user === undefined ? { kind: 'user' } : { kind: 'user', user: toUser(query.name, user) };
    }
    case 'read-role': {
      const role = table.getRole(records, query.name);
      return { kind: 'roles', roles: role === undefined ? [] : [{ name: query.name, ...role }], more: false };
    }
    case 'certificates': {
      const statuses = query.certificates.map((claims) => table.certificateStatus(records, claims));
      return { kind: 'certificates', statuses };
    }
    case 'users': {
      const { items, more } = page<UserRecord>(records, 'u', query);
      return { kind: 'users', users: items.map(([name, user]) => toUser(name, user)), more };
    }
    case 'roles': {
      const fixed = query.after === '' ? [...table.builtInRoles(records)] : [];
      const { items, more } = page<RoleRecord>(records, 'r', query);
      return { kind: 'roles', roles: [...fixed, ...items].map(([name, role]) => ({ name, ...role })), more };
    }
    case 'tokens':
      return listTokens(records, query);
    default:
      return unreachable(query);
  }
}

function page<T>(
  records: ReadRecords,
  letter: 'u' | 'r',
  { after, limit }: { readonly after: string; readonly limit: number },
): { readonly items: readonly (readonly [string, T])[]; readonly more: boolean } {
  const end = String.fromCharCode(letter.charCodeAt(0) + 1);
  const from = after === '' ? letter : `${letter}${textKey(after)}\0`;
  const found = Array.from(records.range<T>(from, end, { limit: limit + 1 }), ([key, record]) => {
    return [table.nameIn(key), record] as const;
  });
  return { items: found.slice(0, limit), more: found.length > limit };
}

function listTokens(
  records: ReadRecords,
  { user, after, limit }: Extract<AuthQuery, { kind: 'tokens' }>,
): AuthQueryResult {
  const tokens: AuthToken[] = [];
  for (const [, { deadlineMs: _, usedBy, ...token }] of table.tokensAfter(records, after)) {
    if (user !== undefined && token.user !== user) continue;
    if (tokens.length === limit) return { kind: 'tokens', tokens, more: true };
    tokens.push(usedBy === undefined ? token : { ...token, used: true });
  }
  return { kind: 'tokens', tokens, more: false };
}

function toUser(name: string, { roles, active, password, createdWallMs }: UserRecord): AuthUser {
  return { name, roles, active, hasPassword: password !== undefined, createdWallMs };
}
