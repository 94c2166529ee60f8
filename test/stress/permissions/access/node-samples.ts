import { once } from 'node:events';
import { createSecureContext, type SecureContext } from 'node:tls';
import { onTestFinished } from 'vitest';
import { type NodeRoutesDependencies, nodeRoutes } from '../../../../src/node/node-routes.ts';
import type { ClientFrame, ServerFrame } from '../../../../src/wire/frames.ts';
import { RawClient } from '../../../node/raw-client.ts';
import { requestSecurely } from '../../../node/test-authority.ts';
import { until } from '../../../support/until.ts';
import { bearer, type Caller } from './callers.ts';
import type { Outcome, Sample, Wait } from './matrix.ts';

/** Every HTTP path of a node. */
export const PATHS: Readonly<Record<string, Pick<Sample, 'open' | 'changes'>>> = {
  '/health': {},
  '/ready': { open: 'load balancers have no credentials, and learn a yes or no' },
  '/status': {},
  '/stages': {},
  '/costs': {},
  '/usage': {},
  '/metrics': {},
  '/figures': {},
  '/faults': { changes: true },
  '/backup': {},
  '/backup/log': {},
  '/observed': {},
  '/clients': {},
  '/audit': {},
  '/whoami': {},
  '/proof-key': { open: 'a key stands for its caller, whose permissions count when a proof is verified' },
  '/proof': { open: 'it judges only the proof that its caller has' },
  '/login': { open: 'it issues credentials' },
  '/certificate': { open: 'a signing request has its own proof, and the CA is no secret' },
  '/peer': { open: 'it serves only WebSockets' },
  '/client': { open: 'it serves only WebSockets' },
};

export const ROUTES: ReturnType<typeof nodeRoutes> = nodeRoutes({
  backups: {},
  logins: {},
  callers: {},
  proofs: {},
} as NodeRoutesDependencies);

const GET = { kind: 'query', machine: 'kv', body: { kind: 'get', key: 'private' } };
const WATCH = { kind: 'watch', machine: 'kv', key: 'private', prefix: false };

/** Each kind of frame, or why it needs no permission. The changes of members are invalid, which only entitled callers learn. */
export const FRAMES: Readonly<
  Record<ClientFrame['kind'] | 'stale-query' | 'prefix-query' | 'prefix-watch', object | string>
> = {
  hello: 'every other sample begins with it',
  ping: 'it carries no data',
  caller: 'it only labels the following requests',
  unwatch: "it cancels the connection's own watch",
  command: { machine: 'kv', body: { kind: 'delete', key: 'deletable' } },
  query: { ...GET, consistency: 'linearizable' },
  'stale-query': { ...GET, consistency: 'stale' },
  'prefix-query': { ...GET, body: { kind: 'range', from: 'priv', to: 'priw' }, consistency: 'linearizable' },
  watch: WATCH,
  'prefix-watch': { ...WATCH, key: 'priv', prefix: true },
  'status-request': {},
  'member-list': {},
  'member-change': { changes: [{ kind: 'remove', id: 9 }] },
  'member-check': { changes: [{ kind: 'remove', id: 9 }] },
  'leader-transfer': { to: 9 },
  join: { address: 'no address', incarnation: '' },
  'skip-entry': { index: 1, force: false },
};

/** The equivalent HTTP status of each error that refuses a frame. */
const REFUSALS: Readonly<Record<string, number>> = {
  DENIED: 403,
  NO_LEADER: 503,
  NOT_LEADER: 421,
  TOO_BUSY: 503,
  TIMEOUT: 503,
  LEADERSHIP_LOST: 503,
  READ_UNCONFIRMED: 503,
};

/** How callers reach a node. */
export interface NodeRoute {
  readonly address: string;
  readonly ca: string;
  /** Headers that ask for a relay. */
  readonly headers: Readonly<Record<string, string>>;
}

