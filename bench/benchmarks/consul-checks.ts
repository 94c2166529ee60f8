import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Bench, Measurements, Benchmark } from '../benchmark.ts';
import { HttpCaller } from '../measure/http-caller.ts';
import { usageOf } from '../measure/usage.ts';
import { ConsulTarget } from '../targets/consul.ts';

const CHECKS = 10_000;
const CHECKS_QUICK = 20;
const INTERVAL_MS = 10_000;
const REGISTRATIONS_IN_FLIGHT = 64;

/** Measures the fraction of a core that the agent needs to health-check 10,000 services every ten seconds. */
export const CONSUL_CHECKS_BENCHMARK: Benchmark = {
  name: 'consul-checks',
  asks: `${CHECKS} HTTP checks, each every ${INTERVAL_MS / 1_000} s`,
  bars: [{ figure: 'corePercent', wants: 'at most', bar: 50, unit: ' % of a core' }],
  begin: async (bench) => {
    const target = await bench.start(await ConsulTarget.create(bench.nextPort()));
    const service = createServer((_, response) => response.end());
    service.listen(0, '127.0.0.1');
    await once(service, 'listening');
    // Do not keep the process alive: it should exit once all targets are stopped.
    service.unref();
    await registerAll(target, (service.address() as AddressInfo).port, bench.isQuick ? CHECKS_QUICK : CHECKS);
    return [{ name: target.name, measure: () => measure(target, bench) }];
  },
};

async function registerAll({ url }: ConsulTarget, port: number, count: number): Promise<void> {
  const caller = new HttpCaller(url, REGISTRATIONS_IN_FLIGHT);
  let next = 0;
  const worker = async (): Promise<void> => {
    for (let at = next++; at < count; at = next++)
      await caller.post('/v1/agent/service/register', {
        Name: `service-${at % 100}`,
        ID: `i${at}`,
        Port: port,
        Check: { HTTP: `http://127.0.0.1:${port}/${at}`, Interval: `${INTERVAL_MS}ms`, Status: 'passing' },
      });
  };
  await Promise.all(Array.from({ length: REGISTRATIONS_IN_FLIGHT }, worker));
}

async function measure({ pids }: ConsulTarget, { isQuick }: Bench): Promise<Measurements> {
  const intervals = isQuick ? 0.1 : 3;
  // Wait for one interval, so that every check has run once before the measurement starts.
  await sleep(isQuick ? 0 : INTERVAL_MS);
  const before = usageOf(pids)?.cpuSeconds ?? Number.NaN;
  await sleep(intervals * INTERVAL_MS);
  const { cpuSeconds = Number.NaN, rssMib = Number.NaN } = usageOf(pids) ?? {};
  return { corePercent: ((cpuSeconds - before) / ((intervals * INTERVAL_MS) / 1_000)) * 100, rssMib };
}
