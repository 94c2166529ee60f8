import { ENDPOINTS } from '../../../../src/apps/consul/http/endpoints.ts';

/** A known difference between the responses of Kvorum and Consul 1.7, with its reason. */
export interface Difference {
  readonly why: string;
  /** Prefixes of the affected requests. */
  readonly requests: readonly string[];
  /** Pattern that the differences match; by default all differences. */
  readonly at?: RegExp;
  /** Whether the responses differ only some of the time, at random. */
  readonly isRandom?: boolean;
}

/** Requests that Kvorum rejects. The manual says what to use instead of each. */
const REFUSED = ENDPOINTS.filter(({ instead }) => instead !== undefined).flatMap(({ methods, path }) =>
  methods.map((method) => `${method} ${path.replace(/\/\{.*/, '')}`),
);

export const DIFFERENCES: readonly Difference[] = [
  {
    why: 'Kvorum lacks what the request is about, and the answer names what to use instead',
    requests: REFUSED,
    at: /\| 501$/,
  },
  {
    why: 'the web page of Kvorum is `npx kvorum dashboard`',
    requests: ['GET /ui/', 'GET /v1/internal/ui/', 'GET / '],
    at: /\| 404$/,
  },
  {
    why: 'a wrong request has status 400, as in later releases of Consul: it would fail again',
    requests: ['GET /v1/catalog/service/web?filter', 'PUT /v1/catalog/', 'PUT /v1/kv/a/b?'],
    at: /^status: 500 \| 400$/,
  },
  {
    why: 'a service or check that does not exist has status 404, as in later releases of Consul',
    requests: [
      'PUT /v1/agent/check/pass/none',
      'PUT /v1/agent/check/register {"Name":"svc","ServiceID":"none"',
      'PUT /v1/agent/check/deregister/mem',
      'PUT /v1/agent/service/deregister/none',
    ],
    at: /\| 404$/,
  },
  {
    why: 'errors say what to do next, and do not name types of Go',
    requests: [
      'PUT /v1/agent/service/register {bad',
      'PUT /v1/agent/check/register {"Name":"bad"}',
      'PUT /v1/agent/service/maintenance/none',
      'PUT /v1/session/create {"TTL":"1s"}',
      'PUT /v1/txn {}',
      'GET /v1/agent/service/deregister/web1',
      'GET /v1/agent/version',
      'GET /v1/agent/nope',
      'GET /v1/nope',
      'PATCH /v1/kv/x',
    ],
    at: /^text: /,
  },
  {
    why: 'POST is taken like PUT, since some clients send it',
    requests: ['POST '],
    at: /^status: 405 \| 200$/,
  },
  {
    why: 'the agent has the functions of a later release, which it names',
    requests: ['GET /v1/agent/members', 'GET /v1/agent/self'],
    at: /(?:\.build|\.Version|\.Revision): /,
  },
  {
    why: 'the agent has no settings or figures of Consul',
    requests: ['GET /v1/agent/self'],
    at: /^\.(?:DebugConfig\.(?!EnableRemoteScriptChecks)\w+|Coord|Stats\..*): /,
  },
  {
    why: 'the agent knows only the name of its host',
    requests: ['GET /v1/agent/host'],
  },
  {
    why: 'types of checks are shown wherever a check is, as in later releases of Consul',
    requests: ['GET /v1/agent/health/service/'],
    at: /\.Type: "" \| "ttl"$/,
  },
  {
    why: 'an instance always has its address, so that callers need no second place to look',
    requests: ['GET /v1/catalog/service/'],
    at: /\.ServiceAddress: "" \| /,
  },
  {
    why: 'hosts are known by what runs on them',
    requests: ['GET /v1/catalog/node/ext'],
    at: /\| null$/,
  },
  {
    why: 'each cluster has addresses and ids of its own',
    requests: ['GET /v1/status/', 'GET /v1/agent/members', 'GET /v1/agent/self'],
    at: /^(?:\[\d\])?: |\.Tags\.(?:id|port): /,
  },
  {
    why: 'a text that cannot be the id of a session is one that does not exist',
    requests: ['GET /v1/session/info/abc'],
    at: /^status: 500 \| 200$/,
  },
  {
    why: 'a transaction with an unknown operation cannot be read, so no part of it is tried',
    requests: ['PUT /v1/txn [{"KV":{"Verb":"nope"'],
    at: /^status: 409 \| 400$/,
  },
  {
    why: 'a transaction has up to 128 operations, as since Consul 1.14',
    requests: ['PUT /v1/txn [{"KV":{"Verb":"set","Key":"z0"'],
    at: /^status: 413 \| 200$/,
  },
  {
    why: 'Consul lists tags in random order',
    requests: ['GET /v1/catalog/services'],
    at: /^\.web\[/,
    isRandom: true,
  },
  {
    why: 'Consul lists the services of an agent and their checks in random order',
    requests: ['GET /v1/agent/health/service/'],
    at: /^(?:\[\d\])?\.(?:AggregatedStatus|Service|Checks)\b/,
    isRandom: true,
  },
  {
    why: 'sessions are in the order of their random ids',
    requests: ['GET /v1/session/list', 'GET /v1/session/node/'],
    at: /^\[\d\]\./,
    isRandom: true,
  },
];
