/** Issues reported against other gateways about configuration changes, and how this gateway behaves instead. */

import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { expect, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import type { GatewaySettings } from '../../../../src/routing/gateway-settings.ts';
import { PlainClient, startInstance } from '../../../apps/gateway/proxy/gateway-fixture.ts';
import { Callers } from './callers.ts';
import { startInstances, useGatewayDeployment } from './gateway-fixture.ts';

const shared = useGatewayDeployment(2);

/** Returns a configuration whose only route redirects to a URL that contains a number. */
function numbered(number: number): GatewaySettings {
  return { routes: [{ path: '/number', redirect: `https://example.com/${number}` }] };
}

/** Reads the number from a gateway's {@link numbered} route, without following the redirect. */
async function numberAt(url: string): Promise<number> {
  const response = await fetch(`${url}/number`, { redirect: 'manual' });
  return Number(/\d+$/.exec(response.headers.get('location') ?? '')?.[0]);
}

// "Settings are not checked before they are live": traefik#6451, #6694, #9916, #10804, #11602
test('plan reports a shadowed route, an unknown service and an unauthenticated route', async () => {
  const { deployment } = shared;
  await startInstances(deployment, 'orders', ['one']);
  const before = await deployment.apply(numbered(1));
  const wrong = await deployment.command(
    'plan',
    deployment.write({ routes: [{ path: '/orders/*', to: 'ordres' }] }),
  );
  expect(wrong).toMatchObject({ status: 2, stderr: expect.stringContaining('did you mean `orders`?') });
  const draft: GatewaySettings = {
    routes: [
      { path: '/orders/*', to: 'orders' },
      { path: '/orders/*', method: ['GET', 'POST'], to: 'missing', use: 'staff' },
    ],
    policies: { staff: { auth: 'session' } },
  };
  const { status, stderr } = await deployment.command('plan', deployment.write(draft));
  expect(status).toBe(0);
  expect(stderr).toMatch(/^shadowed: \/orders\/\* loses requests to .+, which is more specific$/m);
  expect(stderr).toMatch(/^open without authentication: \/orders\/\*$/m);
  expect(stderr).toMatch(/^no running instance of: .*\bmissing\b/m);
  expect(stderr).not.toMatch(/^no running instance of: .*\borders\b/m);
  expect((await deployment.client.gateway.read())?.revision).toBe(before);
  expect(await numberAt(deployment.url)).toBe(1);
});

// "There is no way back to earlier settings": apisix#4408; apisix-dashboard#1099, #2537
test('rollback restores the routes of an earlier revision', async () => {
  const { deployment } = shared;
  const wanted = await deployment.apply({
    ...numbered(12),
    routes: [...(numbered(12).routes ?? []), { path: '/old', to: 'old' }],
  });
  const { stdout: shown } = await deployment.command('show');
  for (const number of [13, 14, 15]) await deployment.change(numbered(number));
  expect(await numberAt(deployment.url)).toBe(15);
  expect(await deployment.command('rollback', String(wanted))).toMatchObject({ status: 0 });
  expect((await deployment.command('show')).stdout).toBe(shown);
  for (const { url } of deployment.gateways) expect(await numberAt(url)).toBe(12);
  expect((await deployment.command('explain', 'GET', '/old')).stdout).toMatch(/^to +old$/m);
});

// "Each change needs a restart": krakend-ce#223, #535, #787; lura#108
test('apply updates all running gateways before it exits', async () => {
  const { deployment } = shared;
  for (let number = 1; number <= 3; number++) {
    const applied = await deployment.command('apply', deployment.write(numbered(number)));
    expect(applied.stdout).toContain('2 of 2 gateways');
    for (const { url } of deployment.gateways) expect(await numberAt(url)).toBe(number);
  }
  expect(deployment.gateways.map(({ isRunning }) => isRunning)).toEqual([true, true]);
});

// "Changing a route costs latency": kong#4974, #8318; apisix PR#13073
test('requests continue through 20 changes of 1,000 routes', async () => {
  const { deployment } = shared;
  await startInstances(deployment, 'steady', ['one', 'two']);
  const routes = Array.from({ length: 1_000 }, (_, at) => ({ path: `/steady/${at}/*`, to: 'steady' }));
  await deployment.change({ routes });
  const callers = new Callers(`${deployment.url}/steady/500/x`, [{}, { method: 'POST', body: 'x' }]);
  await callers.more('one');
  for (let number = 0; number < 20; number++) {
    await deployment.change({ routes: [...routes, ...(numbered(number).routes ?? [])] });
    expect(await numberAt(deployment.url)).toBe(number);
  }
  await callers.more('two');
  expect(await callers.stop()).toEqual([]);
});

// "A reload closes WebSockets": caddy#5471, #6420, #7222
test('a WebSocket and an event stream stay open through 100 configuration changes', async () => {
  const { deployment } = shared;
  let stream: ServerResponse | undefined;
  const instance = await startInstance(
    (_, response) => {
      response.writeHead(200, { 'content-type': 'text/event-stream' });
      response.write('data: first\n\n');
      stream = response;
    },
    (server) => {
      const sockets = new WebSocketServer({ server });
      sockets.on('connection', (socket) => socket.on('message', (data) => socket.send(data)));
    },
  );
  await deployment.change({
    routes: [{ path: '/open', to: 'open' }],
    services: { open: { urls: [instance] } },
  });
  const socket = new WebSocket(`${deployment.url.replace('http', 'ws')}/open`);
  await once(socket, 'open');
  const events = new PlainClient(deployment.url).send('GET /open HTTP/1.1\r\nHost: a\r\n\r\n');
  await events.until('data: first');
  // The route is alternately removed and added again.
  const others = [numbered(1), { routes: [{ path: '/open', to: 'other' }] }];
  for (let number = 0; number < 100; number++) {
    await deployment.change(others[number % 2] ?? {});
    const echo = once(socket, 'message') as Promise<[Buffer]>;
    socket.send(`message ${number}`);
    expect(String((await echo)[0])).toBe(`message ${number}`);
    stream?.write(`data: event ${number}\n\n`);
    expect(await events.until(`data: event ${number}\n`)).toContain(`data: event ${number}\n`);
  }
  socket.terminate();
});
