/** Schema of the gateway configuration. Its types are checked against `GatewaySettings`. */

import { type TProperties, type TSchema, Type } from 'typebox';
import { Compile } from 'typebox/compile';
import type { TLocalizedValidationError } from 'typebox/error';
import { Settings as TypeboxSettings } from 'typebox/system';
import { schemaAt } from '../../lib/schema/json-pointer.ts';
import { isChangeable } from '../filters/header-rules.ts';
import type {
  AcmeSettings,
  CertificateSettings,
  ConsumerSettings,
  ExternalAccountSettings,
  FilterSettings,
  ForwardAuthSettings,
  GatewaySettings,
  HeaderSettings,
  HttpsSettings,
  IssuerSettings,
  PolicySettings,
  RewriteSettings,
  RouteSettings,
  SampleSettings,
  ServiceSettings,
  ServiceTlsSettings,
} from '../gateway-settings.ts';
import * as form from './text-types.ts';

const FINDINGS_MAX = 100;
/** Fields that a schema does not list are errors. */
const STRICT = { additionalProperties: false } as const;

const NAME_RULE = 'a name of letters, digits, dots, dashes and underscores';

/** One schema for each field of a settings type, so that the compiler reports a missing or extra field. */
type FieldsOf<Settings> = { readonly [Name in keyof Required<Settings>]: TSchema };

const text = Type.String({ minLength: 1 });
const flag = Type.Boolean();
const name = Type.String({ pattern: form.NAME, description: NAME_RULE });
const texts = Type.Record(Type.String({ pattern: '^[\\s\\S]+$' }), Type.String());
const HEADERS = { ...STRICT, description: 'the name of a header, such as `x-beta`' } as const;
const COOKIES = { ...STRICT, description: 'the name of a cookie, such as `beta`' } as const;
const headers = Type.Record(Type.String({ pattern: form.HEADER_NAME }), Type.String(), HEADERS);

const errorPages = Type.Record(Type.String({ pattern: '^[45](?:\\d\\d|xx)$' }), form.errorPage, {
  ...STRICT,
  description: 'a status such as `404`, or `5xx` for all server errors',
});

const NETWORKS = 'an IP address, a network such as `10.0.0.0/8`, or a list of them';

const newHeaders = Type.Refine(
  Type.Record(Type.String({ pattern: form.HEADER_NAME }), form.headerValue, HEADERS),
  (given) => Object.keys(given).every(isChangeable),
  (given) => {
    const own = Object.keys(given).find((each) => !isChangeable(each)) ?? '';
    const hint = /^host$/i.test(own) ? "; use the route's `hostHeader` or the service's `host`" : '';
    return `\`${own}\` is set by the gateway itself${hint}`;
  },
);

const headerChanges = {
  set: newHeaders,
  add: newHeaders,
  remove: oneOrMore(form.changeableHeader, 'the name of a header, or a list of them'),
} satisfies FieldsOf<HeaderSettings>;

const forwardAuth = {
  to: form.target,
  path: Type.Optional(form.requestTarget),
  headers: Type.Optional(oneOrMore(form.changeableHeader, 'the name of a header, or a list of them')),
  timeout: Type.Optional(form.time),
} satisfies FieldsOf<ForwardAuthSettings>;

const rewriteRule = {
  from: form.pathPattern,
  to: form.pathTemplate,
} satisfies FieldsOf<RewriteSettings>;

const filters = {
  allow: Type.Union([form.network, Type.Array(form.network, { minItems: 1 })], { description: NETWORKS }),
  deny: oneOrMore(form.network, NETWORKS),
  forwardAuth: Type.Object(forwardAuth, STRICT),
  requestHeaders: optional(headerChanges),
  responseHeaders: optional(headerChanges),
  compress: flag,
  mirror: Type.Union([form.target, byName(Type.Number({ minimum: 0, maximum: 100 }))], {
    description: 'the name of a service, or several with their shares in percent',
  }),
  mirrorMaxBody: form.size,
  errorPages,
  interceptErrors: flag,
  maintenance: flag,
} satisfies FieldsOf<FilterSettings>;

const REDIRECTS = 'one of 301, 302, 303, 307 and 308';
const redirectStatus = Type.Refine(
  Type.Number({ description: REDIRECTS }),
  (given) => [301, 302, 303, 307, 308].includes(given),
  () => `must be ${REDIRECTS}`,
);

const route = {
  name: text,
  host: oneOrMore(form.host, 'a host, or a list of them'),
  path: form.path,
  method: oneOrMore(form.method, 'a method, or a list of them'),
  headers,
  cookies: Type.Record(Type.String({ pattern: form.HEADER_NAME }), Type.String(), COOKIES),
  query: texts,
  to: Type.Union([form.target, byName(Type.Number({ minimum: 0 }))], {
    description: 'the name of a service, or several with their shares',
  }),
  redirect: form.redirect,
  status: redirectStatus,
  use: oneOrMore(name, 'the name of a policy, or a list of them'),
  strip: flag,
  rewrite: Type.Union([form.pathTemplate, Type.Array(Type.Object(rewriteRule, STRICT), { minItems: 1 })], {
    description: 'a path such as `/v2/*`, or a list of rules with `from` and `to`',
  }),
  mapPaths: flag,
  mapLocation: flag,
  hostHeader: form.hostHeader,
  allowEncodedSlashes: flag,
  keepSlashes: flag,
  timeout: form.time,
  maxBody: form.size,
  api: name,
  version: name,
  deprecated: form.date,
  sunset: form.date,
  ...filters,
} satisfies FieldsOf<RouteSettings>;

