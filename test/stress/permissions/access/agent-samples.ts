import { Resolver } from 'node:dns/promises';
import type { NameKind } from '../../../../src/apps/consul/dns/zone.ts';
import type { Endpoint } from '../../../../src/apps/consul/http/endpoint.ts';
import { ENDPOINTS } from '../../../../src/apps/consul/http/endpoints.ts';
import type { ConsulServer } from '../../../../src/apps/consul/serve-consul.ts';
import { probe } from '../../../support/probe.ts';
import { bearer, type Caller } from './callers.ts';
import { MARKER, type Outcome, type Sample } from './matrix.ts';

const CHECK = { CheckID: 'billing', Name: 'alive', TTL: '10m', Status: 'passing' };
export const BILLING: object = { Name: 'billing', Port: 1, Tags: [MARKER], Check: CHECK };
const HOST = { Node: 'one', Address: '127.0.0.1' };

/** The variants of a request: a query, or a body. A neighbour may register `other`, but displace nothing with it. */
type Variants = readonly (string | object)[];

const READ: Variants = ['', '?stale', '?consistent', '?index=1&wait=1ms'];

/** The samples of each endpoint that is not public, by its first method and its path. */
export const REQUESTS: Readonly<Record<string, Variants>> = {
  'GET /v1/catalog/nodes': READ,
  'GET /v1/catalog/services': READ,
  'GET /v1/catalog/service/{service}': READ,
  'GET /v1/catalog/node/{node}': [''],
  'GET /v1/catalog/node-services/{node}': [''],
  'GET /v1/health/service/{service}': ['', '?cached'],
  'GET /v1/health/checks/{service}': [''],
  'GET /v1/health/node/{node}': [''],
  'GET /v1/health/state/{state}': [''],
  'GET /sd/prometheus': ['', '?service=billing'],
  'GET /v1/agent/services': [''],
  'GET /v1/agent/service/{id*}': [''],
  'GET /v1/agent/checks': [''],
  'GET /v1/agent/health/service/name/{service}': [''],
  'GET /v1/agent/health/service/id/{id*}': [''],
  'GET /v1/agent/members': [''],
  'PUT /v1/agent/service/register': [
    { Name: 'new' },
    { Name: 'other', ID: 'billing' },
    { Name: 'other', Check: CHECK },
  ],
  'PUT /v1/agent/service/deregister/{id*}': [''],
  'PUT /v1/agent/service/maintenance/{id*}': ['?enable=true'],
  'PUT /v1/agent/maintenance': ['?enable=true'],
  'PUT /v1/agent/check/register': [
    { Name: 'disk', TTL: '1m' },
    { Name: 'script', ServiceID: 'billing', Args: [process.execPath, '-v'], Interval: '1h' },
  ],
  'PUT /v1/agent/check/deregister/{id*}': [''],
  'PUT /v1/agent/check/pass/{id*}': [''],
  'PUT /v1/agent/check/warn/{id*}': [''],
  'PUT /v1/agent/check/fail/{id*}': [''],
  'PUT /v1/agent/check/update/{id*}': [{ Status: 'critical' }],
  'PUT /v1/catalog/register': [
    { ...HOST, Service: { Service: 'new' } },
    { ...HOST, Service: { Service: 'other', ID: 'billing' } },
    { ...HOST, Service: { Service: 'other' }, Check: { Name: 'of the host', Status: 'critical' } },
    { ...HOST, Service: { Service: 'other' }, Check: { Name: 'foreign', ServiceID: 'billing' } },
    { ...HOST, Service: { Service: 'other' }, Check: { Name: 'a', CheckID: 'billing', ServiceID: 'other' } },
  ],
  'PUT /v1/catalog/deregister': [
    { ...HOST, ServiceID: 'billing' },
    { ...HOST, CheckID: 'billing' },
  ],
  'GET /v1/kv/{key*}': [...READ, '?recurse', '?keys'],
  'PUT /v1/kv/{key*}': [{}],
  'DELETE /v1/kv/{key*}': ['', '?recurse'],
  'PUT /v1/txn': ['get', 'set', 'delete-tree'].map((Verb) => [
    { KV: { Verb: 'set', Key: 'other/a' } },
    { KV: { Verb, Key: 'private' } },
  ]),
  'PUT /v1/session/create': [{}],
  'PUT /v1/session/renew/{id}': [''],
  'PUT /v1/session/destroy/{id}': [''],
  'GET /v1/session/info/{id}': [''],
  'GET /v1/session/list': ['', '?stale'],
  'GET /v1/session/node/{node}': [''],
  'PUT /v1/event/fire/{name}': [''],
  'GET /v1/event/list': [''],
};

