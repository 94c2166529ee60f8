/**
 * The gateway configuration as its author writes it: one document, which is applied atomically or rejected. Durations
 * are strings such as `500ms` or `15s`, and sizes such as `1MiB`.
 */

import type { PolicyName } from '../http/balancing/policy.ts';

export interface GatewaySettings {
  /** Routes: only the shop's by default. The most specific match wins, regardless of its position in the list. */
  readonly routes?: readonly RouteSettings[];
  /** Named sets of rules that routes can use. */
  readonly policies?: Readonly<Record<string, PolicySettings>>;
  /** Services that need non-default options, or that are not in the registry. */
  readonly services?: Readonly<Record<string, ServiceSettings>>;
  /** Token issuers, by name. */
  readonly issuers?: Readonly<Record<string, IssuerSettings>>;
  /** Applications that authenticate with an API key, by name. */
  readonly consumers?: Readonly<Record<string, ConsumerSettings>>;
  /** Addresses or networks, such as `10.0.0.0/8`, whose `X-Forwarded-*` headers are trusted. None by default. */
  readonly trustedProxies?: readonly string[];
  /**
   * Addresses or networks of load balancers whose connections must start with a PROXY protocol header, version 1 or 2.
   * None by default.
   */
  readonly proxyProtocol?: readonly string[];
  /** Maximum number of concurrent uploads and downloads per client address that wait for a slow client: 5,000 by default. */
  readonly maxTransfers?: number;
  /** Certificates, and rules for plain HTTP requests. */
  readonly https?: HttpsSettings;
  /** Error pages for routes without their own, and for requests that match no route. */
  readonly errorPages?: Readonly<Record<string, string>>;
  /** Maintenance mode: whether all routes respond with 503, unless a route overrides it: false by default. */
  readonly maintenance?: boolean;
  /** Whether the shop's public routes are added, to the services `users`, `products` and `orders`: false by default. */
  readonly shop?: boolean;
  /** Sample requests, each with the service that it must reach. `plan` and `apply` check them. */
  readonly samples?: readonly SampleSettings[];
}

/**
 * Changes to headers. `remove` is applied first, then `set` and `add`. Values can contain `{{clientAddress}}`,
 * `{{scheme}}`, `{{host}}`, `{{method}}`, `{{path}}`, `{{uri}}`, `{{requestId}}`, `{{route}}` and `{{header.NAME}}`.
 */
export interface HeaderSettings {
  /** Headers that replace those of the same name. */
  readonly set?: Readonly<Record<string, string>>;
  /** Headers that are added alongside those of the same name. */
  readonly add?: Readonly<Record<string, string>>;
  /** Names of the headers to remove. A trailing `*` is a wildcard. */
  readonly remove?: string | readonly string[];
}

/** Forward authentication: a service such as oauth2-proxy or Authelia decides about each request. */
export interface ForwardAuthSettings {
  /** Name of the authentication service. Its 2xx admits the request, and its 3xx or 4xx is sent to the client. */
  readonly to: string;
  /** Path and query that the gateway requests with GET: `/` by default. */
  readonly path?: string;
  /** Headers of a 2xx response that are added to the request, such as `Remote-User` or `Remote-*`. Clients cannot send them. */
  readonly headers?: string | readonly string[];
  /** Timeout for the whole response, at most that of the route: 5 s by default. */
  readonly timeout?: string;
}

/** A path rewriting rule. */
export interface RewriteSettings {
  /** Pattern of the whole path, such as `/users/{id}/*`. `{id}` captures text within one segment, and `/*` the rest. */
  readonly from: string;
  /** Path for the service, optionally with a query, such as `/v2/*?user={id}`. */
  readonly to: string;
}

