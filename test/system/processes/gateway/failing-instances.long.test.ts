/** Issues reported against other gateways about instances that fail, and how this gateway behaves instead. */

import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { startInstance } from '../../../apps/gateway/proxy/gateway-fixture.ts';
import { useGatewayDeployment } from './gateway-fixture.ts';

const shared = useGatewayDeployment();

// "A retried POST takes effect twice": traefik#1104, #8990, #4578
test('a POST is not retried if the connection broke after it was sent', async () => {
  const { deployment } = shared;
  const written: string[] = [];
  const start = (): Promise<string> =>
    startInstance((request) => {
      let body = '';
      request.on('data', (bytes: Buffer) => (body += bytes.toString()));
      request.on('end', () => {
        written.push(body);
        request.socket.resetAndDestroy();
      });
    });
  const urls = [await start(), await start()];
  await deployment.apply({ routes: [{ path: '/pay', to: 'payments' }], services: { payments: { urls } } });
  const payments = Array.from({ length: 20 }, () => randomUUID());
  for (const body of payments) {
    const response = await fetch(`${deployment.url}/pay`, { method: 'POST', body });
    expect(response.status).toBe(502);
    expect(await response.json()).toMatchObject({ outcome: 'unknown', retryable: false });
  }
  expect(written).toEqual(payments);
});

// "The instance that fails fast gets the traffic": ingress-nginx#5540; envoy#20907; haproxy#1570; traefik#11840
test('an instance that fails fast gets at most a tenth of the requests', async () => {
  const { deployment } = shared;
  let failures = 0;
  const failing = await startInstance((_, response) => {
    failures++;
    setTimeout(() => response.writeHead(500).end(), 1);
  });
  const slow = [1, 2, 3].map(() => startInstance((_, response) => void setTimeout(() => response.end(), 20)));
  const urls = [failing, ...(await Promise.all(slow))];
  await deployment.apply({ routes: [{ path: '/mixed', to: 'mixed' }], services: { mixed: { urls } } });
  const [callers, each] = [8, 100];
  const load = Array.from({ length: callers }, async () => {
    for (let at = 0; at < each; at++) await (await fetch(`${deployment.url}/mixed`)).text();
  });
  await Promise.all(load);
  expect(failures).toBeLessThanOrEqual((callers * each) / 10);
});
