/** Issues reported against other gateways about instances that die, and how this gateway behaves instead. */

import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { until } from '../../../support/until.ts';
import { Callers } from './callers.ts';
import { GatewayDeployment } from './gateway-deployment.ts';
import { startInstances, TIMEOUT_MS, useGatewayDeployment } from './gateway-fixture.ts';

const shared = useGatewayDeployment();

// "Sticky sessions stick to dead instances": traefik#1299, #2192, #5177; kong#7169
test('with sticky sessions, a client gets another instance as soon as its own is killed', async () => {
  const { deployment } = shared;
  const instances = await startInstances(deployment, 'sticky', ['one', 'two', 'three']);
  await deployment.apply({
    routes: [{ path: '/sticky', to: 'sticky' }],
    services: { sticky: { sticky: true } },
  });
  const url = `${deployment.url}/sticky`;
  const first = await fetch(url);
  const cookie = first.headers.get('set-cookie')?.split(';', 1)[0] ?? '';
  const id = await first.text();
  const again = (): Promise<Response> => fetch(url, { method: 'POST', body: 'x', headers: { cookie } });
  for (let round = 0; round < 20; round++) expect(await (await again()).text()).toBe(id);
  await killed(instances.get(id));
  const next = await again();
  expect(next.status).toBe(200);
  expect(await next.text()).not.toBe(id);
  expect(next.headers.get('set-cookie')).toMatch(/^kvorum-/);
});

/** Requests that a gateway may retry. */
const RETRYABLE: readonly RequestInit[] = [
  {},
  { method: 'POST', body: 'x', headers: { 'idempotency-key': '1' } },
];

// "Dead instances stay in the list": traefik#2552, #8207; apisix#11144, #12283
test('without the store, the circuit breaker ejects a dead instance after at most 5 errors', async () => {
  await using deployment = await GatewayDeployment.start();
  const { url, first: gateway, cluster } = deployment;
  const instances = await startInstances(deployment, 'a', ['one', 'two', 'three']);
  // Round-robin makes sure that every instance gets requests, including the failing one.
  await deployment.apply({ routes: [{ path: '/a', to: 'a' }], services: { a: { balance: 'round-robin' } } });
  const seen = new Set<string>();
  const ask = async (request: RequestInit = {}): Promise<void> => {
    const response = await fetch(`${url}/a`, request);
    expect(response.status).toBe(200);
    seen.add(await response.text());
  };
  await Promise.all(cluster.living.map((id) => cluster.kill(id)));
  await until({ what: 'all instances, without the store', timeoutMs: TIMEOUT_MS }, async () => {
    await ask();
    return seen.size === 3 && (await gateway.report()).storeAway ? true : undefined;
  });
  // With the store down, the registry cannot remove the instance.
  await killed(instances.get('one'));
  await until({ what: 'the end of requests to it', timeoutMs: TIMEOUT_MS }, async () => {
    for (const request of RETRYABLE) await ask(request);
    const { states } = await gateway.report();
    return states.some(({ instance, isUsed }) => instance === 'one' && !isUsed);
  });
  expect(await gateway.metric('kvorum_gateway_retries_total{service="a"}')).toBeLessThanOrEqual(5);
  const callers = new Callers(`${url}/a`, [{}, { method: 'POST', body: 'x' }]);
  await Promise.all([callers.more('two'), callers.more('three')]);
  expect(await callers.stop()).toEqual([]);
});

async function killed(instance: ChildProcess | undefined): Promise<void> {
  if (instance === undefined) throw new Error('the instance was started here');
  const ended = once(instance, 'exit');
  instance.kill('SIGKILL');
  await ended;
}