/** Filter rules, which can be set on a route or on a policy. A route's rules take precedence over its policies' rules. */
export interface FilterSettings {
  /** Allowlist of client addresses and networks, such as `10.0.0.0/8`. By default all are allowed. */
  readonly allow?: string | readonly string[];
  /** Addresses and networks whose requests are rejected, even if `allow` includes them. */
  readonly deny?: string | readonly string[];
  /** Authentication by another service, after `auth` and `rateLimit`. */
  readonly forwardAuth?: ForwardAuthSettings;
  /** Changes to the request headers before forwarding. The service's own rules are applied first. */
  readonly requestHeaders?: HeaderSettings;
  /** Changes to the headers of the service's responses. */
  readonly responseHeaders?: HeaderSettings;
  /**
   * Whether text responses are compressed for clients that accept it: false by default. From a compressed response's
   * length, an attacker could guess a secret that appears next to the attacker's own input (BREACH).
   */
  readonly compress?: boolean;
  /**
   * Traffic mirroring: the service that gets a copy of each request, or a map from services to percentages of the requests.
   * Their responses are discarded.
   */
  readonly mirror?: string | Readonly<Record<string, number>>;
  /** Maximum size of a request body that is mirrored: 64 KiB by default. */
  readonly mirrorMaxBody?: string;
  /**
   * Custom error pages that replace the built-in ones, by status: HTML, or the name of an HTML file. `5xx` covers all
   * server errors. By default, the top-level `errorPages` apply.
   */
  readonly errorPages?: Readonly<Record<string, string>>;
  /** Whether the error pages also replace the service's error responses, for browsers: false by default. */
  readonly interceptErrors?: boolean;
  /** Maintenance mode: whether all requests get 503: by default the top-level `maintenance`, or false. */
  readonly maintenance?: boolean;
}

/** A route needs `to` or `redirect`. An omitted condition matches every request. */
export interface RouteSettings extends FilterSettings {
  /** Name in logs and metrics; by default derived from method, host and path. */
  readonly name?: string;
  /** `shop.example.com`, or `*.example.com` for all subdomains. */
  readonly host?: string | readonly string[];
  /** `/orders` for that exact path, or `/orders/*` for everything under it. */
  readonly path?: string;
  /** HTTP methods to match. `GET` also matches `HEAD`. */
  readonly method?: string | readonly string[];
  /** Headers that a request must have, with their exact values. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Cookies that a request must have, with their exact values, for example for a canary release. */
  readonly cookies?: Readonly<Record<string, string>>;
  /** Query parameters that a request must have, with their exact values. */
  readonly query?: Readonly<Record<string, string>>;
  /** Target service, or several with the share of the requests that each gets. */
  readonly to?: string | Readonly<Record<string, number>>;
  /**
   * URL or path to redirect to. A URL without a path keeps the request's path.
   * A trailing `/*` is replaced by the part of the request's path that matched the `*` in `path`.
   */
  readonly redirect?: string;
  /** Status of the redirect: 301, 302, 303, 307 or 308, and 307 by default. Browsers cache 301 and 308 permanently. */
  readonly status?: number;
  /** Names of the policies to apply. On conflict, the later policy wins. Without a policy, the route is public. */
  readonly use?: string | readonly string[];
  /** Whether the path prefix before `*` is stripped, and sent as `X-Forwarded-Prefix`: false by default. */
  readonly strip?: boolean;
  /**
   * Path for the service, such as `/v2/*`, where `*` is what the `*` in `path` matched. Of a list of rules, the first
   * match applies; without a match, the path is unchanged.
   */
  readonly rewrite?: string | readonly RewriteSettings[];
  /**
   * Whether a `Location` without a host, and the `Path` of cookies, are mapped back to the client's paths: false by
   * default, because applications that honour `X-Forwarded-Prefix` do that themselves.
   */
  readonly mapPaths?: boolean;
  /**
   * Whether a `Location` is mapped back to the client's paths. By default it is, unless it has the request's host and
   * another route than `/*` matches its path. `true` maps those too, and `false` maps none.
   */
  readonly mapLocation?: boolean;
  /** `Host` header of forwarded requests: by default, the service's `host` decides. */
  readonly hostHeader?: string;
  /** Whether `%2F`, `%5C` and `\` are allowed in the path: false by default. */
  readonly allowEncodedSlashes?: boolean;
  /** Whether `//` in a path is forwarded unchanged rather than merged to `/`: false by default. */
  readonly keepSlashes?: boolean;
  /**
   * Timeout for the response headers, across all attempts: by default that of the policy or the service, or 15 s. For
   * gRPC, the default is the caller's deadline.
   */
  readonly timeout?: string;
  /** Maximum size of a request body: unlimited by default. */
  readonly maxBody?: string;
  /** Name of the API that the route belongs to. */
  readonly api?: string;
  /** Version of the API. Callers select it by the path or by the `api-version` header. */
  readonly version?: string;
  /** Date from which responses warn callers that the route is deprecated. */
  readonly deprecated?: string;
  /** Date from which the route responds with 410. */
  readonly sunset?: string;
}

