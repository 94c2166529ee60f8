import { once } from 'node:events';
import type { RequestListener, ServerResponse } from 'node:http';
import { connect as openSocket } from 'node:net';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Client, connect } from '../../src/client/client.ts';
import { join } from '../../src/service/join.ts';
import type { JoinOptions, Service } from '../../src/service/join.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { until } from '../support/until.ts';
import { listen } from './fixture.ts';

const TIMEOUT_MS = 60_000;

let cluster: InProcessCluster;
let client: Client;

beforeAll(async () => {
  cluster = await InProcessCluster.start(3);
  client = connect(
    cluster.members.map(({ address }) => address),
    { timeoutMs: TIMEOUT_MS },
  );
  await client.ready();
  const { status } = await statusOf();
  await until(
    'the version of this release',
    async () => (await statusOf()).status.clusterVersion === status.protocol,
  );
});

afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

async function statusOf() {
  const [report] = await client.statusAll();
  if (report === undefined || !('status' in report)) throw new Error('a node does not answer');
  return report;
}

async function start(options: JoinOptions, handler: RequestListener): Promise<Service> {
  return join(await listen(handler), { store: client, signals: false, noticeMs: 100, ...options });
}

function echo(name: string): RequestListener {
  return (request, response) => response.end(`${name} ${request.method} ${request.url}`);
}

test('a service can be discovered and called until it closes', async () => {
  const options = { service: 'users', id: 'one', version: '1.4.0', openapi: '/openapi.json', weight: 2 };
  const users = await start(options, echo('one'));
  expect(await client.registry.lookup('users')).toMatchObject([
    {
      id: 'one',
      ...users.place,
      status: 'passing',
      meta: { version: '1.4.0', openapi: '/openapi.json', weight: '2' },
    },
  ]);
  const orders = await start({ service: 'orders' }, echo('orders'));
  const response = await orders.call('users').fetch('/users/7?full=1', { method: 'DELETE' });
  expect(await response.text()).toBe('one DELETE /users/7?full=1');
  const health = async (path: string): Promise<number> =>
    (await fetch(`http://${users.place.address}:${users.place.port}${path}`)).status;
  expect(await health('/livez')).toBe(200);
  expect(await health('/readyz')).toBe(200);
  await users.close();
  expect(await client.registry.lookup('users')).toEqual([]);
  await expect(orders.call('users').fetch('/')).rejects.toMatchObject({ code: 'NO_INSTANCE' });
  await orders.close();
});

test('an application that closes its server and its service deregisters the service first', async () => {
  const store = connect(cluster.members.map(({ address }) => address));
  const server = await listen(echo('brief'));
  const closed = once(server, 'close').then(() => store.close());
  const brief = await join(server, { service: 'brief', store, signals: false, noticeMs: 0 });
  await Promise.all([closed, brief.close()]);
  expect(await client.registry.lookup('brief')).toEqual([]);
});

test('one server can run several services', async () => {
  const names = ['stamps', 'coins', 'notes'];
  const statuses = async (): Promise<readonly unknown[]> =>
    Promise.all(
      names.map(async (name) => (await client.registry.lookup(name)).map(({ id, status }) => [id, status])),
    );
  const all = await start({ service: [...names, 'coins'], id: 'one' }, echo('all'));
  expect(all).toMatchObject({ name: 'stamps', names, id: 'one' });
  expect(await statuses()).toEqual(names.map(() => [['one', 'passing']]));
  expect(await (await all.call('notes').fetch('/')).text()).toBe('all GET /');
  const seen: unknown[] = [];
  all.onDrain(async () => seen.push(await statuses()));
  await all.close();
  expect(seen).toEqual([names.map(() => [['one', 'draining']])]);
  expect(await statuses()).toEqual([[], [], []]);
});

test('if one service name is rejected, the server joins none of its services', async () => {
  const joining = start({ service: ['good', 'no/slash'] }, echo('x'));
  await expect(joining).rejects.toMatchObject({ code: 'BAD_REQUEST' });
  expect(await client.registry.lookup('good')).toEqual([]);
  await expect(start({ service: [] }, echo('x'))).rejects.toThrow('at least one');
});

test('a path cannot redirect a call to another host', async () => {
  const seen = await start({ service: 'paths' }, echo('own'));
  const paths = seen.call('paths');
  expect(await (await paths.fetch('//example.org/x')).text()).toBe('own GET //example.org/x');
  await expect(paths.fetch('http://example.org/')).rejects.toThrow('must start with a slash');
  await expect(paths.fetch('@example.org/')).rejects.toThrow('must start with a slash');
  await seen.close();
});

