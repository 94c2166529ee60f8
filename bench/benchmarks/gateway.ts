import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import type { AddressInfo, Server } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Bench, Measurements, Benchmark, Subject } from '../benchmark.ts';
import { hasH2load, readH2load } from '../measure/h2load.ts';
import { usageOf } from '../measure/usage.ts';
import { freePorts } from '../targets/free-ports.ts';
import { hasProxy, PROXY_NAMES, ProxyTarget, type ProxyTask } from '../targets/proxy.ts';

const run = promisify(execFile);
/** Number of requests in flight. In HTTP/1.1 each has its own connection; in HTTP/2, `STREAMS` of them share one. */
const CONNECTIONS = 64;
const STREAMS = 8;
/** Node.js needs a few seconds under load to compile the hot code. */
const WARM_UP_MS = 5_000;
/** Shortest run that is limited by time, and the time after a run's end within which h2load must exit. */
const TIMED_MIN_MS = 1_000;
const EXIT_MS = 60_000;
/** A gRPC message: uncompressed, and three bytes long. */
const MESSAGE = Uint8Array.of(0, 0, 0, 0, 3, 10, 1, 120);
const RESPONSE_BODY = JSON.stringify({ id: 1, text: 'a'.repeat(200) });
/** Each threshold compares the gateway with the fastest of these that ran. */
const PEERS = PROXY_NAMES.filter((name) => name !== 'kvorum');

const DESCRIPTION = 'requests proxied per second of CPU time, with all requests logged';

/**
 * Compares the gateway with nginx and HAProxy on a plain route. The load generator and the service share the CPUs with
 * the proxy, so the request count is divided by the CPU time of the proxy alone.
 */
export const GATEWAY_BENCHMARK: Benchmark = {
  name: 'gateway',
  asks: DESCRIPTION,
  bars: [{ figure: 'perCpuSecond', over: PEERS, wants: 'at least', bar: 0.45 }],
  begin: (bench) => begin(bench, 'http1'),
};

export const GATEWAY_HTTP2_BENCHMARK: Benchmark = {
  name: 'gateway-http2',
  asks: `${DESCRIPTION}, from HTTP/2 clients over TLS to an HTTP/1.1 service`,
  bars: [{ figure: 'perCpuSecond', over: PEERS, wants: 'at least', bar: 0.6 }],
  begin: (bench) => begin(bench, 'http2'),
};

export const GATEWAY_GRPC_BENCHMARK: Benchmark = {
  name: 'gateway-grpc',
  asks: `${DESCRIPTION}, as gRPC calls`,
  bars: [{ figure: 'perCpuSecond', over: PEERS, wants: 'at least', bar: 0.33 }],
  begin: (bench) => begin(bench, 'grpc'),
};

async function begin(bench: Bench, task: ProxyTask): Promise<readonly Subject[]> {
  if (!hasH2load()) {
    bench.note('h2load is not on the PATH, so the gateway is not measured');
    return [];
  }
  const service = await (task === 'grpc' ? startGrpcService() : startService());
  const subjects: Subject[] = [];
  for (const name of PROXY_NAMES) {
    if (!hasProxy(name)) {
      bench.note(`${name} is not on the PATH, so the gateway is not compared with it`);
      continue;
    }
    // The second port must stay free: the gateway gets it as the endpoint of a store that does not exist.
    const [port = 0] = await freePorts(bench.nextPort(), 2);
    const proxy = await bench.start(new ProxyTarget(name, port, service, { task }));
    if (!bench.isQuick) await load(proxy, WARM_UP_MS);
    subjects.push({ name, measure: () => measure(proxy, bench) });
  }
  return subjects;
}

/** Starts a service that responds to every gRPC call with the same message. Returns its port. */
async function startGrpcService(): Promise<number> {
  const service = createHttp2Server((request, response) => {
    request.resume().on('end', () => {
      response.writeHead(200, { 'content-type': 'application/grpc' });
      response.addTrailers({ 'grpc-status': '0' });
      response.end(MESSAGE);
    });
  });
  return portOf(service);
}

/** Starts a service that responds to every request with a small JSON body. Returns its port. */
export async function startService(): Promise<number> {
  const service = createServer((_, response) => {
    response.writeHead(200, { 'content-type': 'application/json', 'content-length': RESPONSE_BODY.length });
    response.end(RESPONSE_BODY);
  });
  service.keepAliveTimeout = 60_000;
  return portOf(service);
}

async function portOf(service: Server): Promise<number> {
  service.listen(0, '127.0.0.1');
  await once(service, 'listening');
  // Do not keep the process alive: it should exit once all targets are stopped.
  service.unref();
  return (service.address() as AddressInfo).port;
}

async function measure(proxy: ProxyTarget, { warmUpMs, durationMs }: Bench): Promise<Measurements> {
  await load(proxy, warmUpMs);
  const before = usageOf(proxy.pids)?.cpuSeconds ?? 0;
  const { perSecond, succeeded } = await load(proxy, durationMs);
  const cpuSeconds = (usageOf(proxy.pids)?.cpuSeconds ?? 0) - before;
  return { perSecond, ...(cpuSeconds > 0 && { perCpuSecond: succeeded / cpuSeconds }) };
}

async function load(
  { name, url, task, directory = '' }: ProxyTarget,
  durationMs: number,
): Promise<{ readonly perSecond: number; readonly succeeded: number }> {
  // Short runs send a fixed number of requests: h2load may never exit if its time ends while it is still connecting.
  const time =
    durationMs < TIMED_MIN_MS ? `--requests=${10 * CONNECTIONS}` : `--duration=${Math.round(durationMs)}ms`;
  const streams = [`--clients=${CONNECTIONS / STREAMS}`, `--max-concurrent-streams=${STREAMS}`];
  const body = join(directory, 'message');
  if (task === 'grpc') await writeFile(body, MESSAGE);
  const argsByTask = {
    http1: ['--h1', `--clients=${CONNECTIONS}`],
    http2: streams,
    grpc: [...streams, `--data=${body}`, '--header=content-type: application/grpc', '--header=te: trailers'],
  };
  const { stdout } = await run('h2load', [...argsByTask[task], time, url], {
    timeout: Math.ceil(durationMs) + EXIT_MS,
  });
  const result = readH2load(stdout);
  if (result === undefined || result.failed > 0)
    throw new Error(`h2load: requests through ${name} have failed\n${stdout}`);
  return result;
}
