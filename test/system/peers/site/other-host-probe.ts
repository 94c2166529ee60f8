/**
 * Calls every entry point of one server without credentials, and prints the responses as JSON.
 * Arguments: the kind of server, its URL, and `all` or `read`, for only one request that reads data.
 */

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { type IncomingMessage, request as plainRequest } from 'node:http';
import { connect } from 'node:http2';
import { request as tlsRequest } from 'node:https';
import { text } from 'node:stream/consumers';
import { decode, encode } from 'dns-packet';
import { API_LIMITS } from '../../../../src/apps/api/api-limits.ts';
import { apiRoutes } from '../../../../src/apps/api/serve-api.ts';
import { ENDPOINTS } from '../../../../src/apps/consul/http/endpoints.ts';
import { ALL_CALLS } from '../../../../src/apps/etcd/all-calls.ts';
import { type NodeRoutesDependencies, nodeRoutes } from '../../../../src/node/node-routes.ts';

/** The response of each entry point, as its status and the start of its body. */
export type Responses = Readonly<Record<string, string>>;

const [kind = '', url = '', extent] = process.argv.slice(2);
const UPGRADE = {
  connection: 'upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': Buffer.alloc(16).toString('base64'),
};
/** What a caller might send to pass for a local one. */
const CLAIMS = { host: 'localhost', 'kvorum-caller-address': '127.0.0.1' };
const RANGE = JSON.stringify({ key: btoa('secret') });
const GRPC_REFUSALS: Readonly<Record<string, number>> = { 7: 403, 12: 501 };
const PAGES = ['/', '/page.js', '/events'];
const INTERNAL = [
  '/metrics',
  '/readyz?verbose',
  '/_kvorum/',
  '/_kvorum/requests',
  '/_kvorum/gateway',
  '/_kvorum/figures',
];

const responses: Record<string, string> = {};

async function send(method: string, pattern: string, headers = {}, body = ''): Promise<void> {
  const path = pattern.replaceAll(/\{[\w*]+\}/g, 'secret');
  const options = { method, headers: { ...CLAIMS, ...headers }, rejectUnauthorized: false, agent: false };
  const request = (url.startsWith('https') ? tlsRequest : plainRequest)(`${url}${path}`, options).end(body);
  const [response] = (await Promise.race([once(request, 'response'), once(request, 'upgrade')])) as [
    IncomingMessage,
  ];
  const isEndless = response.statusCode === 101 || response.headers['content-type']?.includes('event-stream');
  const content = isEndless ? '' : await text(response);
  responses[`${'upgrade' in headers ? 'UPGRADE' : method} ${pattern}`] =
    `${response.statusCode} ${content.slice(0, 500)}`;
  request.on('error', () => undefined).destroy();
}

async function callGrpc(name: string): Promise<void> {
  const session = connect(url, { rejectUnauthorized: false });
  const stream = session.request({
    ':method': 'POST',
    ':path': `/${name}`,
    'content-type': 'application/grpc',
  });
  const [headers] = await once(stream.end(Buffer.alloc(5)), 'response');
  responses[`gRPC ${name}`] =
    `${GRPC_REFUSALS[String(headers['grpc-status'])] ?? 200} ${decodeURI(headers['grpc-message'] ?? '')}`;
  stream.on('error', () => undefined);
  session.destroy();
}

async function resolveName(): Promise<void> {
  const { hostname, port } = new URL(url);
  const socket = createSocket('udp4');
  socket.send(
    encode({ type: 'query', questions: [{ type: 'A', name: 'secret.service.consul' }] }),
    Number(port),
    hostname,
  );
  const { answers = [], flags = 0 } = decode((await once(socket, 'message'))[0]);
  responses['DNS'] = `${(flags & 15) === 5 ? 403 : 200} ${JSON.stringify(answers)}`;
}

const READS: Readonly<Record<string, () => Promise<void>>> = {
  node: () => send('GET', '/status'),
  api: () => send('GET', '/v1/keys/{key}'),
  etcd: () => send('POST', '/v3/kv/range', {}, RANGE),
  consul: () => send('GET', '/v1/kv/{key*}'),
  dns: resolveName,
  dashboard: () => send('GET', '/events'),
};

const PROBES: Readonly<Record<string, () => Promise<void>>> = {
  async node() {
    for (const { methods, path } of nodeRoutes({
      backups: {},
      logins: {},
      callers: {},
    } as NodeRoutesDependencies))
      for (const method of methods.filter((each) => each === 'GET' || each === 'POST'))
        await send(method, path);
    for (const path of ['/client', '/peer']) await send('GET', path, UPGRADE);
  },
  async api() {
    for (const path of ['/livez', '/readyz', '/docs', '/openapi.json']) await send('GET', path);
    for (const { method, path } of apiRoutes(API_LIMITS)) await send(method, path);
  },
  async etcd() {
    for (const path of ['/health', '/version']) await send('GET', path);
    for (const { name, path } of ALL_CALLS) await Promise.all([callGrpc(name), send('POST', path, {}, '{}')]);
  },
  async consul() {
    for (const { methods, path } of ENDPOINTS) for (const method of methods) await send(method, path);
  },
  async dashboard() {
    for (const path of PAGES) await send('GET', path);
    for (const path of ['/act', '/sql']) await send('POST', path);
  },
  async gateway() {
    for (const path of ['/livez', '/readyz', ...INTERNAL]) await send('GET', path);
  },
};

if (extent === 'all') await PROBES[kind]?.();
await READS[kind]?.();
process.stdout.write(JSON.stringify(responses), () => process.exit());
