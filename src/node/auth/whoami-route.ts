import type { IncomingMessage } from 'node:http';
import type { Permission } from '../../core/machine/framework/requests.ts';
import { getUser, permissionsWithRoles, readAuth } from '../../core/machine/store/auth/auth-records.ts';
import { AUTH } from '../../core/machine/store/auth/auth-requests.ts';
import { ANONYMOUS, type AuthMode } from '../../core/machine/store/auth/auth-types.ts';
import type { RecordTree } from '../../core/records/record-tree.ts';
import { LOGIN_TOKEN } from '../../lib/passwords/login-claims.ts';
import { type HttpRoute, refusal } from '../http/http.ts';
import { refusalBy, type AuthenticationResult } from './authenticator.ts';

export interface WhoamiSource {
  readonly clusterId: string;
  readonly records: () => RecordTree | undefined;
  /** Authenticates the sender of a request. */
  readonly admit: (request: IncomingMessage) => AuthenticationResult | Promise<AuthenticationResult>;
}

/** Response to `GET /whoami`. */
export interface Whoami {
  /** Name of the user, or `anonymous`. */
  readonly user: string;
  /** The kind of credentials that authenticated the request. */
  readonly by: 'login' | 'token' | 'certificate' | 'nothing';
  readonly roles: readonly string[];
  /** Those of the roles, and of the roles that they include. */
  readonly permissions: readonly Permission[];
  /** Whether RBAC is enforced. */
  readonly mode: AuthMode;
  readonly clusterId: string;
}

/** Creates the route `GET /whoami`, which returns the caller's identity as the cluster sees it. */
export function whoamiRoute({ clusterId, records, admit }: WhoamiSource): HttpRoute {
  return {
    path: '/whoami',
    methods: ['GET', 'HEAD'],
    access: { kind: 'public', reason: 'it authenticates its caller, and describes no other user' },
    handle: async (request) => {
      const authentication = await admit(request);
      const space = records()?.space(AUTH);
      if ('refusal' in authentication) {
        const { status, code, message } = refusalBy(authentication);
        return refusal(status, code, message);
      }
      if (space === undefined) return refusal(503, 'NO_LEADER', 'this node is starting: try another one');
      const { user } = authentication.principal;
      const { mode } = readAuth(space);
      const roles = getUser(space, user)?.roles ?? [];
      const permissions = permissionsWithRoles(space, user, roles);
      const body: Whoami = { user, by: meansOf(request, user), roles, permissions, mode, clusterId };
      return { status: 200, body };
    },
  };
}

/** Returns the kind of credentials that authenticated a request. A token takes precedence over a certificate. */
function meansOf({ headers: { authorization } }: IncomingMessage, user: string): Whoami['by'] {
  if (authorization !== undefined) return authorization.includes(` ${LOGIN_TOKEN}`) ? 'login' : 'token';
  return user === ANONYMOUS ? 'nothing' : 'certificate';
}
