/** Finds unguarded routes that take requests from a guarded route to the same service. */

import type { SettingsIssue } from '../../lib/config/settings-error.ts';
import type { GatewayRoute } from '../gateway-route.ts';
import type { GatewaySettings } from '../gateway-settings.ts';
import { accessRulesOf } from '../routes/bypass-check.ts';
import { mergePolicies } from '../routes/compile-route.ts';
import { allRoutes, compileSettings } from '../routes/compile-settings.ts';
import type { IndexedRoute } from '../routes/path-tree.ts';
import { routeMatch } from '../routes/route-match.ts';
import { listOf } from '../units.ts';
import { sharedRequests } from './shared-requests.ts';

interface PositionedRoute extends IndexedRoute {
  readonly position: number;
  /** The services that get its requests, or copies of them. */
  readonly services: readonly string[];
  /** Whether its policy says `auth: none`. */
  readonly isDeclaredPublic: boolean;
}

/**
 * Returns an error for each route that hides a guard, unless its path is more specific or it says `auth: none`.
 * The routing table decides who gets a request, so a third route that guards those requests counts.
 *
 * @param settings - without other errors
 */
export function lostGuardErrors(settings: GatewaySettings): readonly SettingsIssue[] {
  const table = compileSettings(settings, { revision: 0 });
  const routes = positionedRoutes(settings, table.routes);
  const unguarded = routes.filter((each) => !isGuarded(each) && !each.isDeclaredPublic);
  const unguardedByPath = Map.groupBy(unguarded, ({ match }) => match.path + (match.isPrefix ? '/*' : ''));
  const issues = new Map<number, SettingsIssue>();
  for (const guarded of routes.filter(isGuarded))
    for (const open of coveringPaths(guarded).flatMap((path) => unguardedByPath.get(path) ?? [])) {
      const service = open.services.find((each) => guarded.services.includes(each));
      if (service === undefined || issues.has(open.position)) continue;
      if (!sharedRequests(guarded, open).some((request) => table.find(request) === open.route)) continue;
      issues.set(open.position, {
        path: ['routes', open.position],
        detail: `takes requests from the guarded route \`${guarded.route.name}\`, and sends them to \`${service}\` unguarded; guard it too, or use a policy with \`auth: none\``,
      });
    }
  return [...issues].toSorted(([one], [other]) => one - other).map(([, issue]) => issue);
}

function positionedRoutes(
  settings: GatewaySettings,
  compiled: readonly GatewayRoute[],
): readonly PositionedRoute[] {
  return allRoutes(settings).flatMap((written, position) => {
    const route = compiled[position];
    if (route === undefined) return [];
    return {
      route,
      position,
      match: routeMatch(written),
      services: [...route.targets, ...(route.filters?.mirrors ?? [])].map(({ service }) => service),
      isDeclaredPublic: listOf(mergePolicies(written, settings).auth).includes('none'),
    };
  });
}

function isGuarded({ route }: IndexedRoute): boolean {
  return accessRulesOf(route) !== '';
}

/** Returns the patterns that match all paths of a route. Any other pattern is more specific, or shares no path with it. */
function coveringPaths({ match: { path, isPrefix } }: IndexedRoute): readonly string[] {
  const segments = path.split('/');
  const prefixes = segments.map((_, at) => `${segments.slice(0, at + 1).join('/')}/*`);
  return isPrefix ? prefixes : [path, ...prefixes];
}
