/** Maps the paths in a service's response back to those that clients use: the reverse of `strip`, `rewrite` and `urls`. */

import { fieldValue } from '../../../http/field-names.ts';
import type { Fields } from '../../../http/message.ts';
import { formatHostPort } from '../../../lib/text/format-host-port.ts';
import type {
  GatewayInstance,
  GatewayRoute,
  GatewayService,
  RouteTable,
} from '../../../routing/gateway-route.ts';
import { readTarget } from '../../../routing/request-target.ts';
import { clientPathsOf, type ServiceTarget } from '../../../routing/routes/path-rewrite.ts';
import { RequestToRoute } from '../request-to-route.ts';
import type { ProxyContext } from './proxy-context.ts';
import { hostIn } from './response-headers.ts';

/** How a request was forwarded. */
export interface ForwardedPath {
  readonly context: ProxyContext;
  readonly table: Pick<RouteTable, 'find'>;
  readonly route: GatewayRoute;
  readonly service: GatewayService;
  readonly instance: GatewayInstance;
  readonly target: ServiceTarget;
}

const LOCATION = /^((?:https?:)?\/\/([^/?#]*))?([^?#]*)(.*)$/is;
const COOKIE_PATH = /(;\s*path\s*=\s*)(\/[^;\s]*)/gi;

/** Whether a response may have anything for `withPublicPaths` to map. */
export function mayHavePaths(fields: Fields, { mapsPaths }: GatewayRoute): boolean {
  return mapsPaths === true || fieldValue(fields, 'location') !== undefined;
}

/** Returns a response's headers with the client's paths in `Location` and, if the route has `mapPaths`, in cookies. */
export function withPublicPaths(fields: Fields, forwarded: ForwardedPath): Fields {
  return fields.map((value, at) => {
    const name = at % 2 === 0 ? '' : fields[at - 1]?.toLowerCase();
    if (name === 'location')
      return forwarded.route.mapsLocation === false ? value : publicLocation(value, forwarded);
    return name === 'set-cookie' && forwarded.route.mapsPaths === true
      ? publicCookie(value, forwarded)
      : value;
  });
}

function publicLocation(location: string, forwarded: ForwardedPath): string {
  const { context, route, service, instance } = forwarded;
  const [, origin = '', host, path = '', rest = ''] = LOCATION.exec(location) ?? [];
  const withoutPort = (text: string): string =>
    text.toLowerCase().replace(/^https/i.test(origin) ? /:443$/ : /:80$/, '');
  const namesAny = (...hosts: readonly (string | undefined)[]): boolean =>
    hosts.some((each) => each !== undefined && host !== undefined && withoutPort(each) === withoutPort(host));
  const isPublicHost = namesAny(context.call.head.authority, context.clientInfo.forwardedHost);
  const address = formatHostPort(instance.address, instance.port);
  const isMapped =
    host === undefined
      ? route.mapsPaths === true && path.startsWith('/')
      : isPublicHost || namesAny(route.hostHeader ?? service.hostHeader, hostIn(instance), address);
  const mapped = isMapped ? publicPath(path || '/', forwarded) : undefined;
  if (mapped === undefined) return location;
  if (isPublicHost) {
    const isKept = mapped === (path || '/') || isForOtherRoute(`${path || '/'}${rest}`, forwarded);
    return isKept ? location : `${origin}${mapped}${rest}`;
  }
  // Clients may be unable to reach the instance. A path that starts with `//` or `/\` would name another host.
  return `${mapped.replace(/^[/\\\t]+/, '/')}${rest}`;
}

/** Whether the client reaches another route than this one or `/*` if it follows the redirect unchanged. */
function isForOtherRoute(url: string, { context, table, route }: ForwardedPath): boolean {
  if (route.mapsLocation === true) return false;
  const outerPrefix = context.clientInfo.forwardedPrefix.replace(/\/$/, '');
  const [own = ''] = (url.startsWith(`${outerPrefix}/`) ? url.slice(outerPrefix.length) : url).split('#', 1);
  const target = readTarget(own);
  if (target.kind === 'bad') return false;
  const { host, path, query, headers } = new RequestToRoute(context.call, target);
  const found = table.find({ method: 'GET', host, path, query, headers });
  return found !== undefined && found.name !== route.name && found.isCatchAll !== true;
}

function publicCookie(cookie: string, forwarded: ForwardedPath): string {
  // Browsers accept such a cookie only with the path `/`.
  if (/^__Host-/i.test(cookie)) return cookie;
  return cookie.replaceAll(COOKIE_PATH, (_, attribute: string, path: string) => {
    const mapped = publicPath(path, forwarded) ?? path;
    // A cookie for `/docs/` would not be sent to `/docs`, which is the service's `/` too.
    const trimmed = path === '/' ? mapped.replace(/(?<=.)\/$/, '') : mapped;
    // A captured segment comes from the client, and must not add attributes.
    return `${attribute}${trimmed.replaceAll(';', '%3B')}`;
  });
}

/** Returns the client's path for a path of the service; undefined if it is neither below the base path nor public. */
function publicPath(path: string, { context, route, instance, target }: ForwardedPath): string | undefined {
  const inner = `${instance.basePath ?? ''}${target.inner}`;
  const outerPrefix = context.clientInfo.forwardedPrefix.replace(/\/$/, '');
  const isInner = isBelow(path, inner);
  // If a path is below both a public prefix and the service's, the longer one decides.
  const isPublic = (prefix: string): boolean =>
    prefix !== '' && isBelow(path, prefix) && (!isInner || prefix.length >= inner.length);
  if (isPublic(`${outerPrefix}${target.outer}`) || isPublic(target.outer)) return path;
  if (!isInner) return undefined;
  const below = path.slice(inner.length);
  const isPrefixReplaced = route.rewrites === undefined || target.outer !== '' || target.inner !== '';
  const outer = isPrefixReplaced ? `${target.outer}${below}` : (clientPathsOf(route, below).at(-1) ?? below);
  // Return an unchanged path without the outer prefix: mapping it is left to the proxy in front of the gateway.
  return outer === path ? path : `${outerPrefix}${outer}` || '/';
}

function isBelow(path: string, prefix: string): boolean {
  return path === prefix || path.startsWith(`${prefix}/`);
}
