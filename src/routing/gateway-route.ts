/** Compiled routes as the gateway uses them: defaults applied, policies merged, durations and sizes as numbers. */

import type { BalancingLimits } from '../http/balancing/balancing-limits.ts';
import type { Instance } from '../http/balancing/instance.ts';
import type { PolicyName } from '../http/balancing/policy.ts';
import type { AddressList } from './filters/address-list.ts';
import type { AddressRules } from './filters/address-rules.ts';
import type {
  AcmeSettings,
  CertificateSettings,
  ConsumerSettings,
  GatewaySettings,
  IssuerSettings,
  ServiceProtocol,
  ServiceTlsSettings,
} from './gateway-settings.ts';

export interface GatewayRoute {
  /** Name in logs and metrics, unique among the routes. */
  readonly name: string;
  /** Target services and their weights. Empty for a redirect. */
  readonly targets: readonly RouteTarget[];
  readonly redirect?: string;
  /** Status of the redirect: 307 by default. */
  readonly redirectStatus?: number;
  /** Whether a redirect preserves the query string: true by default. */
  readonly keepsQuery?: boolean;
  /** Path prefix that is stripped before forwarding, such as `/orders`; empty if none. */
  readonly strip: string;
  /** Path rewriting rules, of which the first match applies. Absent if there are none. */
  readonly rewrites?: readonly RewriteRule[];
  /** `Host` header of forwarded requests, which overrides the service's choice. */
  readonly hostHeader?: string;
  /** Whether a `Location` without a host, and the paths of cookies, are mapped to the client's paths. */
  readonly mapsPaths?: boolean;
  /** See `RouteSettings.mapLocation`. */
  readonly mapsLocation?: boolean;
  /** Whether the route's path is `/*`. */
  readonly isCatchAll?: boolean;
  /** Number of leading segments of a path that decide whether a request is admitted: 0 by default. */
  readonly authorizedSegments?: number;
  /** Whether the route's path contains a `~`. */
  readonly hasTilde?: boolean;
  readonly allowsEncodedSlashes: boolean;
  /** Whether consecutive slashes are forwarded unchanged. Otherwise they are merged. */
  readonly keepsSlashes?: boolean;
  readonly timeoutMs: number;
  /** Timeout in ms of gRPC calls. Absent if the configuration sets an explicit timeout, which also applies to gRPC. */
  readonly grpcTimeoutMs?: number;
  readonly bodyBytesMax: number;
  readonly guards: RouteGuards;
  /** Query parameters and cookies that may carry the token instead of a header. They are removed before forwarding. */
  readonly tokenLocations?: readonly TokenLocation[];
  readonly api?: ApiVersion;
  /** The route's filters. Absent if there are none, so that its requests skip all filter checks. */
  readonly filters?: RouteFilters;
}

/** A path rewriting rule. Its patterns are percent-encoded like normalized paths. */
export interface RewriteRule {
  readonly from: string;
  readonly to: string;
  /** Query parameters to add, without the question mark; empty if none. */
  readonly query: string;
}

/** How a route asks an authentication service. */
export interface ForwardAuthRules {
  readonly service: string;
  readonly path: string;
  /** Canonical names of the headers that the service sets; see `isListed`. */
  readonly headers: readonly string[];
  readonly timeoutMs: number;
}

/** Rules that reject or modify requests and responses. */
export interface RouteFilters {
  readonly addresses?: AddressRules;
  readonly forwardAuth?: ForwardAuthRules;
  readonly requestHeaders?: HeaderRules;
  readonly responseHeaders?: HeaderRules;
  /** Whether responses are compressed. */
  readonly compresses?: boolean;
  /** Services that receive mirrored requests, each with its share. */
  readonly mirrors?: readonly RouteTarget[];
  /** Maximum size in bytes of a body that is mirrored. */
  readonly mirrorBytesMax?: number;
  readonly errorPages?: ErrorPages;
  /** Whether the error pages also replace the service's error responses. */
  readonly replacesErrors?: boolean;
  readonly isInMaintenance?: boolean;
}

/** Rules that modify headers. */
export interface HeaderRules {
  /** Names of headers to remove, in lower case and with dashes; see `isListed`. */
  readonly dropped: readonly string[];
  /** Headers to add, as alternating names and values. Each character is one byte. */
  readonly added: readonly string[];
  /** Set if a value has variables, which `expandRules` replaces for each request. */
  readonly hasVariables?: true;
}

/** HTML error pages by status, such as `404`, or `5xx` for all server errors. */
export type ErrorPages = Readonly<Record<string, string>>;

export interface RouteTarget {
  readonly service: string;
  readonly share: number;
}

/** A query parameter or cookie that holds a token. */
export interface TokenLocation {
  readonly kind: 'query' | 'cookie';
  readonly name: string;
}

