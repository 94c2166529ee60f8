/**
 * A rollout of one large service must not affect the clients of another service. The times are only printed, since they
 * depend on the host. `test/service/instance-feed.io.test.ts` counts the updates that a rollout causes.
 */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { startInstance } from '../../../apps/gateway/proxy/gateway-fixture.ts';
import { until } from '../../../support/until.ts';
import { TIMEOUT_MS, useGatewayDeployment } from './gateway-fixture.ts';

const shared = useGatewayDeployment();

const INSTANCES = 3_000;
/** Number of instances that are replaced concurrently. */
const CONCURRENCY = 32;

interface Latencies {
  readonly visits: number;
  readonly failures: readonly string[];
  readonly p99Ms: number;
  readonly maxMs: number;
}

/** Script that requests each URL every 20 ms until its stdin closes, and then prints the latencies. */
const CLIENT_SCRIPT = `
  import { Agent, get } from 'node:http';
  const agent = new Agent({ keepAlive: true });
  const all = process.argv.slice(1).map((url) => ({ url, times: [], failures: [] }));
  const visit = ({ url, times, failures }) => new Promise((resolve) => {
    const startMs = performance.now();
    const fail = (error) => resolve(failures.push(String(error)));
    get(url, { agent }, (answer) => {
      if (answer.statusCode !== 200) failures.push(String(answer.statusCode));
      answer.resume().on('error', fail).on('end', () => resolve(times.push(performance.now() - startMs)));
    }).on('error', fail);
  });
  const open = new Set();
  const timer = setInterval(() => {
    for (const each of all) {
      const visited = visit(each).finally(() => open.delete(visited));
      open.add(visited);
    }
  }, 20);
  process.stdin.resume().on('end', async () => {
    clearInterval(timer);
    await Promise.all(open);
    console.log(JSON.stringify(all.map(({ times, failures }) => {
      const sorted = times.sort((one, other) => one - other).map(Math.round);
      return { visits: sorted.length, failures, p99Ms: sorted[Math.floor(sorted.length * 0.99)], maxMs: sorted.at(-1) };
    })));
    process.exit();
  });`;

/** Starts sending requests to each URL. Returns a function that stops them and reports their latencies. */
function startClients(urls: readonly string[]): () => Promise<readonly Latencies[]> {
  const child = spawn(process.execPath, ['--input-type=module', '-e', CLIENT_SCRIPT, ...urls], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  let output = '';
  child.stdout.on('data', (bytes: Buffer) => (output += bytes.toString()));
  return async () => {
    child.stdin.end();
    await once(child, 'close');
    return JSON.parse(output) as readonly Latencies[];
  };
}

test('clients of one service are unaffected while 3,000 instances of another are replaced', async () => {
  const { deployment } = shared;
  const shop = await startInstance((_, response) => void response.end('shop'));
  const crowd = await Promise.all(
    Array.from({ length: 50 }, () => startInstance((_, response) => void response.end('crowd'))),
  );
  const { registry } = deployment.client;
  const register = (id: number): Promise<unknown> => {
    const port = Number(new URL(crowd[id % crowd.length] ?? '').port);
    return registry.registerOnce({
      service: 'crowd',
      id: `crowd-${id}`,
      address: '127.0.0.1',
      port,
      ttlMs: 600_000,
    });
  };
  /** Runs an action for each instance number, with limited concurrency. */
  const forEach = async (act: (at: number) => Promise<unknown>): Promise<void> => {
    let next = 0;
    const work = async (): Promise<void> => {
      while (next < INSTANCES) await act(next++);
    };
    await Promise.all(Array.from({ length: CONCURRENCY }, work));
  };
  await forEach(register);
  await deployment.apply({
    routes: ['shop', 'crowd'].map((to) => ({ path: `/${to}`, to })),
    services: { shop: { urls: [shop] } },
  });
  const endVisits = startClients([`${deployment.url}/shop`, `${deployment.url}/crowd`, shop]);
  const before = await deployment.first.holdings();
  const startMs = performance.now();
  await forEach(async (at) => {
    await register(at + INSTANCES);
    await registry.deregister('crowd', `crowd-${at}`);
  });
  const durationMs = Math.round(performance.now() - startMs);
  await until({ what: 'the end of the news', timeoutMs: TIMEOUT_MS }, async () => {
    const { states } = await deployment.first.report();
    const ids = new Set(states.map(({ instance }) => instance));
    const isFinished = ids.has(`crowd-${2 * INSTANCES - 1}`) && !ids.has(`crowd-${INSTANCES - 1}`);
    return isFinished || undefined;
  });
  const workMs = Math.round((await deployment.first.holdings()).processorMs - before.processorMs);
  const [visitors, ofCrowd, direct] = await endVisits();
  console.info(`${INSTANCES} instances were replaced`, {
    tookMs: durationMs,
    workMs,
    visitors,
    ofCrowd,
    direct,
  });
  expect([visitors?.failures, ofCrowd?.failures]).toEqual([[], []]);
});
