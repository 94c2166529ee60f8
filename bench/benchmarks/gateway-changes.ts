import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { retry, sleep } from '../../src/lib/process/retry.ts';
import type { Bench, Measurements, Benchmark } from '../benchmark.ts';
import { HttpCaller } from '../measure/http-caller.ts';
import { runPaced } from '../measure/paced-load.ts';
import { HttpFront } from '../targets/http-front.ts';

const ROUTES = 1_000;
const REQUESTS_PER_SECOND = 1_000;
const CONNECTIONS = 64;
const CHANGE_MS = 1_000;
/** Duration of a round, which is long enough for ten changes. */
const ROUND_MS = 10_000;

/** Measures whether configuration changes of the gateway affect request latency. */
export const GATEWAY_CHANGES_BENCHMARK: Benchmark = {
  name: 'gateway-changes',
  asks: 'requests through a gateway with 1,000 routes, while one changes every second, and while none does',
  bars: [{ figure: 'p99Ms', over: 'without', wants: 'at most', bar: 1.5 }],
  rounds: 5,
  begin: async (bench) => {
    const service = await startService();
    const args = ['gateway', 'start', '--port', '0', '--log', 'errors'];
    const target = await bench.start(await HttpFront.create({ firstPort: bench.nextPort() }, args));
    const { gateway } = target.store.client;
    let revision = 0;
    const change = async (): Promise<void> => {
      const result = await gateway.apply(settingsOf(service, revision), { base: revision });
      if (result.kind === 'refused') throw new Error(`the configuration was rejected: ${result.reason}`);
      ({ revision } = result);
    };
    // The baseline writes the same configuration to a plain key. The nodes share the CPUs with the gateway, so they
    // must have the same work with and without configuration changes.
    const putPlainKey = async (): Promise<void> => {
      await target.store.client.kv.put('settings', JSON.stringify(settingsOf(service, revision)));
    };
    await change();
    const caller = new HttpCaller(target.url, CONNECTIONS);
    const send = async (sequence: number): Promise<void> => {
      await caller.post(`/service-${sequence % ROUTES}/1`, {});
    };
    await untilServed(send);
    if (!bench.isQuick) await measure(send, putPlainKey, bench);
    const measureWith = (action: () => Promise<void>) => (): Promise<Measurements> =>
      measure(send, action, bench);
    return [
      { name: 'kvorum', measure: measureWith(change) },
      { name: 'without', measure: measureWith(putPlainKey) },
    ];
  },
};

/** Sends requests at a fixed rate, and calls `action` every second. */
async function measure(
  send: (sequence: number) => Promise<void>,
  action: () => Promise<void>,
  { isQuick }: Bench,
): Promise<Measurements> {
  const endMs = performance.now() + (isQuick ? CHANGE_MS : ROUND_MS);
  const isFinished = (): boolean => performance.now() >= endMs;
  const requests = runPaced(send, REQUESTS_PER_SECOND, isFinished);
  while (!isFinished()) {
    await action();
    await sleep(CHANGE_MS);
  }
  const { operations: _, ...measurements } = await requests;
  return { ...measurements };
}

async function startService(): Promise<Server> {
  const service = createServer((request, response) => {
    request.resume().on('end', () => response.end('{}'));
  });
  service.keepAliveTimeout = 60_000;
  service.listen(0, '127.0.0.1');
  await once(service, 'listening');
  // Do not keep the process alive: it should exit once all targets are stopped.
  return service.unref();
}

/** Returns a configuration in which one route differs from the previous revision. */
function settingsOf(service: Server, revision: number): object {
  const { port } = service.address() as AddressInfo;
  return {
    shop: false,
    routes: Array.from({ length: ROUTES }, (_, at) => ({
      path: `/service-${at}/*`,
      to: 'service',
      timeout: at === revision % ROUTES ? '3s' : '10s',
    })),
    services: { service: { urls: [`http://127.0.0.1:${port}`] } },
  };
}

/** Waits until the gateway has loaded the first configuration. */
async function untilServed(send: (sequence: number) => Promise<void>): Promise<void> {
  await retry({ delayMs: 50 }, () => send(0));
}
