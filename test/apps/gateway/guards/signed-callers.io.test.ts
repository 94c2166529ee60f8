import { createHash, createHmac } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { connect, createServer } from 'node:http2';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import {
  Client as GrpcClient,
  credentials,
  type handleUnaryCall,
  Metadata,
  Server as GrpcServer,
  ServerCredentials,
} from '@grpc/grpc-js';
import { expect, onTestFinished, test, vi } from 'vitest';
import { readKeys } from '../../../../src/client/auth/signing-keys.ts';
import { signCallerHeaders } from '../../../../src/service/caller.ts';
import { callerOf, type GatewayCaller, join as joinRegistry } from '../../../../src/service/join.ts';
import { SharedKeys } from '../../../../src/service/shared-keys.ts';
import { clientOf, setUp } from '../../../client/fixture.ts';
import { startService, urlOf } from '../../../service/fixture.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { bearer, startGate, type TestGate } from './guard-fixture.ts';

const KEY = 'a-key-of-thirty-two-characters-or-more';
const HEADER = 'x-kvorum-caller';
const SIGNATURE = 'x-kvorum-caller-signature';
const KEYS = 'kvorum/gateway/keys';
const PUBLIC_KEYS = 'kvorum/gateway/public-keys';
const PRIVATE_KEYS = 'kvorum/gateway/secrets/keys';

type Sealed = Readonly<Record<string, string>>;

async function startKeyGate(peer?: TestGate, keep?: string): Promise<TestGate> {
  const sha256 = createHash('sha256').update(KEY).digest('hex');
  const consumers = { billing: { key: `sha256:${sha256}`, roles: ['staff'] } };
  return startGate({ auth: ['key'] }, { consumers }, peer, keep);
}

/** Returns the signed headers with which a gateway identifies the caller. */
async function sealedBy(gate: TestGate): Promise<Sealed> {
  return (await gate.ask(bearer(KEY))).body.forwarded;
}

/** Starts a service that responds with the caller that it sees. */
async function startOrders({
  client,
}: TestGate): Promise<
  (path: string, headers?: Sealed, method?: string) => Promise<GatewayCaller | 'nobody'>
> {
  const service = await startService({ service: 'orders', store: client }, (request, response) => {
    // Express rewrites the URL like this for handlers mounted under a path.
    const caller = callerOf(request);
    request.url = '/';
    void caller.then((found) => response.end(JSON.stringify(found ?? 'nobody')));
  });
  return async (path, headers = {}, method = 'GET') => {
    const response = await fetch(`${urlOf(service)}${path}`, { method, headers });
    return (await response.json()) as GatewayCaller | 'nobody';
  };
}

test('a service can read the caller whom the gateway has authenticated', async () => {
  const gate = await startKeyGate();
  const ask = await startOrders(gate);
  const caller = { kind: 'consumer', id: 'billing', roles: ['staff'] };
  expect(await ask('/orders/1', await sealedBy(gate))).toEqual(caller);
  const other = await startKeyGate(gate);
  expect(await ask('/orders/1', await sealedBy(other))).toEqual(caller);
});

test('an HTTP/2 service can read the caller too', async () => {
  const gate = await startKeyGate();
  const server = createServer((request, response) => {
    void callerOf(request).then((found) => response.end(found?.id ?? 'nobody'));
  });
  server.listen(0, '127.0.0.1');
  const options = {
    service: 'orders',
    protocol: 'h2',
    store: gate.client,
    signals: false,
    noticeMs: 0,
  } as const;
  const service = await joinRegistry(server, options);
  onTestFinished(() => service.close());
  const session = connect((await service.call('orders').connection()).url);
  const stream = session.request({ ':path': '/orders/1', ...(await sealedBy(gate)) });
  expect(await text(stream)).toBe('billing');
  session.close();
});

async function respondWithCaller(
  ...[call, done]: Parameters<handleUnaryCall<string, string>>
): Promise<void> {
  const caller = await callerOf(call);
  done(null, caller?.id ?? 'nobody');
}

const who: handleUnaryCall<string, string> = (call, done) => void respondWithCaller(call, done);

