/** Finds policies whose `scopes` seem to restrict sessions. Only an issuer's tokens have scopes. */

import type { SettingsIssue } from '../../../../lib/config/settings-error.ts';
import { hasIssuer } from '../../auth-methods.ts';
import type { GatewaySettings, PolicySettings } from '../../gateway-settings.ts';
import { mergePolicies } from '../../routes/compile-route.ts';
import { listOf } from '../../units.ts';

/** Policies that a route combines, and that have `scopes` beside `session`. */
export interface SessionScopes {
  /** Position of the first route that uses them. */
  readonly position: number;
  readonly policies: readonly string[];
  /** Which sessions a gateway admits: all for lack of `roles`, or none for lack of an issuer. */
  readonly admits: 'all' | 'none';
}

/** Returns each such combination of policies once. With an issuer, `roles` decides, even as an empty list. */
export function findSessionScopes(settings: GatewaySettings): readonly SessionScopes[] {
  const found = new Map<string, SessionScopes>();
  for (const [position, route] of (settings.routes ?? []).entries()) {
    const admits = admittedSessions(mergePolicies(route, settings));
    const policies = listOf(route.use);
    if (admits !== undefined) found.getOrInsert(JSON.stringify(policies), { position, policies, admits });
  }
  return [...found.values()];
}

function admittedSessions({ auth, roles, scopes = [] }: PolicySettings): SessionScopes['admits'] | undefined {
  const methods = listOf(auth);
  if (scopes.length === 0 || !methods.includes('session')) return undefined;
  if (!hasIssuer(methods)) return 'none';
  return roles === undefined ? 'all' : undefined;
}

const DETAILS: Readonly<Record<SessionScopes['admits'], string>> = {
  all: 'sessions have no `scopes`, so anyone who registers in the shop would pass; add `roles`, or `roles: []` if sessions need none',
  none: '`scopes` needs an issuer in `auth`, because sessions have none; require `roles` instead',
};

/** @param settings - without other errors */
export function sessionScopeErrors(settings: GatewaySettings): readonly SettingsIssue[] {
  return findSessionScopes(settings).map(({ position, policies, admits }) => ({
    path: policies.length === 1 ? ['policies', ...policies, 'scopes'] : ['routes', position, 'use'],
    detail: DETAILS[admits],
  }));
}
