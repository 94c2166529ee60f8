import { nearestWord } from '../../lib/base/nearest-word.ts';
import type { FieldPath, SettingsIssue } from '../../lib/config/settings-error.ts';
import { BUILT_IN_AUTH_METHODS } from '../auth-methods.ts';
import type { GatewaySettings, RouteSettings } from '../gateway-settings.ts';
import { SHOP_ROUTES } from '../routes/shop-route-settings.ts';
import { listOf } from '../units.ts';
import type { Ambiguities, NamingGroup } from './ambiguities.ts';
import { isAddress } from './string-formats.ts';

/** The `policies`, `issuers` and `services` as written. A name counts as defined even if its entry is invalid. */
export type Definitions = Partial<Record<NamingGroup, object>>;

export interface KnownNames {
  /** Registered services; undefined if the registry is not known. */
  readonly registered: readonly string[] | undefined;
  readonly ambiguities: Ambiguities;
}

/** Returns errors for undefined names: policies, issuers and, if the registry is known, services. */
export function nameErrors(
  settings: GatewaySettings,
  definitions: Definitions,
  { registered, ambiguities }: KnownNames,
): readonly SettingsIssue[] {
  const { routes = [], policies = {} } = settings;
  const policyNames = Object.keys(definitions.policies ?? {});
  const authMethods = [...BUILT_IN_AUTH_METHODS, ...Object.keys(definitions.issuers ?? {})];
  const isClear = {
    policy: !ambiguities.affectsNames('policies'),
    issuer: !ambiguities.affectsNames('issuers'),
  };
  return [
    ...routes.flatMap((route, position) =>
      isClear.policy ? unknownNames(['routes', position, 'use'], route.use, policyNames, 'policy') : [],
    ),
    ...Object.entries(policies).flatMap(([name, { auth }]) => [
      ...(isClear.issuer ? unknownNames(['policies', name, 'auth'], auth, authMethods, 'issuer') : []),
      ...(listOf(auth).length > 1 && listOf(auth).includes('none')
        ? [
            {
              path: ['policies', name, 'auth'],
              detail: '`none` cannot be combined with others: it admits every caller',
            },
          ]
        : []),
      ...(listOf(auth).includes('certificate') && settings.https?.clientCa === undefined
        ? [{ path: ['policies', name, 'auth'], detail: '`certificate` needs the file `clientCa` in `https`' }]
        : []),
    ]),
    ...issuerErrors(settings),
    ...(registered === undefined || ambiguities.affectsNames('services')
      ? []
      : mistypedServices(settings, [
          ...registered,
          ...Object.keys(definitions.services ?? {}),
          ...SHOP_ROUTES.flatMap(servicesOf),
        ])),
  ];
}

function issuerErrors({ issuers = {} }: GatewaySettings): readonly SettingsIssue[] {
  return Object.entries(issuers).flatMap(([name, { issuer, jwks }]) => {
    const path = ['issuers', name];
    const issues: SettingsIssue[] = [];
    if (BUILT_IN_AUTH_METHODS.includes(name))
      issues.push({ path, detail: `needs another name: \`auth: ${name}\` is reserved` });
    if (jwks === undefined && !isAddress(issuer)) {
      const detail = 'must be a URL, unless `jwks` gives the URL of the keys';
      issues.push({ path: [...path, 'issuer'], detail });
    }
    return issues;
  });
}

/** Returns the services to which a route sends or mirrors requests. */
export function servicesOf({ to, mirror }: RouteSettings): readonly string[] {
  return [...namesIn(to), ...namesIn(mirror)];
}

function namesIn(field: RouteSettings['to'] = {}): readonly string[] {
  return typeof field === 'string' ? [field] : Object.keys(field);
}

/**
 * Returns errors for probable typos: unknown service names that resemble a known one. Other unknown names are
 * accepted, because those services may start later. Names listed under `services` count as known.
 */
function mistypedServices(
  { routes = [], policies = {} }: GatewaySettings,
  knownNames: readonly string[],
): readonly SettingsIssue[] {
  const names = new Set(knownNames);
  const inAuth = [
    ...routes.map((route, position) => [['routes', position], route] as const),
    ...Object.entries(policies).map(([name, policy]) => [['policies', name], policy] as const),
  ].flatMap(([path, { forwardAuth }]) => {
    const detail =
      forwardAuth === undefined || names.has(forwardAuth.to) ? undefined : mistyped(forwardAuth.to, names);
    return detail === undefined ? [] : [{ path: [...path, 'forwardAuth', 'to'], detail }];
  });
  // Cached, because thousands of routes may target the same new service.
  const details = new Map<string, string | undefined>();
  const inRoutes = routes.flatMap((route, position) =>
    (['to', 'mirror'] as const).flatMap((field) =>
      namesIn(route[field]).flatMap((name) => {
        if (!details.has(name)) details.set(name, names.has(name) ? undefined : mistyped(name, names));
        const detail = details.get(name);
        if (detail === undefined) return [];
        return {
          path: ['routes', position, field, ...(typeof route[field] === 'string' ? [] : [name])],
          detail,
        };
      }),
    ),
  );
  return [...inRoutes, ...inAuth];
}

/** Returns the error text if a known service has a similar name. */
function mistyped(name: string, knownNames: ReadonlySet<string>): string | undefined {
  const alike = [...knownNames].filter((each) => !isNumberedLike(name, each));
  if (name.length < SHORT_NAME || nearestWord(name, alike) === undefined) return undefined;
  return `${missing('service', name, alike)} If it starts later, add it to \`services\``;
}

const NAMES_MAX = 10;

/** Minimum length of a service name that is checked for typos. Shorter names are often similar by chance. */
const SHORT_NAME = 4;

/** Whether two names differ only in their digits, like `orders-v1` and `orders-v2`. */
function isNumberedLike(one: string, other: string): boolean {
  return one.replaceAll(/\d/g, '') === other.replaceAll(/\d/g, '');
}

function unknownNames(
  path: FieldPath,
  field: string | readonly string[] | undefined,
  knownNames: readonly string[],
  kind: string,
): readonly SettingsIssue[] {
  return listOf(field).flatMap((name, position) =>
    knownNames.includes(name)
      ? []
      : [
          {
            path: typeof field === 'string' ? path : [...path, position],
            detail: missing(kind, name, knownNames),
          },
        ],
  );
}

function missing(kind: string, name: string, knownNames: Iterable<string>): string {
  const nearest = nearestWord(name, knownNames);
  const names = [...knownNames];
  const others =
    names.length === 0 ? 'define it first' : `known names are ${names.slice(0, NAMES_MAX).join(', ')}`;
  const help = nearest === undefined ? others : `did you mean \`${nearest}\`?`;
  return `there is no ${kind} \`${name}\`; ${help}`;
}