export interface PolicySettings extends FilterSettings {
  /**
   * Authentication methods, of which one must succeed: `session` for a shop login, `key` for a consumer's API key,
   * `certificate` for a client certificate from a CA in `https.clientCa`, or the name of an issuer. `none`, the
   * default, makes the route public. Stating `none` also lets the route take requests from a guarded one.
   */
  readonly auth?: string | readonly string[];
  /**
   * Where else the token may be, for `EventSource` and `WebSocket` clients, which cannot set headers: `query:NAME` or
   * `cookie:NAME`. The token is removed before forwarding.
   */
  readonly tokenIn?: string | readonly string[];
  /** Roles of which the caller needs at least one. An empty list declares that callers need none. */
  readonly roles?: readonly string[];
  /** OAuth scopes. An issuer's token must have all of them. They need an issuer in `auth`, and beside `session` also `roles`. */
  readonly scopes?: readonly string[];
  /** Rate limits such as `20/s per user`, `100/m per address`, `5000/d per key` or `300/s`. */
  readonly rateLimit?: string | readonly string[];
  /** Origins allowed by CORS, or `*`. By default, the service handles CORS. */
  readonly cors?: string | readonly string[];
  /** Timeout for the response headers, unless the route sets its own: by default that of the service. */
  readonly timeout?: string;
  /** Maximum size of a request body, unless the route sets its own: unlimited by default. */
  readonly maxBody?: string;
}

export interface ServiceSettings {
  /** Static addresses, for a service that is not in the registry. A URL's path precedes the path of each request. */
  readonly urls?: readonly string[];
  /** Load balancing policy: by default `adaptive`, which prefers fast instances without errors. */
  readonly balance?: PolicyName;
  /**
   * Sticky sessions: whether a caller keeps reaching the same instance, and the same service if a route has several:
   * false by default. With `strict`, the caller stays with its instance even while that instance drains.
   */
  readonly sticky?: boolean | 'strict';
  /** Maximum number of pending requests per gateway: 1,024 by default. */
  readonly maxRequests?: number;
  /** Maximum number of long-lived streams per gateway, such as gRPC subscriptions: 50,000 by default. */
  readonly maxStreams?: number;
  /** Timeout for the response headers, unless a route or a policy sets its own: 15 s by default. */
  readonly timeout?: string;
  /**
   * `Host` header of forwarded requests: `client`, the default, for the host that the client requested, `address`
   * for the one in `urls`, or a name such as `api.example.com`.
   */
  readonly host?: string;
  /** Protocol of the instances: by default the one that they declare in the registry, or `http1`. */
  readonly protocol?: ServiceProtocol;
  /** TLS configuration for connections to instances. */
  readonly tls?: ServiceTlsSettings;
  /** Changes to the headers of all requests to the service. */
  readonly requestHeaders?: HeaderSettings;
  /** Changes to the headers of all responses from the service. */
  readonly responseHeaders?: HeaderSettings;
  /**
   * Path for active health checks. A healthy instance responds with 2xx; redirects within the instance are followed.
   * By default, the instance's status in the registry is used.
   */
  readonly health?: string;
}

