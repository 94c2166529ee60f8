/** What a connection can send before it has authenticated. No request here makes a server connect to an address. */

import type { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import * as wire from '../../../src/wire/wire-limits.ts';
import { damage, noise } from './mutate.ts';
import type { PortName } from './servers.ts';
import { hostileMessage } from './wire-targets.ts';

type Field = readonly [name: string, value: string];

const COMMON_PATHS = [
  '/',
  '/livez',
  '/readyz?verbose',
  '/metrics',
  '/docs',
  '/openapi.json',
  '/_kvorum/requests?limit=',
  '/_kvorum/requests/',
  '/_kvorum/figures',
];
const PATHS: Partial<Record<PortName, readonly string[]>> = {
  node: ['/client', '/peer', '/login', '/whoami', '/health', '/status', '/backup', '/audit?limit='],
  gateway: ['/.well-known/acme-challenge/a', '/_kvorum/docs', '/a/../b'],
  metrics: ['/_kvorum/', '/_kvorum/act', '/_kvorum/gateway', '/_kvorum/page.js'],
  dashboard: ['/act', '/page.js'],
  etcd: ['/health?exclude=', '/version', '/v3/kv/range', '/v3/auth/authenticate', '/etcdserverpb.KV/Range'],
  consul: ['/v1/kv/a?index=', '/v1/catalog/services?filter=', '/v1/status/leader'],
  api: ['/v1/keys/a', '/v1/keys?prefix='],
  shop: ['/v1/products?limit=', '/v1/sessions'],
};
const METHODS = ['GET', 'GET', 'GET', 'POST', 'POST', 'PUT', 'HEAD', 'OPTIONS', 'DELETE', 'CONNECT'];
const HEADERS = [
  ...'host authorization cookie origin expect upgrade accept accept-encoding content-type content-encoding traceparent'.split(
    ' ',
  ),
  ...'x-request-id x-request-deadline-ms x-forwarded-for x-consul-token grpc-timeout sec-websocket-protocol'.split(
    ' ',
  ),
  ...Object.entries(wire).flatMap(([name, value]) => (name.endsWith('_HEADER') ? String(value) : [])),
];
const VALUES = [
  '',
  '%',
  '%ff%00',
  '//',
  '[',
  'ÿ',
  '-1',
  '1e999',
  '19',
  '__proto__',
  'Bearer a.b.c',
  'Basic Og==',
  'a=%; b',
  '100-continue',
  'gzip',
  'application/grpc',
  'application/json',
  'a'.repeat(120),
];
const BODIES = [
  '',
  'null',
  '[]',
  '{"key":"YQ=="}',
  '{"user":{},"name":[],"password":1}',
  '\0\0\0\0\x03\n\x01a',
];
const UPGRADE: readonly Field[] = [
  ['connection', 'upgrade'],
  ['upgrade', 'websocket'],
  ['sec-websocket-version', '13'],
  ['sec-websocket-key', `${'A'.repeat(22)}==`],
];
/** A ClientHello with one cipher suite and a server name. */
const CLIENT_HELLO = Buffer.from(
  `160301003e0100003a0303${'00'.repeat(32)}000002c02b0100000f0000000b0009000006612e74657374`,
  'hex',
);

/** Returns the bytes for one connection. */
export function hostileStream(port: PortName, random: SeededRandom): Uint8Array {
  const bytes = Uint8Array.from(wellFormedStream(port, random));
  if (random.chance(0.1)) return bytes.subarray(0, -1);
  return random.chance(0.4) ? damage(bytes, random) : bytes;
}

export function hostileDnsQuery(random: SeededRandom): Uint8Array {
  const name = random.pick([
    'plain.service.consul',
    '_a._tcp.service.consul',
    '7f000001.addr.consul',
    '1.0.0.127.in-addr.arpa',
  ]);
  const labels = name.split('.').flatMap((label) => [label.length, ...Buffer.from(label)]);
  const type = random.pick([1, 2, 6, 12, 16, 28, 33, 255]);
  return damage(Uint8Array.of(0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, ...labels, 0, 0, type, 0, 1), random);
}

function wellFormedStream(port: PortName, random: SeededRandom): Uint8Array {
  if (port === 'dns') {
    const query = hostileDnsQuery(random);
    return Uint8Array.of(query.length >> 8, query.length, ...query);
  }
  if (random.chance(0.05)) return CLIENT_HELLO;
  const extra = Array.from({ length: random.integer(0, 3) }, (): Field => [
    random.pick(HEADERS),
    random.pick(VALUES),
  ]);
  if (port === 'node' && random.chance(0.5)) return webSocketStream(extra, random);
  const known = random.pick(random.chance(0.5) ? COMMON_PATHS : (PATHS[port] ?? COMMON_PATHS));
  const path = random.chance(0.3) ? `${known}${random.pick(VALUES).slice(0, 60)}` : known;
  const method = random.pick(METHODS);
  const body = method.startsWith('P') ? random.pick(BODIES) : '';
  if (['gateway', 'etcd', 'http2'].includes(port) && random.chance(0.5))
    return http2Request(method, path, extra, body);
  const request = http1Request(method, path, random.chance(0.15) ? [...UPGRADE, ...extra] : extra, body);
  return random.chance(0.2) ? Buffer.concat([request, request]) : request;
}

function http1Request(method: string, path: string, extra: readonly Field[], body = ''): Buffer {
  const fields = new Map([['host', '127.0.0.1'], ['content-length', `${body.length}`], ...extra]);
  const lines = Array.from(fields, ([name, value]) => `${name}: ${value}\r\n`).join('');
  return Buffer.from(`${method} ${path} HTTP/1.1\r\n${lines}\r\n${body}`, 'latin1');
}

const frame = (type: number, flags: number, stream: number, payload: string): string =>
  String.fromCharCode(0, payload.length >> 8, payload.length & 0xff, type, flags, 0, 0, 0, stream) + payload;
const literal = (text: string): string => String.fromCharCode(text.length) + text;

function http2Request(method: string, path: string, extra: readonly Field[], body: string): Buffer {
  const fields: readonly Field[] = [
    [':method', method],
    [':scheme', 'https'],
    [':authority', '127.0.0.1'],
    [':path', path],
    ...extra,
  ];
  const block = fields.map(([name, value]) => `\0${literal(name)}${literal(value)}`).join('');
  const [settings, headers, data] = [frame(4, 0, 0, ''), frame(1, 4, 1, block), frame(0, 1, 1, body)];
  return Buffer.from(`PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n${settings}${headers}${data}`, 'latin1');
}

function webSocketStream(extra: readonly Field[], random: SeededRandom): Buffer {
  const side = random.pick(['client', 'peer'] as const);
  const message = hostileMessage(side, random).subarray(0, 0xffff);
  // A mask of zeros leaves the payload unchanged.
  const ping = Uint8Array.of(0x89, 0x88, 0, 0, 0, 0, ...noise(8, random));
  const head = Uint8Array.of(0x82, 0xfe, message.length >> 8, message.length, 0, 0, 0, 0);
  return Buffer.concat([http1Request('GET', `/${side}`, [...UPGRADE, ...extra]), ping, head, message]);
}