/** A question for each kind of DNS name. */
const QUESTIONS: Readonly<Record<NameKind, readonly [name: string, type: string, open?: string]>> = {
  service: ['billing.service.consul', 'A'],
  node: ['one.node.consul', 'A'],
  reverse: ['1.0.0.127.in-addr.arpa', 'PTR'],
  apex: ['consul', 'NS'],
  addr: ['7f000001.addr.consul', 'A', 'the name contains the answer'],
};

/** DNS responds as if a hidden name did not exist. */
const DNS_STATUSES: Readonly<Record<string, number>> = { ENOTFOUND: 404, ENODATA: 404, ESERVFAIL: 503 };

export const nameOf = ({ methods, path }: Endpoint): string => `${methods[0]} ${path}`;

export function agentSamples(agent: ConsulServer, session: string): readonly Sample[] {
  const values: Record<string, string> = { node: 'one', state: 'any', 'key*': 'private', id: session };
  return ENDPOINTS.flatMap((endpoint) =>
    (REQUESTS[nameOf(endpoint)] ?? ['']).map((variant): Sample => {
      const [query, body] = typeof variant === 'string' ? [variant] : ['', variant];
      const line = nameOf(endpoint).replaceAll(/\{(.*?)\}/g, (_, name) => values[name] ?? 'billing') + query;
      return {
        name: `${line} ${JSON.stringify(body) ?? ''}`,
        open: endpoint.access.kind === 'public' ? endpoint.access.reason : undefined,
        changes: !line.startsWith('GET'),
        send: (caller) => sendToAgent(agent, caller, line, body),
      };
    }),
  );
}

export async function sendToAgent(
  { url }: ConsulServer,
  caller: Caller,
  line: string,
  body?: object,
): Promise<Outcome & { readonly index: string | null }> {
  const [method, path] = line.split(' ');
  const init = { method, headers: bearer(caller), body: JSON.stringify(body) } as RequestInit;
  const response = await probe(`${url}${path}`, init);
  const text = await response.text();
  const isServed = response.ok && !['[]', '{}', 'null'].includes(text);
  // Like Consul, the agent reports an unavailable cluster with 500.
  const isUnavailable =
    response.status === 500 &&
    /^No cluster leader|\((UNREACHABLE|TIMEOUT|NO_LEADER|NOT_LEADER|LEADERSHIP_LOST|READ_UNCONFIRMED)\)/.test(
      text,
    );
  return {
    isServed,
    status: isUnavailable || response.status === 429 ? 503 : response.status,
    text,
    index: response.headers.get('x-consul-index'),
  };
}

/** DNS has only anonymous callers. */
export function dnsSamples({ dns }: ConsulServer): readonly Sample[] {
  const resolver = new Resolver({ tries: 1 });
  resolver.setServers([`127.0.0.1:${dns!.port}`]);
  return Object.values(QUESTIONS).map(([name, type, open]) => ({
    name: `DNS ${name}`,
    open,
    send: () =>
      resolver.resolve(name, type).then(
        (records) => ({ isServed: true, status: 200, text: JSON.stringify(records) }),
        ({ code }) => ({ isServed: false, status: DNS_STATUSES[code] ?? 0, text: code }),
      ),
  }));
}
