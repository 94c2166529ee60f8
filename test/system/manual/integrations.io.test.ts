/** Runs the files of the manual's integrations against the real libraries, with two instances of an application. */

import { once } from 'node:events';
import { symlinkSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { rateLimit } from 'express-rate-limit';
import { Keyv } from 'keyv';
import { Server } from 'socket.io';
import { io } from 'socket.io-client';
import { createStorage } from 'unstorage';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { codeBlocks, INTEGRATIONS, ROOT } from './pages.ts';
import { createProject } from './project.ts';

const project = temporaryDirectory();
createProject(project);
for (const name of ['better-auth', 'express-session', 'socket.io-adapter'])
  symlinkSync(join(ROOT, 'node_modules', name), join(project, 'node_modules', name));
for (const { file = '', text } of INTEGRATIONS.flatMap(codeBlocks)) writeFileSync(join(project, file), text);
/** Node itself loads the files, as in a reader's project. */
const load = createRequire(join(project, 'package.json'));
const require = createRequire(import.meta.url);
const [express, session] = [require('express'), require('express-session')];

const cluster = await InProcessCluster.start(1);
const clients = [connect(cluster.address(1)), connect(cluster.address(1))] as const;
const { kv } = clients[0];
afterAll(async () => {
  await Promise.all(clients.map((client) => client.close()));
  await cluster[Symbol.asyncDispose]();
});

async function listen(app?: RequestListener) {
  const server = createServer(app).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

/** Starts an Express application for each client. Returns their URLs. */
async function serveBoth(middleware: (client: object) => unknown, handler: (...args: never[]) => unknown) {
  const apps = await Promise.all(clients.map((client) => listen(express().use(middleware(client), handler))));
  return apps.map(({ url }) => url) as [string, string];
}

test('express-session: instances share a session, which a request renews and a logout deletes', async () => {
  const { sessionStore } = load('./session-store.js');
  const options = { secret: 'secret', resave: false, saveUninitialized: false, cookie: { maxAge: 600_000 } };
  const [one, two] = await serveBoth(
    (client) => session({ ...options, store: sessionStore(client) }),
    (
      request: { url: string; session: { user?: string; destroy(): void } },
      response: { json(body: unknown): void },
    ) => {
      if (request.url === '/login') request.session.user = 'ann';
      if (request.url === '/logout') request.session.destroy();
      response.json(request.session?.user ?? null);
    },
  );
  const login = await fetch(`${one}/login`);
  await login.text();
  const headers = { cookie: login.headers.getSetCookie()[0]?.split(';')[0] ?? '' };
  const userAt = async (url: string) => (await fetch(url, { headers })).json();
  const { key = '' } = (await kv.range({ prefix: 'session/' })).entries[0] ?? {};
  await kv.touch(key, { ttlMs: 300_000 });
  expect(await userAt(two)).toBe('ann');
  expect((await kv.timeToLive(key))?.leftMs).toBeGreaterThan(300_000);
  await userAt(`${two}/logout`);
  expect([await userAt(one), await kv.get(key)]).toEqual([null, undefined]);
});

test('express-session: a request that saves its session after a logout does not restore it', async () => {
  const { sessionStore } = load('./session-store.js');
  const options = { secret: 'secret', resave: false, saveUninitialized: false };
  const [one, two] = await serveBoth(
    (client) => session({ ...options, store: sessionStore(client) }),
    async (
      request: { url: string; session: { visits?: number; destroy(done: () => void): void } },
      response: { json(body: unknown): void },
    ) => {
      if (request.url === '/logout') return request.session.destroy(() => response.json(null));
      if (request.url === '/slow') await visit(`${two}/logout`);
      response.json((request.session.visits = (request.session.visits ?? 0) + 1));
    },
  );
  const first = await fetch(one);
  await first.text();
  const headers = { cookie: first.headers.getSetCookie()[0]?.split(';')[0] ?? '' };
  const visit = async (url: string) => (await fetch(url, { headers })).json();
  expect([await visit(two), await visit(`${one}/slow`), await visit(one)]).toEqual([2, 3, 1]);
});

test('express-session: a session that a quota refuses is an error', async () => {
  const set = promisify(load('./session-store.js').sessionStore(clients[0]).set);
  await clients[0].quotas.set('session/limited', { keysMax: 1 });
  await set('limited1', { cookie: {} });
  await expect(set('limited2', { cookie: {} })).rejects.toThrow('quota');
});

test('express-rate-limit: instances share a limit, which expires with its window', async () => {
  const { rateLimitStore } = load('./rate-limit-store.js');
  const urls = await serveBoth(
    (client) => rateLimit({ windowMs: 600_000, limit: 3, store: rateLimitStore(client) }),
    (_: unknown, response: { end(): void }) => response.end(),
  );
  const responses = await Promise.all([...urls, ...urls, ...urls].map((url) => fetch(url)));
  expect(responses.filter(({ ok }) => ok)).toHaveLength(3);
  const refused = responses.find(({ status }) => status === 429);
  expect(Number(refused?.headers.get('retry-after'))).toBeGreaterThan(300);
  expect((await kv.get('rate/127.0.0.1'))?.expires).toBe(true);
  const store = rateLimitStore(clients[0]);
  await store.resetKey('127.0.0.1');
  await store.decrement('127.0.0.1');
  expect(await kv.count({ prefix: 'rate/' })).toBe(0);
});

test('Keyv: values keep their types and expire, and clear() deletes one namespace', async () => {
  const { keyvStore } = load('./keyv-store.js');
  const open = (namespace: string) =>
    new Keyv({ store: keyvStore(clients[0]), namespace, throwOnErrors: true });
  const [prices, others] = [open('prices'), open('prices2')];
  const value = { cents: 5, image: Buffer.of(0, 255) };
  await Promise.all([prices.set('tea', value), prices.set('brief', 1, 0.5), others.set('tea', false)]);
  expect(await open('prices').get(['tea', 'none'])).toEqual([value, undefined]);
  await expect.poll(() => kv.get('keyv/prices:brief')).toBeUndefined();
  await prices.clear();
  expect([await prices.has('tea'), await others.get('tea')]).toEqual([false, false]);
  expect([await others.delete('tea'), await others.delete('tea')]).toEqual([true, false]);
});

test('unstorage: items are read, listed, expired and cleared', async () => {
  const storage = createStorage({ driver: load('./storage-driver.js').storageDriver(clients[0]) });
  await storage.setItem('users/ann', { age: 30 });
  await storage.setItemRaw('files:logo', Buffer.of(0, 255));
  await storage.setItem('brief', 1, { ttl: 0.001 });
  expect(await storage.getItem('users:ann')).toEqual({ age: 30 });
  expect(await storage.getItemRaw('files:logo')).toEqual(Buffer.of(0, 255));
  expect(await storage.getKeys('users')).toEqual(['users:ann']);
  await expect.poll(() => storage.hasItem('brief')).toBe(false);
  await storage.removeItem('users:ann');
  expect([await storage.getItem('users:ann'), await storage.getKeys()]).toEqual([null, ['files:logo']]);
  await storage.clear();
  expect(await storage.getKeys()).toEqual([]);
});

test("socket.io: a room's messages reach another instance in order, and acknowledgements return", async () => {
  const { socketAdapter } = load('./socket-adapter.js');
  const [one, two] = [await listen(), await listen()];
  const sender = new Server(one.server, { adapter: socketAdapter(clients[0]) });
  const holder = new Server(two.server, { adapter: socketAdapter(clients[1]) });
  holder.on('connection', (socket) => void socket.join('room'));
  const socket = io(two.url, { transports: ['websocket'] });
  onTestFinished(async () => {
    socket.close();
    await Promise.all([sender.close(), holder.close()]);
  });
  const received: unknown[] = [];
  socket.on('message', (message) => received.push(message)).on('ask', (reply) => reply('here'));
  await expect.poll(() => sender.in('room').fetchSockets()).toHaveLength(1);
  const messages = [Buffer.of(0, 255), ...Array.from({ length: 100 }, (_, n) => ({ n }))];
  sender.to('other room').emit('message', 'not for it');
  for (const message of messages) sender.to('room').emit('message', message);
  class User {
    name = 'Ann';
    passwordHash = 'secret';
    toJSON() {
      return { name: this.name };
    }
  }
  const objects = [{ users: [new User()] }, { at: new Date(0), n: null, method: () => 1 }];
  for (const message of objects) sender.emit('message', message);
  expect(await sender.timeout(60_000).emitWithAck('ask')).toEqual(['here']);
  expect(received).toEqual([...messages, ...JSON.parse(JSON.stringify(objects))]);
});

test('better-auth: a user signs up at one instance, and signs in at another', async () => {
  vi.stubEnv('BETTER_AUTH_URL', 'http://127.0.0.1');
  onTestFinished(() => void vi.unstubAllEnvs());
  const { createAuth } = load('./auth.js');
  const body = { name: 'Ann', email: 'ann@example.com', password: 'a long password' };
  const { user } = await createAuth(clients[0]).api.signUpEmail({ body });
  expect((await createAuth(clients[1]).api.signInEmail({ body })).user.id).toBe(user.id);
});

test('express-session: a save keeps the whole lifetime, although the stored cookie has counted down', async () => {
  const store = load('./session-store.js').sessionStore(clients[0]);
  for (const originalMaxAge of [3_600_000, null, false]) {
    await promisify(store.set)('rolling', { cookie: { maxAge: -1, originalMaxAge } });
    expect((await kv.timeToLive('session/rolling'))?.leftMs).toBeGreaterThan(3_000_000);
  }
  await kv.delete('session/rolling');
});

test('express-session: a session ends at its last renewed deadline, even if its key remains', async () => {
  const store = load('./session-store.js').sessionStore(clients[0]);
  const data = { cookie: { originalMaxAge: 3_600_000 }, user: 'ann' };
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const getAfter = (ms: number) => {
    vi.setSystemTime(Date.now() + ms);
    return promisify(store.get)('dated');
  };
  await promisify(store.set)('dated', data);
  expect(await getAfter(3_000_000)).toMatchObject(data);
  await promisify(store.touch)('dated', { ...data, user: 'outdated' });
  expect(await getAfter(3_000_000)).toMatchObject(data);
  expect(await getAfter(600_000)).toBeNull();
  await kv.delete('session/dated');
});
