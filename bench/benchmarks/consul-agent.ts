import { createSocket } from 'node:dgram';
import { Agent, get } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitUntil } from '../../cluster/wait-until.ts';
import { DAY_MS } from '../../src/lib/base/time-units.ts';
import type { Bench, Measurements, Benchmark } from '../benchmark.ts';
import { Latencies } from '../measure/latencies.ts';
import { usageOf } from '../measure/usage.ts';
import { ConsulTarget } from '../targets/consul.ts';

const SERVICES = 500;
const INSTANCES = 20;
/** Two blocking queries wait on each service. */
const BLOCKING_QUERIES = 1_000;
const CHANGES = 50;
const QUERIES_IN_FLIGHT = 64;
/** Time within which blocking queries that are woken by mistake would return. */
const QUIET_MS = 500;

/** Measures the agent's blocking queries and DNS, with 10,000 instances of 500 services. */
export const CONSUL_AGENT_BENCHMARK: Benchmark = {
  name: 'consul-agent',
  asks: `${BLOCKING_QUERIES} blocking queries, and DNS, with ${SERVICES * INSTANCES} instances of ${SERVICES} services`,
  bars: [
    { figure: 'wakeMs', wants: 'at most', bar: 100, unit: ' ms' },
    { figure: 'wokenOthers', wants: 'at most', bar: 0, unit: ' requests' },
    { figure: 'questionsPerCore', wants: 'at least', bar: 20_000, unit: '/s' },
    { figure: 'rssMib', wants: 'at most', bar: 200, unit: ' MiB' },
  ],
  begin: async (bench) => {
    const target = await bench.start(await ConsulTarget.create(bench.nextPort()));
    const services = Array.from({ length: bench.isQuick ? 5 : SERVICES }, (_, at) => `service-${at}`);
    for (const service of services)
      await Promise.all(Array.from({ length: INSTANCES }, (_, at) => register(target, service, at, 0)));
    await untilKnown(target, services);
    return [{ name: target.name, measure: () => measure(target, services, bench) }];
  },
};

async function register(target: ConsulTarget, service: string, at: number, change: number): Promise<void> {
  await target.store.client.registry.registerOnce({
    service,
    id: `i${at}`,
    address: `10.0.${at}.1`,
    port: 8_000 + at,
    ttlMs: DAY_MS,
    meta: { change: String(change) },
  });
}

function untilKnown(target: ConsulTarget, services: readonly string[]): Promise<boolean> {
  return waitUntil({ what: 'all services at the agent', timeoutMs: 60_000 }, async () => {
    const response = await fetch(`${target.url}/v1/catalog/services`);
    return Object.keys((await response.json()) as object).length > services.length ? true : undefined;
  });
}

async function measure(
  target: ConsulTarget,
  services: readonly string[],
  bench: Bench,
): Promise<Measurements> {
  const waits = await measureBlockingQueries(target, services, bench.isQuick ? 2 : CHANGES);
  const questionsPerCore = await measureDns(target, services, bench.durationMs);
  return { ...waits, questionsPerCore, rssMib: usageOf(target.pids)?.rssMib ?? Number.NaN };
}

/** Opens blocking queries on every service, and changes one service after another. */
async function measureBlockingQueries(
  target: ConsulTarget,
  services: readonly string[],
  changes: number,
): Promise<Measurements> {
  const agent = new Agent({ keepAlive: true, maxSockets: BLOCKING_QUERIES * 2 });
  const latencies = new Latencies();
  let returned = 0;
  let changedMs = 0;
  const ask = (path: string): Promise<number> =>
    new Promise((resolve, reject) => {
      get(new URL(path, target.url), { agent }, (response) => {
        response.resume().on('end', () => resolve(Number(response.headers['x-consul-index'])));
      }).on('error', reject);
    });
  const wait = async (service: string, index: number): Promise<void> => {
    await ask(`/v1/health/service/${service}?index=${index}&wait=10m`);
    returned++;
    latencies.record(performance.now() - changedMs);
  };
  const watchedServices = Array.from(
    { length: BLOCKING_QUERIES },
    (_, at) => services[at % services.length] ?? '',
  );
  for (const service of watchedServices)
    void wait(service, await ask(`/v1/health/service/${service}`)).catch(() => undefined);
  await sleep(QUIET_MS);
  const queriesPerService = watchedServices.filter((service) => service === services[0]).length;
  returned = 0;
  for (const [at, service] of services.slice(0, changes).entries()) {
    changedMs = performance.now();
    await register(target, service, 0, at + Math.random());
    await waitUntil({ what: 'blocking queries', timeoutMs: 60_000 }, () =>
      returned >= (at + 1) * queriesPerService ? true : undefined,
    );
  }
  await sleep(QUIET_MS);
  agent.destroy();
  return {
    wakeMs: latencies.percentiles.p50Ms,
    wakeP99Ms: latencies.percentiles.p99Ms,
    wokenOthers: returned - changes * queriesPerService,
  };
}

/** Returns the number of DNS queries that the agent serves per second of CPU time. */
async function measureDns(
  { dnsPort, pids }: ConsulTarget,
  services: readonly string[],
  durationMs: number,
): Promise<number> {
  const socket = createSocket('udp4');
  const queries = services.map((service) => dnsQuery(`${service}.service.consul`));
  let responseCount = 0;
  const send = (): void => socket.send(queries[responseCount % queries.length] ?? '', dnsPort, '127.0.0.1');
  socket.on('message', () => {
    responseCount++;
    send();
  });
  for (let at = 0; at < QUERIES_IN_FLIGHT; at++) send();
  await sleep(QUIET_MS);
  const before = usageOf(pids)?.cpuSeconds ?? Number.NaN;
  const countBefore = responseCount;
  await sleep(durationMs);
  const after = usageOf(pids)?.cpuSeconds ?? Number.NaN;
  const countAfter = responseCount;
  socket.close();
  return (countAfter - countBefore) / (after - before);
}

/** Builds a DNS query for addresses, as clients with EDNS send it. */
function dnsQuery(name: string): Buffer {
  const labels = name.split('.').flatMap((label) => [label.length, ...Buffer.from(label)]);
  const opt = [0, 0, 41, 16, 0, 0, 0, 0, 0, 0, 0];
  return Buffer.from([0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1, ...labels, 0, 0, 1, 0, 1, ...opt]);
}
