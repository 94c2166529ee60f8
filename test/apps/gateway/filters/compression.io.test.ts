import { request as ask, type IncomingMessage, type ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { brotliDecompressSync, gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import {
  codingFor,
  compressHead,
  withStrongTags,
} from '../../../../src/apps/gateway/filters/compressed-head.ts';
import { until } from '../../../support/until.ts';
import { PlainClient, startGateway, startInstance, TIMEOUT_MS, untilIdle } from '../proxy/gateway-fixture.ts';
import { startBySettings } from './filters-fixture.ts';

const JSON_HEADERS = { 'content-type': 'application/json' };

function compressed(status: number, headers: Readonly<Record<string, string>>, condition?: string): unknown {
  const { headers: changed, coding } = compressHead(
    status,
    Object.entries(headers).flat(),
    'gzip',
    condition,
  );
  return { isCompressed: coding !== undefined, head: changed.join(' ') };
}

function choose(accepted: string | undefined): unknown {
  return codingFor(accepted, ['zstd', 'gzip', 'br']);
}

test('a client gets only a coding that it accepts, the cheapest first', () => {
  expect(['gzip, deflate, br, zstd', 'br, GZIP;q=1.0', 'br, gzip;q=0.5', 'br'].map(choose)).toEqual([
    'zstd',
    'gzip',
    'br',
    'br',
  ]);
  const others = [undefined, '', '*', 'identity', 'gzip;q=0', 'deflate', 'identity, gzip;q=0.5', 'gzipped'];
  expect(others.map(choose)).toEqual(others.map(() => undefined));
});

test('only text bodies of at least 1 KiB are compressed', () => {
  const types = [
    'text/html; charset=utf-8',
    'text/css',
    'application/json',
    'application/problem+json; a=b',
    'image/svg+xml',
    'application/javascript',
    'application/x-ndjson',
    'application/xml',
  ];
  for (const type of types)
    expect([type, compressed(200, { 'content-type': type })]).toMatchObject([type, { isCompressed: true }]);
  const uncompressed = [
    ...[
      'text/event-stream',
      'application/grpc',
      'application/grpc+json',
      'image/png',
      'application/jsonx',
    ].map((type) => ({ 'content-type': type })),
    {},
    { ...JSON_HEADERS, 'content-length': '1023' },
    { ...JSON_HEADERS, 'content-encoding': 'br' },
    { ...JSON_HEADERS, 'cache-control': 'public, no-transform' },
    { ...JSON_HEADERS, 'content-digest': 'sha-256=:a:' },
  ];
  for (const headers of uncompressed)
    expect(compressed(200, headers)).toEqual({
      isCompressed: false,
      head: Object.entries(headers).flat().join(' '),
    });
  for (const status of [204, 206])
    expect(compressed(status, JSON_HEADERS)).toMatchObject({ isCompressed: false });
});

test("Vary and weak ETags distinguish the compressed body from the service's", () => {
  const headers = { ...JSON_HEADERS, etag: '"1"', 'content-length': '1024', 'accept-ranges': 'bytes' };
  expect(compressed(200, headers)).toEqual({
    isCompressed: true,
    head: 'content-type application/json etag W/"1" Vary Accept-Encoding Content-Encoding gzip',
  });
  expect(compressed(304, { etag: '"1"' }, '"0", W/"1"')).toEqual({
    isCompressed: false,
    head: 'etag W/"1" Vary Accept-Encoding',
  });
  expect(compressed(304, { etag: '"1"', vary: 'accept-encoding' }, '"1"')).toEqual({
    isCompressed: false,
    head: 'etag "1" vary accept-encoding',
  });
  expect(compressHead(200, ['content-type', 'text/css'], undefined).headers).toContain('Accept-Encoding');
  expect(withStrongTags('W/"a, b", "c"')).toBe('W/"a, b", "a, b", "c"');
});

test('long and short responses arrive intact with `compress`, and unchanged without it', async () => {
  const bodies: Readonly<Record<string, string>> = {
    short: 'é'.repeat(1_000),
    large: 'è'.repeat(1_000_000),
    long: Array.from({ length: 100_000 }, (_, number) => `line ${number}`).join('\n'),
  };
  const instance = await startInstance(({ url = '', headers }, response) => {
    const body = bodies[url.slice(3)] ?? '';
    response.writeHead(headers['if-none-match']?.includes(', "1"') === true ? 304 : 200, {
      'content-type': 'text/plain',
      etag: '"1"',
      ...(url.length % 2 === 0 && { 'content-length': Buffer.byteLength(body) }),
    });
    response.end(response.statusCode === 304 ? '' : body);
  });
  const url = await startBySettings({
    routes: [
      { path: '/a/*', to: 'a', compress: true },
      { path: '/b/*', to: 'a' },
    ],
    services: { a: { urls: [instance] } },
  });
  const get = async (path: string, headers: Readonly<Record<string, string>>): Promise<IncomingMessage> =>
    new Promise((resolve, reject) => {
      ask(`${url}${path}`, { headers }, resolve).on('error', reject).end();
    });
  for (const [name, body] of Object.entries(bodies)) {
    const gzip = await get(`/a/${name}`, { 'accept-encoding': 'gzip' });
    expect(gzip.headers).toMatchObject({
      'content-encoding': 'gzip',
      etag: 'W/"1"',
      vary: 'Accept-Encoding',
    });
    expect(gunzipSync(await buffer(gzip)).toString()).toBe(body);
    const brotli = await get(`/a/${name}`, { 'accept-encoding': 'br' });
    expect(brotliDecompressSync(await buffer(brotli)).toString()).toBe(body);
    for (const [path, accepted] of [
      [`/a/${name}`, 'identity'],
      [`/b/${name}`, 'gzip'],
    ] as const) {
      const plain = await get(path, { 'accept-encoding': accepted });
      expect(plain.headers).toMatchObject({ etag: '"1"' });
      expect((await buffer(plain)).toString()).toBe(body);
    }
  }
  const known = await get('/a/short', { 'accept-encoding': 'gzip', 'if-none-match': 'W/"1"' });
  expect([known.statusCode, known.headers]).toMatchObject([304, { etag: 'W/"1"', vary: 'Accept-Encoding' }]);
});

test('each chunk of a stream arrives immediately, and a client that disconnects leaks nothing', async () => {
  let serviceResponse: ServerResponse | undefined;
  const instance = await startInstance((_, response) => {
    response.writeHead(200, { 'content-type': 'application/x-ndjson' });
    serviceResponse = response;
    response.write('{"first":1}\n');
  });
  const url = await startBySettings({
    routes: [{ to: 'a', compress: true }],
    services: { a: { urls: [instance] } },
  });
  const response = await new Promise<IncomingMessage>((resolve) => {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    ask(url, { headers: { 'accept-encoding': 'gzip' }, signal }, resolve).end();
  });
  const chunks = response[Symbol.asyncIterator]();
  const bytes: Buffer[] = [];
  const read = async (part: string): Promise<void> => {
    while (!textOf(bytes).includes(part)) bytes.push(((await chunks.next()) as { value: Buffer }).value);
  };
  await read('{"first":1}\n');
  serviceResponse?.write('{"second":2}\n');
  await read('{"second":2}\n');
  response.destroy();
  await untilIdle(url);
  await until('the end of the stream', () => serviceResponse?.closed === true);
});

test('when the compression budget is exhausted, further responses are sent uncompressed', async () => {
  const instance = await startInstance((_, response) => {
    response.writeHead(200, { 'content-type': 'text/css' }).write('a');
  });
  const settings = { services: { a: [instance] }, route: { filters: { compresses: true } } };
  const { url } = await startGateway(settings, { limits: { compressedAnswersMax: 1 } });
  const open = (): PlainClient =>
    new PlainClient(url).send('GET /a HTTP/1.1\r\nHost: a\r\nAccept-Encoding: gzip\r\n\r\n');
  const first = open();
  expect(await first.until('\r\n\r\n')).toContain('gzip');
  const second = open();
  expect(await second.until('\r\n\r\n')).toContain('Vary: Accept-Encoding');
  expect(second.text).not.toContain('gzip');
  for (const { socket } of [first, second]) socket.destroy();
  await untilIdle(url);
  const third = open();
  expect(await third.until('\r\n\r\n')).toContain('gzip');
  third.socket.destroy();
});

/** Decompresses a stream that is still open. */
function textOf(bytes: readonly Buffer[]): string {
  if (bytes.length === 0) return '';
  return gunzipSync(Buffer.concat(bytes), { finishFlush: 2 }).toString();
}