test('no request fails while instances are replaced one by one under load', async () => {
  const caller = await start({ service: 'shop-window' }, echo('window'));
  const generation = (name: string): Promise<Service[]> =>
    Promise.all(
      [1, 2, 3].map((id) =>
        start({ service: 'replaced', id: `${name}-${id}`, noticeMs: 1_000 }, (_, response) => {
          setTimeout(() => response.end(name), 5);
        }),
      ),
    );
  const old = await generation('old');
  const responseCounts = new Map<string, number>();
  const load = new AbortController();
  const workers = Array.from({ length: 8 }, async () => {
    while (!load.signal.aborted) {
      const response = await caller.call('replaced').fetch('/', { method: 'POST', body: 'x' });
      const text = `${response.status} ${await response.text()}`;
      responseCounts.set(text, (responseCounts.get(text) ?? 0) + 1);
    }
  });
  const next = await generation('new');
  for (const service of old) await service.close();
  const before = responseCounts.get('200 new') ?? 0;
  await until('answers of the new instances', () => (responseCounts.get('200 new') ?? 0) > before + 50);
  load.abort();
  await Promise.all(workers);
  expect([...responseCounts.keys()].sort()).toEqual(['200 new', '200 old']);
  await Promise.all([...next, caller].map((service) => service.close()));
});

test('no retryable request fails because of a dead instance', async () => {
  const caller = await start({ service: 'caller' }, echo('caller'));
  const alive = await start({ service: 'half-dead', id: 'alive' }, echo('alive'));
  const dead = await listen((request) => request.socket.destroy());
  const { port } = dead.address() as { readonly port: number };
  await client.registry.registerOnce({ service: 'half-dead', id: 'dead', address: '127.0.0.1', port });
  for (let call = 0; call < 30; call++) {
    const response = await caller.call('half-dead').fetch(`/${call}`);
    expect(await response.text()).toBe(`alive GET /${call}`);
  }
  // With its port closed too, nothing is sent to it, so even a POST may be retried.
  dead.close();
  for (let call = 0; call < 30; call++) {
    const response = await caller.call('half-dead').fetch('/', { method: 'POST', body: '{}' });
    expect(response.status).toBe(200);
  }
  await Promise.all([alive, caller].map((service) => service.close()));
});

test('calls propagate the request id, the trace and the remaining time', async () => {
  const seen: Record<string, unknown>[] = [];
  const inner = await start({ service: 'inner' }, ({ headers }, response) => {
    seen.push(headers);
    response.end();
  });
  const traceparent = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';
  const outer = await start({ service: 'outer' }, ({ url }, response) => {
    void outer
      .call('inner')
      .fetch('/', url === '/own' ? { headers: { traceparent } } : {})
      .then(() => response.end());
  });
  await fetch(`http://127.0.0.1:${outer.place.port}/`, {
    headers: { traceparent, 'x-request-id': 'seven', 'x-request-deadline-ms': '9000' },
  });
  expect(seen).toMatchObject([{ traceparent, 'x-request-id': 'seven' }]);
  expect(Number(seen[0]?.['x-request-deadline-ms'])).toBeLessThanOrEqual(9000);
  // `tracestate` is propagated only together with its own trace.
  const ask = async (path: string, parent: string): Promise<unknown> => {
    const headers = { traceparent: parent, tracestate: 'a=1' };
    await fetch(`http://127.0.0.1:${outer.place.port}${path}`, { headers });
    return seen.at(-1)?.['tracestate'];
  };
  expect(await ask('/', traceparent)).toBe('a=1');
  expect(await ask('/', 'forged')).toBeUndefined();
  expect(await ask('/own', traceparent.replace('0af', '1af'))).toBeUndefined();
  await Promise.all([inner, outer].map((service) => service.close()));
});

test('a service gets no requests until it is ready', async () => {
  let isReady = false;
  const service = await start({ service: 'slow-starter', ready: () => isReady }, echo('slow'));
  expect(await client.registry.lookup('slow-starter')).toEqual([]);
  const becomes = (wanted: string): Promise<true> =>
    until(`status ${wanted}`, async () =>
      (await client.registry.lookup('slow-starter')).some(({ status }) => status === wanted),
    );
  isReady = true;
  await becomes('passing');
  isReady = false;
  await becomes('critical');
  isReady = true;
  await becomes('passing');
  await service.close();
});

test('a closing service completes its requests, and runs its drain actions', async () => {
  const waiting: ServerResponse[] = [];
  const service = await start({ service: 'patient' }, (_, response) => {
    waiting.push(response);
  });
  const events: string[] = [];
  service.onDrain(() => events.push('goodbye'));
  const { port } = service.place;
  const request = fetch(`http://127.0.0.1:${port}/`);
  const closing = service.close();
  await until('the goodbye', () => events.length > 0);
  await until('the request', () => waiting[0]?.end('done'));
  expect(await (await request).text()).toBe('done');
  await closing;
  const socket = openSocket(port, '127.0.0.1');
  await expect(once(socket, 'connect')).rejects.toMatchObject({ code: 'ECONNREFUSED' });
});

test('an address that callers cannot reach is rejected', async () => {
  const server = await listen(echo('x'));
  const options = { service: 'x', store: client, signals: false };
  await expect(join(server, { ...options, address: '0.0.0.0:80' })).rejects.toThrow('specify an address');
  await expect(join(server, { ...options, address: 'a b:c' })).rejects.toThrow('host:port');
  await expect(join(server, { ...options, service: 'no/slash' })).rejects.toMatchObject({
    code: 'BAD_REQUEST',
  });
  server.close();
});