test('handlers of @grpc/grpc-js can read the caller too', async () => {
  const gate = await startKeyGate();
  await sealedBy(gate);
  const [own] = readKeys((await gate.client.kv.get(PRIVATE_KEYS))?.text());
  if (own === undefined) throw new Error('the store has no private key');
  const text = { serialize: (value: string) => Buffer.from(value), deserialize: String };
  const methods = ['First', 'Second'].map((name) => ({
    path: `/echo.Echo/${name}`,
    requestStream: false,
    responseStream: false,
    requestSerialize: text.serialize,
    requestDeserialize: text.deserialize,
    responseSerialize: text.serialize,
    responseDeserialize: text.deserialize,
  }));
  const server = new GrpcServer();
  const [first, second] = methods;
  if (first === undefined || second === undefined) throw new Error('there are two methods');
  server.addService({ first }, { first: who });
  await promisify(server.bindAsync.bind(server))('127.0.0.1:0', ServerCredentials.createInsecure());
  const options = { service: 'grpc', protocol: 'grpc', store: gate.client, signals: false } as const;
  const service = await joinRegistry(server, { ...options, noticeMs: 0 });
  onTestFinished(() => service.close());
  server.addService({ second }, { second: who });
  const { target } = await service.call('grpc').connection();
  const client = new GrpcClient(target, credentials.createInsecure());
  onTestFinished(() => client.close());
  const caller = { kind: 'consumer', id: 'billing', roles: [] } as const;
  for (const { path } of methods) {
    const ask = (url: string): Promise<unknown> => {
      const sealed = signCallerHeaders(own, caller, { method: 'POST', url });
      const metadata = Metadata.fromHttp2Headers({ ...sealed });
      return new Promise((resolve) =>
        client.makeUnaryRequest(path, text.serialize, text.deserialize, 'x', metadata, (error, response) =>
          resolve(error ?? response),
        ),
      );
    };
    expect(await ask(path)).toBe('billing');
    expect(await ask('/echo.Echo/Other')).toBe('nobody');
  }
});

test('clients cannot forge the caller header, or replay it for another request', async () => {
  const gate = await startKeyGate();
  const ask = await startOrders(gate);
  const both = await sealedBy(gate);
  const { [HEADER]: sealed = '', [SIGNATURE]: signature = '' } = both;
  const [id, payload = '', proof] = sealed.split('.');
  const admin = Buffer.from(payload, 'base64url').toString().replace('staff', 'admin');
  const otherGate = await startKeyGate();
  const forged = [
    `${id}.${Buffer.from(admin).toString('base64url')}.${proof}`,
    Buffer.from(admin).toString('base64url'),
    `${id}.${payload}.`,
    `${id}.${payload}.AAAA`,
    `none.${payload}.${proof}`,
    `${id}.${payload}`,
    `${sealed}, ${sealed}`,
    (await sealedBy(otherGate))[HEADER] ?? '',
    '',
  ].flatMap((header): Sealed[] => [{ [HEADER]: header }, { ...both, [HEADER]: header }]);
  const signatures = ['', 'none', `${id}.AAAA`, `${signature}A`, `${signature}, ${signature}`];
  for (const each of signatures) forged.push({ ...both, [SIGNATURE]: each });
  forged.push({}, { [SIGNATURE]: signature }, { ...both, ...(await sealedBy(otherGate)), [HEADER]: sealed });
  for (const headers of forged) {
    const isRight = headers[SIGNATURE] === signature && headers[HEADER]?.split('.')[1] === payload;
    if (!isRight) expect([headers, await ask('/orders/1', headers)]).toEqual([headers, 'nobody']);
  }
  expect(await ask('/orders/1', both)).toMatchObject({ id: 'billing' });
  expect(await ask('/orders/1', { ...both, [HEADER]: payload })).toMatchObject({ id: 'billing' });
  expect(await ask('/orders/1', { [HEADER]: payload })).toBe('nobody');
  expect(await ask('/orders/1', { [HEADER]: sealed })).toBe('nobody');
  expect(await ask('/orders/2', both)).toBe('nobody');
  expect(await ask('/orders/1?all=1', both)).toBe('nobody');
  expect(await ask('/orders/1', both, 'DELETE')).toBe('nobody');
});

