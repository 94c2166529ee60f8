/**
 * Sporadic 502s from Node services behind any proxy: such a service closes a connection that was idle for 5 s, while
 * the next request may already be in transit.
 */

import { Agent, request as sendRequest } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { SeededRandom } from '../../../../src/lib/base/seeded-random.ts';
import { startInstance } from '../../../apps/gateway/proxy/gateway-fixture.ts';
import { startInstances, useGatewayDeployment } from './gateway-fixture.ts';

const shared = useGatewayDeployment();

const CONNECTIONS = 100;
const DURATION_MS = 60_000;
/** Interval between two requests on a connection, close to Node's keep-alive timeout of 5 s. */
const PAUSE_MS = { min: 4_900, max: 5_100 };

/** Sends requests over one connection for a minute. Returns the outcome of each. */
async function ask(url: string, random: SeededRandom): Promise<readonly string[]> {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  onTestFinished(() => agent.destroy());
  const ends: string[] = [];
  const untilMs = performance.now() + DURATION_MS;
  await sleep(random.integer(0, PAUSE_MS.max));
  while (performance.now() < untilMs) {
    const method = random.pick(['GET', 'POST']);
    const end = new Promise<string>((resolve) => {
      const request = sendRequest(url, { agent, method }, (response: IncomingMessage) => {
        text(response).then(
          () => resolve(`${response.statusCode}`),
          (error: unknown) => resolve(`${method}: ${String(error)}`),
        );
      });
      request.on('error', (error) => resolve(`${method}: ${error.message}`));
      request.end(method === 'POST' ? 'an order' : undefined);
    });
    ends.push(await end);
    await sleep(random.integer(PAUSE_MS.min, PAUSE_MS.max));
  }
  return ends;
}

/** Starts a server with Node's default settings. */
function startPlain(): Promise<string> {
  return startInstance((request, response) => void request.resume().on('end', () => response.end('plain')));
}

// nodejs/node#20256, #59193; taskcluster#6692; growthbook-proxy#134; twentyhq/twenty#22327
test('connections that are idle for 5 s get no error, for either GET or POST', async () => {
  const { deployment } = shared;
  const seed = Number(process.env['SEED']);
  const urls = [await startPlain(), await startPlain()];
  await startInstances(deployment, 'joined', ['one', 'two']);
  const routes = ['plain', 'joined'].map((to) => ({ path: `/${to}`, to }));
  await deployment.apply({ routes, services: { plain: { urls } } });
  const ends = await Promise.all(
    Array.from({ length: 2 * CONNECTIONS }, (_, at) =>
      ask(`${deployment.url}/${at % 2 === 0 ? 'plain' : 'joined'}`, new SeededRandom(seed + at)),
    ),
  );
  expect(ends.flat().length).toBeGreaterThan(2 * CONNECTIONS);
  expect(ends.flat().filter((end) => end !== '200')).toEqual([]);
});
