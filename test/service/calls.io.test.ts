import { spawnSync } from 'node:child_process';
import type { RequestListener, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type RemoteRequest, RemoteService } from '../../src/service/calls/remote-service.ts';
import { resultOfError } from '../../src/service/calls/try-instance.ts';
import { clientOf, setUp } from '../client/fixture.ts';
import { collectGarbage } from '../support/garbage.ts';
import { until } from '../support/until.ts';
import { listen } from './fixture.ts';
import { VanishingInstance } from './vanishing-instance.ts';

async function startHandler(handler: RequestListener): Promise<number> {
  const server = await listen(handler);
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

/** Registers an instance for each handler or port, and returns a client for the service. */
async function serve(
  ...instances: readonly (RequestListener | { readonly port: number })[]
): Promise<RemoteService> {
  const { client } = await setUp(1);
  for (const [at, instance] of instances.entries()) {
    const port = typeof instance === 'function' ? await startHandler(instance) : instance.port;
    await client.registry.registerOnce({ service: 'called', id: `${at}`, address: '127.0.0.1', port });
  }
  const service = new RemoteService('called', client.registry);
  onTestFinished(() => service.close());
  return service;
}

async function* chunks(): AsyncGenerator<Buffer> {
  yield Buffer.from('generated');
}

test('a body that can be read only once is not retried after a failure', async () => {
  const bodies: string[] = [];
  const busy: RequestListener = (request, response) => {
    void text(request).then((body) => {
      bodies.push(body);
      response.writeHead(503).end();
    });
  };
  const service = await serve(busy, busy);
  for (const body of [chunks(), Readable.from([Buffer.from('read')])]) {
    const response = await service.fetch('/', { method: 'PUT', body, duplex: 'half' });
    expect(response.status).toBe(503);
  }
  expect(bodies).toEqual(['generated', 'read']);
  // A string body can be retried.
  await service.fetch('/', { method: 'PUT', body: 'text' });
  expect(bodies.slice(2)).toEqual(['text', 'text']);
});

function hang(): void {
  // The instance never responds, so the caller waits.
}

test('calls soon avoid an instance whose host has failed', async () => {
  const instance = new VanishingInstance();
  const port = await instance.start();
  await instance.vanish();
  const service = await serve({ port }, (_, response) => response.end());
  const calls = Array.from({ length: 12 }, () => service.fetch('/', { method: 'POST', timeoutMs: 9_000 }));
  for (const { status } of await Promise.all(calls)) expect(status).toBe(200);
});

test('calls to a failed host are soon retried on another instance', async () => {
  const instance = new VanishingInstance();
  const service = await serve({ port: await instance.start() }, (_, response) => response.end());
  const requestArrived = instance.nextOutput();
  const calls: Promise<Response>[] = [];
  do calls.push(service.fetch('/', { timeoutMs: 60_000 }));
  while ((await Promise.race([requestArrived, sleep(5, 'silent')])) === 'silent');
  await instance.vanish();
  for (const { status } of await Promise.all(calls)) expect(status).toBe(200);
});

test("each instance gets its own connection pool, even on a process's first call", () => {
  const module = new URL('../../src/service/instance-connections.ts', import.meta.url).href;
  const program = `
    import { connectionsTo } from ${JSON.stringify(module)};
    console.log(connectionsTo({ meta: {} })?.constructor.name, connectionsTo({ meta: {} }) === connectionsTo({ meta: {} }));`;
  const { stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', program]);
  expect(String(stdout)).toBe('Agent false\n');
});

test('calls with a short deadline do not open the circuit breaker', async () => {
  const service = await serve(hang, hang);
  const notes = (): string => service.instances.map(({ note = 'well' }) => note.split(' ', 1)[0]).join(' ');
  const call = async (options: () => RemoteRequest): Promise<void> => {
    const calls = Array.from({ length: 20 }, () => service.fetch('/', options()));
    for (const { status } of await Promise.allSettled(calls)) expect(status).toBe('rejected');
  };
  await until('the instances', () => service.instances.length === 2);
  await call(() => ({ signal: AbortSignal.timeout(200) }));
  expect(notes()).toBe('well well');
  // Unlike an abort by the caller, `timeoutMs` counts against the instance.
  await call(() => ({ timeoutMs: 500 }));
  expect(notes()).toMatch(/^(ejected well|well ejected)$/);
});

test('the timeout of a call covers the response headers, but not the body', async () => {
  const held: ServerResponse[] = [];
  const service = await serve(({ url }, response) => {
    response.write('first ');
    if (url === '/held') held.push(response);
    else response.end();
  });
  await until('the instance', () => service.instances.length === 1);
  // The first `fetch` of a process creates a timer that it keeps, which must be a real one.
  await (await service.fetch('/')).text();
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const response = await service.fetch('/held', { timeoutMs: 1_000 });
  await vi.advanceTimersByTimeAsync(1_500);
  await new Promise(setImmediate);
  held[0]?.end('last');
  expect(await response.text()).toBe('first last');
});

test('an aborted signal also aborts the response body', async () => {
  const service = await serve((_, response) => void response.write('first'));
  await until('the instance', () => service.instances.length === 1);
  const response = await service.fetch('/', { signal: AbortSignal.timeout(3_000) });
  // Node throws a different error if the timeout fires before the body is being read.
  const reading = response.text().catch((error: unknown) => error);
  // Nothing references the signal any more, so it could be garbage-collected.
  await collectGarbage();
  expect(await reading).toMatchObject({ name: 'TimeoutError' });
});

test.each([
  ['connect ECONNREFUSED', 'unreachable'],
  ['connect EADDRNOTAVAIL', 'unreachable'],
  ['getaddrinfo ENOTFOUND', 'unreachable'],
  // The instance's host is down, possibly after it processed the request.
  ['read EHOSTUNREACH', 'broken'],
  ['read ETIMEDOUT', 'broken'],
  ['read ECONNRESET', 'broken'],
])('after "%s", an instance counts as %s', (message, expected) => {
  const [syscall, code] = message.split(' ');
  const cause = Object.assign(new Error(message), { syscall, code });
  expect(resultOfError(new TypeError('fetch failed', { cause }))).toBe(expected);
  const all = new AggregateError([cause]);
  expect(resultOfError(new TypeError('fetch failed', { cause: all }))).toBe(expected);
});

test('calls fail fast if the store was unreachable from the start', async () => {
  const nobody = await startHandler(hang);
  const service = new RemoteService('called', clientOf([`127.0.0.1:${nobody}`]).registry);
  onTestFinished(() => service.close());
  await expect(service.fetch('/')).rejects.toMatchObject({ code: 'NO_INSTANCE' });
});