/** Returns a sample for each route, each kind of frame, and the connection of a peer. */
export function nodeSamples(route: NodeRoute): readonly Sample[] {
  const isDirect = Object.keys(route.headers).length === 0;
  // Only a named member gets relayed HTTP requests.
  const routes = ROUTES.filter(
    ({ path }) => isDirect || ('kvorum-member' in route.headers && !/peer|client$/.test(path)),
  );
  const http = routes.flatMap(({ path, methods }) =>
    methods
      .filter(
        (method) =>
          ['GET', 'POST'].includes(method) || (method === 'HEAD' && isDirect && !(path in SERVED_BY)),
      )
      .map((method): Sample => ({
        name: `${method} ${path}`,
        ...PATHS[path],
        send: (caller) => sendHttp(route, caller, method, path),
      })),
  );
  const frames = Object.entries(FRAMES).flatMap(([kind, fields]): Sample[] => {
    if (typeof fields === 'string') return [];
    const send = (caller: Caller) => sendFrame(route, caller, { kind, ...fields });
    return [{ name: kind, changes: kind === 'command', send }];
  });
  const asPeer = async (caller: Caller): Promise<Outcome> => {
    const client = await open(route, caller, '/peer');
    if (typeof client === 'number') return { isServed: false, status: client, text: '' };
    client.close();
    return { isServed: true, status: 101, text: '' };
  };
  return [...http, ...frames, { name: 'peer', send: asPeer }];
}

/** What shows that a path has sent more than it does to any caller, or to any user. */
const SERVED_BY: Readonly<Record<string, RegExp>> = {
  '/health': /nodeId/,
  '/whoami': /admin|operator|"off"/,
};

export function nodeWatch(route: NodeRoute): Wait {
  return async (caller) => {
    const client = (await open(route, caller)) as RawClient;
    onTestFinished(() => client.close());
    await ask(client, WATCH);
    return () => textOf(client.frames);
  };
}

async function sendHttp(route: NodeRoute, caller: Caller, method: string, path: string): Promise<Outcome> {
  const body = PATHS[path]?.changes ? '{}' : '';
  const headers = { ...route.headers, ...bearer(caller) };
  const [status, text] = await requestSecurely(route.address, path, {
    ...tlsOf(route, caller),
    method,
    headers,
    body,
  });
  return { isServed: status === 200 && (SERVED_BY[path]?.test(text) ?? true), status, text };
}

async function sendFrame(route: NodeRoute, caller: Caller, frame: { kind: string }): Promise<Outcome> {
  const client = await open(route, caller);
  if (typeof client === 'number') return { isServed: false, status: client, text: 'refused' };
  const response = await (frame.kind === 'command' ? askInSession : ask)(client, frame);
  client.close();
  const status = response === undefined ? 503 : (REFUSALS['code' in response ? response.code : ''] ?? 200);
  return { isServed: status === 200, status, text: textOf(client.frames.slice(1)) };
}

async function askInSession(client: RawClient, frame: object): Promise<ServerFrame | undefined> {
  const opened = await ask(client, { ...frame, machine: 'sessions', body: { kind: 'open', ttlMs: 60_000 } });
  if (opened?.kind !== 'result') return opened;
  return ask(client, { ...frame, session: { id: Object(opened.result).id, sequence: 1, ackedBelow: 1 } }, 2);
}

/** Returns the response; undefined if the node closes the connection instead. */
async function ask(client: RawClient, frame: object, request = 1): Promise<ServerFrame | undefined> {
  client.send({ ...frame, request } as ClientFrame);
  const response = () => client.frames.find((each) => 'request' in each && each.request === request);
  await until(`a response to ${JSON.stringify(frame)}`, () => response() ?? client.closed);
  return response();
}

/** Returns the connection, or the status with which the node has refused it. */
async function open(route: NodeRoute, caller: Caller, path = '/client'): Promise<RawClient | number> {
  const client = new RawClient(
    route.address,
    path,
    { ...route.headers, ...bearer(caller) },
    tlsOf(route, caller),
  );
  const opened = await once(client.socket, 'open').catch((error: Error) =>
    Number(/response: (\d+)/.exec(error.message)?.[1] ?? 0),
  );
  if (typeof opened === 'number') return opened;
  if (path === '/client') client.send({ kind: 'hello', clusterId: undefined, client: 'raw' });
  return client;
}

const contexts = new WeakMap<Caller, SecureContext>();

function tlsOf({ ca }: NodeRoute, caller: Caller) {
  if (!contexts.has(caller)) contexts.set(caller, createSecureContext({ ca, ...caller.certificate }));
  return { ca, secureContext: contexts.get(caller) };
}

function textOf(frames: readonly ServerFrame[]): string {
  return JSON.stringify(frames, function (key, value) {
    return this[key] instanceof Uint8Array ? Buffer.from(this[key]).toString() : value;
  });
}
