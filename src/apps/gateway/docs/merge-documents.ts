import { isRecord } from '../../../lib/base/is-object.ts';
import type { GatewayRoute, RouteTable } from '../../../routing/gateway-route.ts';
import { clientPathsOf } from '../../../routing/routes/path-rewrite.ts';
import { VERSION_HEADER } from '../../../routing/routes/path-tree.ts';
import { GATEWAY_NAME } from '../../../service/gateway-name.ts';
import { listOf, type Part, partOf } from '../../shared/openapi-parts.ts';
import type { ApiInfo, OpenApi } from '../../shared/openapi.ts';
import { isPastSunset } from '../guards/api-lifecycle.ts';
import { Components } from './components.ts';
import type { ServiceDocument } from './service-documents.ts';

const METHODS = ['get', 'put', 'post', 'delete', 'options', 'head', 'patch', 'trace'];

type Operations = Map<string, Map<string, object>>;

const DOCUMENT: Part = {
  components: {
    securitySchemes: {
      token: { type: 'http', scheme: 'bearer' },
      key: { type: 'apiKey', in: 'header', name: 'x-api-key' },
    },
  },
};

/**
 * Merges the services' OpenAPI documents into one. It contains the paths reachable through the gateway, as callers see them.
 *
 * @param infoOf - builds the info section from the services that have at least one path
 * @param host - host name under which the reader reaches the gateway
 */
export function mergeDocuments(
  infoOf: (described: ReadonlySet<string>) => ApiInfo,
  documents: readonly ServiceDocument[],
  table: RouteTable,
  host: string,
): OpenApi {
  const components = new Components();
  const paths: Operations = new Map();
  const described = new Set<string>();
  const services = documents.map((each) => ({
    ...each,
    operations: operationsOf(each.document),
    routes: table.routes.filter((route) => leadsTo(route, each.service)),
  }));
  // A path can have only one description. Prefer the one for callers without a version header.
  for (const version of [undefined, ...new Set(table.routes.flatMap(({ api }) => api?.version ?? []))])
    for (const { service, document, operations, routes } of services) {
      const own = new Set(routes.filter(({ api }) => version === undefined || api?.version === version));
      // Keep one route for each distinct path mapping, since thousands of routes may share a mapping.
      const ways = [...new Map(Array.from(own, (each) => [each.rewrites ?? each.strip, each])).values()];
      for (const { path, method, operation } of operations)
        for (const outside of new Set(ways.flatMap((each) => clientPathsOf(each, path)))) {
          const route = findRoute(table, { method: method.toUpperCase(), host, path: outside }, version);
          if (route === undefined || !own.has(route) || !clientPathsOf(route, path).includes(outside))
            continue;
          if (route.api !== undefined && isPastSunset(route.api)) continue;
          const known = paths.get(outside) ?? new Map<string, object>();
          // If several services share a route, keep the first description, since their responses should be alike.
          if (known.has(method)) {
            described.add(service);
            continue;
          }
          const versioned = version === undefined ? operation : withVersion(operation, version);
          const description = unlessTooDeep(() => copyOf(versioned, route, service, document, components));
          if (description === undefined) continue;
          known.set(method, description);
          paths.set(outside, known);
          described.add(service);
        }
    }
  return {
    openapi: '3.1.0',
    info: infoOf(described),
    paths: Object.fromEntries(Array.from(paths, ([path, methods]) => [path, Object.fromEntries(methods)])),
    components: components.all,
  };
}

function leadsTo({ targets }: GatewayRoute, service: string): boolean {
  return targets.some((target) => target.service === service);
}

/** Finds the route of an operation, for callers that select a version by header or send none. */
function findRoute(
  table: RouteTable,
  request: { readonly method: string; readonly host: string; readonly path: string },
  version: string | undefined,
): GatewayRoute | undefined {
  const headers = version === undefined ? {} : { [VERSION_HEADER]: version };
  return table.find({ ...request, query: new URLSearchParams(), headers });
}

/** Adds the `api-version` header to an operation's required parameters, because callers need it to reach the operation. */
function withVersion(operation: Part, version: string): Part {
  const header = {
    name: VERSION_HEADER,
    in: 'header',
    required: true,
    description: version,
    schema: { const: version },
  };
  return { ...operation, parameters: [...listOf(operation['parameters']), header] };
}

interface Operation {
  /** Path as the service sees it. */
  readonly path: string;
  readonly method: string;
  readonly operation: Part;
}

/** Lists the operations of a document, each including the parameters shared by its path. */
function operationsOf(document: Part): readonly Operation[] {
  if (!String(document['openapi']).startsWith('3.')) return [];
  const base = basePath(document['servers']);
  return Object.entries(partOf(document['paths'])).flatMap(([path, item]) => {
    const shared = listOf(partOf(item)['parameters']);
    return METHODS.flatMap((method) => {
      const operation = partOf(item)[method];
      if (!isRecord(operation)) return [];
      const parameters = [...shared, ...listOf(operation['parameters'])];
      return [{ path: `${base}${path}`, method, operation: { ...operation, parameters } }];
    });
  });
}

/** Returns the base path of a document's first server. */
function basePath(servers: unknown): string {
  const { url } = partOf(listOf(servers)[0]);
  if (typeof url !== 'string' || !URL.canParse(url, 'http://service')) return '';
  return new URL(url, 'http://service').pathname.replace(/\/$/, '');
}

/** Returns the copy, or undefined if its nesting is so deep that copying overflows the stack. */
function unlessTooDeep(copy: () => object): object | undefined {
  try {
    return copy();
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

/** Copies an operation into the merged document. */
function copyOf(
  operation: Part,
  route: GatewayRoute,
  service: string,
  document: Part,
  components: Components,
): object {
  const { operationId, tags = [service], security = document['security'], servers: _, ...rest } = operation;
  const isDeprecated = (route.api?.deprecatedMs ?? Infinity) <= Date.now();
  const rename = (scheme: string): string => components.name('securitySchemes', scheme, service, document);
  const own = listOf(security).map((schemes) =>
    Object.fromEntries(Object.entries(partOf(schemes)).map(([name, scopes]) => [rename(name), scopes])),
  );
  // Fall back to the route's authentication, because a service behind a gateway often declares none of its own.
  const schemes = own.some((each) => Object.keys(each).length > 0) ? own : routeSecurity(route, components);
  return {
    ...partOf(components.take(rest, service, document)),
    tags,
    ...(typeof operationId === 'string' && { operationId: `${service}.${operationId}` }),
    ...(isDeprecated && { deprecated: true }),
    ...(schemes.length > 0 && { security: schemes }),
  };
}

/** Returns the OpenAPI security requirements of a route. Empty if the route is public. */
function routeSecurity(
  { guards, tokenLocations = [] }: GatewayRoute,
  components: Components,
): readonly Part[] {
  const { auth, scopes } = guards;
  if (auth.length === 0) return [];
  const nameOf = (scheme: string, document = DOCUMENT): string =>
    components.name('securitySchemes', scheme, GATEWAY_NAME, document);
  // An API key may also be sent as a bearer token.
  return [
    { [nameOf('token')]: scopes },
    ...(auth.includes('key') ? [{ [nameOf('key')]: [] }] : []),
    ...tokenLocations.map(({ kind, name }) => {
      const scheme = `${kind}.${name}`;
      const securitySchemes = { [scheme]: { type: 'apiKey', in: kind, name } };
      return { [nameOf(scheme, { components: { securitySchemes } })]: [] };
    }),
  ];
}