test('a service cannot impersonate a gateway with the keys that services know', async () => {
  const gate = await startKeyGate();
  const ask = await startOrders(gate);
  expect(await ask('/orders/1', await sealedBy(gate))).toMatchObject({ id: 'billing' });
  const { kv } = gate.client;
  const [known] = readKeys((await kv.get(PUBLIC_KEYS))?.text());
  const admin: GatewayCaller = { kind: 'consumer', id: 'billing', roles: ['admin'] };
  if (known === undefined) throw new Error('the store has no public key');
  const line = { method: 'GET', url: '/orders/1' };
  const forged = signCallerHeaders(known, admin, line);
  expect(await ask('/orders/1', forged)).toBe('nobody');
  expect(await ask('/orders/1', { [HEADER]: forged[HEADER] ?? '' })).toBe('nobody');
  expect((await kv.get(PRIVATE_KEYS))?.text()).not.toContain(Buffer.from(known.secret).toString('base64url'));
});

test('a shared secret in the store proves no caller, and a gateway deletes it', async () => {
  const gate = await startKeyGate();
  const [, payload = ''] = (await sealedBy(gate))[HEADER]?.split('.') ?? [];
  const secret = 'A'.repeat(43);
  await gate.client.kv.put(KEYS, `old ${Date.now()} ${secret}`);
  const hmac = createHmac('sha256', Buffer.from(secret, 'base64url')).update(
    `caller\nGET\n/orders/1\n${payload}`,
  );
  const ask = await startOrders(gate);
  expect(await ask('/orders/1', { [HEADER]: `old.${payload}.${hmac.digest('base64url')}` })).toBe('nobody');
  const sealed = await sealedBy(await startKeyGate(gate));
  expect(sealed[HEADER]).toMatch(/^none\.[\w-]+\.none$/);
  expect(await gate.client.kv.get(KEYS)).toBe(undefined);
});

test('a service stops accepting a revoked key after a minute', async () => {
  const { client } = await setUp(1);
  await client.kv.put(KEYS, `old 5 ${'A'.repeat(43)}`);
  const keys = new SharedKeys(client, KEYS);
  expect(await keys.find('old')).toMatchObject({ id: 'old' });
  await client.kv.delete(KEYS);
  expect(await keys.find('old')).toMatchObject({ id: 'old' });
  const laterMs = performance.now() + 60_001;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => laterMs);
  onTestFinished(() => clock.mockRestore());
  expect(await keys.find('old')).toBe(undefined);
});

test('the caller header stays valid during a long request, but not for later requests', async () => {
  const gate = await startKeyGate();
  const sealed = await sealedBy(gate);
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const service = await startService({ service: 'uploads', store: gate.client }, (request, response) => {
    // As if the handler had waited for the whole body.
    vi.setSystemTime(Date.now() + 120_000);
    void callerOf(request).then((caller) => response.end(caller?.id ?? 'nobody'));
  });
  const ask = async (): Promise<string> =>
    (await fetch(`${urlOf(service)}/orders/1`, { headers: sealed })).text();
  expect(await ask()).toBe('billing');
  expect(await ask()).toBe('nobody');
});

test('signing keys that were deleted or corrupted in the store are replaced', async () => {
  const gate = await startKeyGate();
  await sealedBy(gate);
  const { kv } = gate.client;
  expect((await kv.get(PRIVATE_KEYS))?.text()).toMatch(/^[\w-]{8} \d+ [\w-]{43}$/);
  await kv.put(PRIVATE_KEYS, 'no key');
  const other = await startKeyGate(gate);
  const ask = await startOrders(gate);
  expect(await ask('/orders/1', await sealedBy(other))).toMatchObject({ id: 'billing' });
});

test('a service accepts callers from a gateway that started without the store', async () => {
  const directory = temporaryDirectory();
  const keep = join(directory, 'keys.json');
  const gate = await startKeyGate(undefined, keep);
  const ask = await startOrders(gate);
  expect(await ask('/orders/1', await sealedBy(gate))).toMatchObject({ id: 'billing' });
  await expect.poll(() => readdir(directory)).toEqual(['keys.json']);
  gate.cluster.fault = () => 'NO_LEADER';
  const later = await startKeyGate(gate, keep);
  expect(await ask('/orders/1', await sealedBy(later))).toMatchObject({ id: 'billing' });
});

