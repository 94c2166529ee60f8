/** Issues reported against other gateways about services that move, and how this gateway behaves instead. */

import { once } from 'node:events';
import { expect, test } from 'vitest';
import { Callers } from './callers.ts';
import { startInstances, useGatewayDeployment } from './gateway-fixture.ts';

const shared = useGatewayDeployment();

// "There is no discovery of instances": http-proxy-middleware#883; fastify-reply-from#208
test('the gateway discovers two instances without an address in its configuration', async () => {
  const { deployment } = shared;
  await startInstances(deployment, 'search', ['one', 'two']);
  await deployment.apply({ routes: [{ path: '/search/*', to: 'search' }] });
  const callers = new Callers(`${deployment.url}/search/shoes`, [{}]);
  await Promise.all([callers.more('one'), callers.more('two')]);
  expect(await callers.stop()).toEqual([]);
});

// "A rolling update causes 502": traefik#41, #1480, #4452, #7373
test('no request fails while three instances are replaced under load', async () => {
  const { deployment } = shared;
  const old = await startInstances(deployment, 'rolling', ['old-0', 'old-1', 'old-2']);
  await deployment.apply({ routes: [{ path: '/rolling', to: 'rolling' }] });
  const callers = new Callers(`${deployment.url}/rolling`, [{}, { method: 'POST', body: 'x' }]);
  for (const [at, instance] of [...old.values()].entries()) {
    await callers.more(`old-${at}`);
    await startInstances(deployment, 'rolling', [`new-${at}`]);
    await callers.more(`new-${at}`);
    const ended = once(instance, 'exit');
    instance.kill('SIGTERM');
    expect(await ended).toEqual([0, null]);
  }
  await callers.more('new-0');
  expect(await callers.stop()).toEqual([]);
});