/** HTTP version that a service speaks. `grpc` is `h2` for gRPC calls. */
export type ServiceProtocol = 'http1' | 'h2' | 'grpc';

/** PEM files, which must exist on every gateway's host. They are reloaded when they change. */
export interface ServiceTlsSettings {
  /** CAs that may sign the instances' certificates: by default, those that Node trusts. */
  readonly ca?: string;
  /** Client certificate that the gateway presents to instances (mTLS). */
  readonly cert?: string;
  /** Private key of `cert`. */
  readonly key?: string;
  /** Host name that the instances' certificates must contain (SNI): by default the name in `host`, or their address. */
  readonly name?: string;
  /**
   * Whether all registered instances must use TLS: true by default. With false, each instance declares its scheme in the registry.
   */
  readonly required?: boolean;
}

export interface IssuerSettings {
  /** The `iss` of the issuer's tokens. */
  readonly issuer: string;
  /** The `aud` that a token must contain. */
  readonly audience: string;
  /** URL of the issuer's JWKS. By default it is taken from the issuer's discovery document. */
  readonly jwks?: string;
  /** Claim that holds the roles, such as `realm_access.roles`. */
  readonly rolesClaim?: string;
  /** File with the CA of the issuer's server certificate. By default, the CA must be one that Node trusts. */
  readonly ca?: string;
}

export interface ConsumerSettings {
  /** Reference to the API key, never the key itself: `env:NAME`, or its hash as `sha256:HEX`. */
  readonly key: string;
  /** Roles of the consumer, which a policy's `roles` can require. */
  readonly roles?: readonly string[];
}

export interface HttpsSettings {
  /** TLS certificates of the gateways. A client gets the one that matches the requested host name, or else the first. */
  readonly certificates?: readonly CertificateSettings[];
  /** Hosts for which the gateways obtain certificates automatically (ACME). */
  readonly acme?: AcmeSettings;
  /** File with the CAs for mTLS. With it, callers are asked for a client certificate; `auth: certificate` requires one. */
  readonly clientCa?: string;
  /** Whether plain HTTP requests are redirected to HTTPS, if there is a certificate: true by default. */
  readonly redirect?: boolean;
  /** HSTS duration, such as `180d`, for which browsers use only HTTPS after a visit over HTTPS (RFC 6797). */
  readonly hsts?: string;
}

/** A CA that issues certificates through ACME (RFC 8555), such as Let's Encrypt. Using it means agreeing to its terms. */
export interface AcmeSettings {
  /** Host names, without wildcards, that resolve to the gateways. They must be reachable on port 80 too. */
  readonly hosts: readonly string[];
  /** Contact email address for the CA. */
  readonly email?: string;
  /** URL of the CA's ACME directory: Let's Encrypt's by default. */
  readonly directory?: string;
  /** File with the CA of the directory's server certificate. By default, the CA must be one that Node trusts. */
  readonly ca?: string;
  /** External account binding, which some CAs require, such as ZeroSSL and corporate CAs (RFC 8555, section 7.3.4). */
  readonly externalAccount?: ExternalAccountSettings;
}

/** An account at a CA, created outside ACME, that identifies the customer. */
export interface ExternalAccountSettings {
  /** Key id, as the CA shows it. */
  readonly id: string;
  /** Environment variable of the gateways that holds the base64 key, such as `env:ACME_KEY`. */
  readonly key: string;
}

/** Two PEM files, which must exist on every gateway's host. They are reloaded when they change. */
export interface CertificateSettings {
  /** The certificate, followed by its intermediate CAs. */
  readonly cert: string;
  /** Private key of the certificate. */
  readonly key: string;
}

export interface SampleSettings {
  /** Method and URL, such as `GET /orders/1` or `GET https://shop.example.com/`. */
  readonly request: string;
  /** Headers of the sample request. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Name of the service that the request must reach, or `nothing`. */
  readonly reaches: string;
}