export interface ApiVersion {
  readonly name: string;
  readonly version?: string;
  /** Deprecation time, in wall-clock ms since 1970. */
  readonly deprecatedMs?: number;
  readonly sunsetMs?: number;
}

/** Authentication, authorization and rate limiting rules of a route. */
export interface RouteGuards {
  /** Accepted authentication methods. Empty if the route is public. */
  readonly auth: readonly string[];
  readonly roles: readonly string[];
  readonly scopes: readonly string[];
  readonly limits: readonly RateLimit[];
  /** Origins allowed by CORS. */
  readonly origins: readonly string[];
}

export interface RateLimit {
  readonly requests: number;
  readonly periodMs: number;
  /**
   * Scope of the limit: per user, API key or address. If absent, all callers share one limit across all gateways,
   * which protects the service.
   */
  readonly per?: 'user' | 'key' | 'address';
}

/** An upstream service as the gateway calls it. */
export interface GatewayService {
  readonly name: string;
  /** Whether only instances of Kvorum's own shop count, because no configuration names this service. */
  readonly isShopOnly?: boolean;
  /** Static addresses. Empty for a service that is discovered in the registry. */
  readonly urls: readonly string[];
  readonly balance: PolicyName;
  readonly sticky: 'no' | 'yes' | 'strict';
  readonly timeoutMs?: number;
  /** Limits of pending requests and of streams that differ from the defaults. */
  readonly limits?: Partial<BalancingLimits>;
  readonly health?: string;
  /** Protocol of the instances. If absent, each instance declares its own in the registry. */
  readonly protocol?: ServiceProtocol;
  readonly tls?: ServiceTlsSettings;
  /** Whether the `Host` header names the instance's address instead of the host that the client requested. */
  readonly hasOwnHost?: boolean;
  /** A fixed `Host` header. */
  readonly hostHeader?: string;
  /** Canonical names of the headers that carry a verified identity to this service. No route takes them from clients. */
  readonly authHeaders?: readonly string[];
  /** Header rules for all routes to the service. */
  readonly requestHeaders?: HeaderRules;
  readonly responseHeaders?: HeaderRules;
}

/** The parts of a request that routes match on. */
export interface RoutedRequest {
  readonly method: string;
  /** Host in lower case, without the port. */
  readonly host: string;
  /** Normalized path: dot segments are resolved, and unreserved characters are unescaped. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  /** Called with each header whose value affects the choice of route. */
  noteChoice?(header: string): void;
}

/** HTTPS configuration of the gateway. */
export interface HttpsRules {
  /** Certificate files on the gateway's host. */
  readonly certificates: readonly CertificateSettings[];
  readonly clientCa?: string;
  readonly acme?: AcmeSettings;
  /** Whether plain HTTP requests are redirected to HTTPS, if there is a certificate. */
  readonly redirects: boolean;
  /** `Strict-Transport-Security` header of HTTPS responses. */
  readonly hsts?: string;
}

/** All routes of one configuration revision. A request keeps using the table with which it started. */
export interface RouteTable {
  /** Revision of the configuration in the store, or 0 for a configuration file. */
  readonly revision: number;
  /** Finds the most specific matching route; undefined if none matches. */
  find(request: RoutedRequest): GatewayRoute | undefined;
  /**
   * Finds a route with other access rules that the service of `route` may take the request's path for, such as
   * `/admin/*` for `/ADMIN;x/users`. Absent if all routes of each service have the same rules.
   */
  readonly findBypassed?: (route: GatewayRoute, request: RoutedRequest) => GatewayRoute | undefined;
  readonly routes: readonly GatewayRoute[];
  /** The configuration that the table was compiled from. */
  readonly settings: GatewaySettings;
  /** Routes that differ from another route only in API version, so that the `api-version` header selects between them. */
  readonly versioned: ReadonlySet<GatewayRoute>;
  serviceOf(name: string): GatewayService;
  readonly trustedProxies: readonly string[];
  /** Load balancers that send a PROXY protocol header. Absent if there are none. */
  readonly proxyProtocol?: AddressList;
  /** Error pages for requests that match no route, or a route without its own pages. */
  readonly errorPages?: ErrorPages;
  /**
   * Maximum number of concurrent transfers (uploads and downloads) per client address that are waiting for a slow client.
   */
  readonly transfersMax?: number;
  /** HTTPS rules; absent if the configuration has none. */
  readonly https?: HttpsRules;
  /** Token issuers by name, as configured. `consumers` holds the applications with API keys. */
  readonly issuers?: Readonly<Record<string, IssuerSettings>>;
  readonly consumers?: Readonly<Record<string, ConsumerSettings>>;
}

/** An instance from the registry, or a static address. */
export interface GatewayInstance extends Instance {
  /** Whether the instance uses TLS. */
  readonly isSecure?: boolean;
  /** Host of a static address, with its port unless that is the default. */
  readonly host?: string;
  /** Path of a static address, without a trailing slash. It precedes the path of each request. */
  readonly basePath?: string;
}