const policy = {
  auth: oneOrMore(
    name,
    '`session`, `key`, `certificate`, `none` or the name of an issuer, or a list of them',
  ),
  roles: Type.Array(text),
  scopes: Type.Array(text),
  rateLimit: oneOrMore(form.rateLimit, 'a limit such as `20/s per user`, or a list of them'),
  cors: oneOrMore(form.page, 'an origin, or a list of them'),
  timeout: form.time,
  maxBody: form.size,
  tokenIn: oneOrMore(form.tokenLocation, 'a location such as `query:access_token`, or a list of them'),
  ...filters,
} satisfies FieldsOf<PolicySettings>;

const serviceTls = {
  ca: text,
  cert: text,
  key: text,
  name: form.serverName,
  required: flag,
} satisfies FieldsOf<ServiceTlsSettings>;

const service = {
  urls: Type.Array(form.serviceUrl, { minItems: 1 }),
  balance: Type.Enum(['adaptive', 'least-requests', 'round-robin', 'random']),
  sticky: Type.Union([flag, Type.Literal('strict')], { description: 'true, false or `strict`' }),
  maxRequests: Type.Integer({ minimum: 1, description: 'a number of requests, such as 1024' }),
  maxStreams: Type.Integer({ minimum: 1, description: 'a number of streams, such as 50000' }),
  timeout: form.time,
  host: form.serviceHost,
  protocol: Type.Enum(['http1', 'h2', 'grpc']),
  tls: optional(serviceTls),
  health: form.healthPath,
  requestHeaders: optional(headerChanges),
  responseHeaders: optional(headerChanges),
} satisfies FieldsOf<ServiceSettings>;

const issuer = {
  issuer: text,
  audience: text,
  jwks: Type.Optional(form.address),
  rolesClaim: Type.Optional(text),
  ca: Type.Optional(text),
} satisfies FieldsOf<IssuerSettings>;

const consumer = {
  key: form.keyReference,
  roles: Type.Optional(Type.Array(text)),
} satisfies FieldsOf<ConsumerSettings>;

const certificate = {
  cert: text,
  key: text,
} satisfies FieldsOf<CertificateSettings>;

const externalAccount = {
  id: text,
  key: form.variable,
} satisfies FieldsOf<ExternalAccountSettings>;

const acme = {
  hosts: Type.Array(form.certifiedHost, { minItems: 1 }),
  email: Type.Optional(form.email),
  directory: Type.Optional(form.secureAddress),
  ca: Type.Optional(text),
  externalAccount: Type.Optional(Type.Object(externalAccount, STRICT)),
} satisfies FieldsOf<AcmeSettings>;

const https = {
  certificates: Type.Array(Type.Object(certificate, STRICT)),
  acme: Type.Object(acme, STRICT),
  clientCa: text,
  redirect: flag,
  hsts: form.longTime,
} satisfies FieldsOf<HttpsSettings>;

const sample = {
  request: form.request,
  headers: Type.Optional(headers),
  reaches: name,
} satisfies FieldsOf<SampleSettings>;

const settings = {
  routes: Type.Array(optional(route)),
  policies: byName(optional(policy)),
  services: byName(optional(service)),
  issuers: byName(Type.Object(issuer, STRICT)),
  consumers: byName(Type.Object(consumer, STRICT)),
  trustedProxies: Type.Array(form.network),
  proxyProtocol: Type.Array(form.network),
  maxTransfers: Type.Integer({ minimum: 1, description: 'a number of transfers, such as 5000' }),
  https: optional(https),
  errorPages,
  maintenance: flag,
  shop: flag,
  samples: Type.Array(Type.Object(sample, STRICT)),
} satisfies FieldsOf<GatewaySettings>;

const validator = Compile(optional(settings));

/** The JSON schema of a configuration. */
export const SETTINGS_SCHEMA: TSchema = validator.Type();

/** Returns a value as a configuration if it matches the schema, or else undefined. Referenced names are not checked. */
export function asSettings(value: unknown): GatewaySettings | undefined {
  return validator.Check(value) ? value : undefined;
}

/** Returns the section (`routes`, `policies` or `services`) whose entries have this field, such as `policies` for `auth`. */
export function groupOf(field: string): string | undefined {
  const groups = { routes: route, policies: policy, services: service };
  return Object.entries(groups).find(([, fields]) => Object.hasOwn(fields, field))?.[0];
}

/** A validation error, and the part of the schema that it belongs to. */
export interface SchemaFinding {
  readonly finding: TLocalizedValidationError;
  readonly schema: Readonly<Record<string, unknown>>;
}

/** Returns all schema violations of a value. */
export function schemaFindings(value: unknown): readonly SchemaFinding[] {
  TypeboxSettings.Set({ maxErrors: FINDINGS_MAX });
  return validator
    .Errors(value)
    .map((finding) => ({ finding, schema: schemaAt(validator.Type(), finding.schemaPath) }));
}

function optional<Fields extends TProperties>(fields: Fields) {
  return Type.Partial(Type.Object(fields), STRICT);
}

function byName<Each extends TSchema>(each: Each) {
  return Type.Record(Type.String({ pattern: form.NAME }), each, { ...STRICT, description: NAME_RULE });
}

function oneOrMore<Each extends TSchema>(each: Each, description: string) {
  return Type.Union([each, Type.Array(each)], { description });
}