test('a service accepts callers from a gateway that started while the store was slow', async () => {
  const gate = await startGate({});
  const ask = await startOrders(gate);
  let looks = 0;
  gate.cluster.fault = (frame) => {
    if (!JSON.stringify(frame).includes(PUBLIC_KEYS)) return undefined;
    looks++;
    return 'ignore';
  };
  const slow = await startKeyGate(gate);
  const sealed = sealedBy(slow);
  await expect.poll(() => looks).toBeGreaterThan(1);
  gate.cluster.fault = () => undefined;
  expect(await ask('/orders/1', await sealed)).toMatchObject({ id: 'billing' });
});

test('a service accepts a new signing key as soon as it is in the store', async () => {
  const { client } = await setUp(1);
  const keys = new SharedKeys(client, KEYS);
  expect(await keys.find('old')).toBe(undefined);
  await client.kv.put(KEYS, `new 5 ${'A'.repeat(43)}`);
  expect(await keys.find('new')).toMatchObject({ id: 'new' });
});

test('an old signing key is rotated, but remains valid', async () => {
  const gate = await startGate({});
  const secret = 'A'.repeat(43);
  await gate.client.kv.put(PRIVATE_KEYS, `old 5 ${secret}`);
  const later = await startKeyGate(gate);
  await sealedBy(later);
  const lines = (await gate.client.kv.get(PRIVATE_KEYS))?.text().split('\n');
  expect([lines?.length, lines?.[1]]).toEqual([2, `old 5 ${secret}`]);
});

test('a sticky cookie does not reveal the instance, and clients cannot forge one', async () => {
  const gate = await startKeyGate();
  await sealedBy(gate);
  const { stickyCookies } = gate.guard;
  const cookie = stickyCookies.write('orders', 'instance-7');
  expect(cookie).toMatch(/^kvorum-[\w-]+=[\w.-]+; Path=\/; HttpOnly; SameSite=Lax$/);
  const scopes = [{ isSecure: true }, { isSecure: true, isForOtherSites: true }, { isForOtherSites: true }];
  expect(scopes.map((scope) => /SameSite.*/.exec(stickyCookies.write('orders', 'x', scope))?.[0])).toEqual([
    'SameSite=Lax; Secure',
    'SameSite=None; Secure',
    'SameSite=Lax',
  ]);
  const [pair = ''] = cookie.split(';', 1);
  expect(Buffer.from(pair.split('.')[1] ?? '', 'base64url').toString('latin1')).not.toContain('instance');
  expect(stickyCookies.read('orders', `a=b; ${pair}; c=d`)).toBe('instance-7');
  const last = pair.at(-5) === 'A' ? 'B' : 'A';
  const changed = `${pair.slice(0, -5)}${last}${pair.slice(-4)}`;
  const asUsers = pair.replace(/^[^=]+/, stickyCookies.write('users', 'x').split('=')[0] ?? '');
  for (const cookies of ['', 'a=b', changed, asUsers, pair.slice(0, 40), `${pair.split('.')[0]}.`])
    expect(stickyCookies.read('orders', cookies) ?? stickyCookies.read('users', cookies)).toBe(undefined);
  const other = await startKeyGate(gate);
  await sealedBy(other);
  expect(other.guard.stickyCookies.read('orders', pair)).toBe('instance-7');
});

test('a service identifies its first caller without the store', async () => {
  const gate = await startKeyGate();
  const sealed = await sealedBy(gate);
  const client = clientOf(gate.client.endpoints);
  const reads = vi.spyOn(client.kv, 'get');
  const ask = await startOrders({ ...gate, client });
  await expect.poll(() => reads).toHaveResolvedWith(expect.objectContaining({ key: PUBLIC_KEYS }));
  await client.close();
  expect(await ask('/orders/1', sealed)).toMatchObject({ id: 'billing' });
});

test('a preloaded key is renewed before its first use', async () => {
  const { client } = await setUp(1);
  await client.kv.put(KEYS, `old 5 ${'A'.repeat(43)}`);
  const [keys, stop] = [new SharedKeys(client, KEYS), new AbortController()];
  const loading = keys.preload(stop.signal);
  await client.kv.delete(KEYS);
  expect(await keys.find('old')).toBe(undefined);
  stop.abort();
  await loading;
});
