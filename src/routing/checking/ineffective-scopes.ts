/** Finds policies whose `scopes` seem to restrict other callers, although only an issuer's tokens have scopes. */

import type { SettingsIssue } from '../../lib/config/settings-error.ts';
import { hasIssuer } from '../auth-methods.ts';
import type { GatewaySettings, PolicySettings } from '../gateway-settings.ts';
import { mergePolicies } from '../routes/compile-route.ts';
import { listOf } from '../units.ts';

/** Policies that a route combines, and that have `scopes` beside `session`, or without an issuer. */
export interface IneffectiveScopes {
  /** Position of the first route that uses them. */
  readonly position: number;
  readonly policies: readonly string[];
  /** Whom a gateway admits: all sessions for lack of `roles`, or no caller for lack of an issuer. */
  readonly admits: 'all' | 'none';
}

/** Returns each such combination of policies once. With an issuer, `roles` decides, even as an empty list. */
export function findIneffectiveScopes(settings: GatewaySettings): readonly IneffectiveScopes[] {
  const found = new Map<string, IneffectiveScopes>();
  for (const [position, route] of (settings.routes ?? []).entries()) {
    const admits = admittedCallers(mergePolicies(route, settings));
    const policies = listOf(route.use);
    if (admits !== undefined) found.getOrInsert(JSON.stringify(policies), { position, policies, admits });
  }
  return [...found.values()];
}

function admittedCallers({
  auth,
  roles,
  scopes = [],
}: PolicySettings): IneffectiveScopes['admits'] | undefined {
  const methods = listOf(auth);
  if (scopes.length === 0) return undefined;
  if (!hasIssuer(methods)) return 'none';
  return methods.includes('session') && roles === undefined ? 'all' : undefined;
}

const DETAILS: Readonly<Record<IneffectiveScopes['admits'], string>> = {
  all: 'sessions have no `scopes`, so anyone who registers in the shop would pass; add `roles`, or `roles: []` if sessions need none',
  none: '`scopes` needs an issuer in `auth`, because sessions, API keys and certificates have none; require `roles` instead',
};

/** @param settings - without other errors */
export function ineffectiveScopeErrors(settings: GatewaySettings): readonly SettingsIssue[] {
  return findIneffectiveScopes(settings).map(({ position, policies, admits }) => ({
    path: policies.length === 1 ? ['policies', ...policies, 'scopes'] : ['routes', position, 'use'],
    detail: DETAILS[admits],
  }));
}
