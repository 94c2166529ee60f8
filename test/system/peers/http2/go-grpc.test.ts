import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import type { GatewayReport } from '../../../../src/apps/gateway/traffic/gateway-report.ts';
import { RemoteService } from '../../../../src/service/calls/remote-service.ts';
import { metricsUrlOf, startGateway } from '../../../apps/gateway/proxy/gateway-fixture.ts';
import { setUp } from '../../../client/fixture.ts';
import { buildGoProgram } from '../../../support/build-go-program.ts';
import { until } from '../../../support/until.ts';

interface Peer {
  readonly child: ChildProcess;
  readonly lines: () => readonly string[];
  /** Resolves with all lines once the program has exited. */
  readonly output: Promise<readonly string[]>;
}

function start(program: string, ...words: readonly string[]): Peer {
  const child = spawn(program, words, { stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  let text = '';
  child.stdout.on('data', (bytes: Buffer) => (text += bytes.toString()));
  const lines = (): readonly string[] => text.split('\n').slice(0, -1);
  return { child, lines, output: once(child, 'close').then(lines) };
}

interface Proxy {
  readonly host: string;
  /** Returns for each instance whether it gets calls. */
  readonly used: () => Promise<readonly boolean[]>;
}

async function throughGateway(urls: readonly string[]): Promise<Proxy> {
  const { url } = await startGateway({
    services: { 'grpc.health.v1.Health': urls },
    service: { protocol: 'grpc', balance: 'round-robin' },
    route: { grpcTimeoutMs: 3_600_000 },
  });
  const report = async (): Promise<GatewayReport> =>
    (await (await fetch(`${await metricsUrlOf(url)}/_kvorum/gateway`)).json()) as GatewayReport;
  return { host: new URL(url).host, used: async () => (await report()).states.map(({ isUsed }) => isUsed) };
}

async function throughConnection(urls: readonly string[]): Promise<Proxy> {
  const { client } = await setUp(1);
  for (const [at, url] of urls.entries()) {
    const port = Number(new URL(url).port);
    await client.registry.register({ service: 'health', id: String(at), address: '127.0.0.1', port });
  }
  const remote = new RemoteService('health', client.registry);
  onTestFinished(() => remote.close());
  const { target } = await remote.connection();
  return { host: target, used: async () => remote.instances.map(({ isUsed }) => isUsed) };
}

test.each([
  ['the gateway', throughGateway],
  ['connection()', throughConnection],
])("Go's gRPC client and server get the right outcomes through %s", async (_, startProxy) => {
  const program = await buildGoProgram('test/system/peers/http2/grpc-peer.go');
  const servers = ['good', 'good', 'unavailable'].map((mode) => start(program, 'serve', mode));
  const urls = await Promise.all(
    servers.map(async ({ lines }) => `http://${await until('an address', () => lines()[0])}`),
  );
  const { host, used } = await startProxy(urls);

  const codes = await start(program, 'check', host).output;
  const failures = codes.filter((code) => code !== 'OK');
  // Round robin tries the instance until the fifth failure ejects it. The adaptive policy may avoid it sooner.
  const count = startProxy === throughGateway ? 5 : Math.min(5, failures.length);
  expect([codes.length, failures]).toEqual([200, Array.from({ length: count }, () => 'Unavailable')]);
  expect(await used()).toEqual([true, true, count < 5]);
  // An instance that is not ejected would still get some of the next calls.
  servers[2]?.child.kill('SIGKILL');
  await servers[2]?.output;

  expect(new Set(await start(program, 'late', host).output)).toEqual(new Set(['DeadlineExceeded']));
  expect(await used()).toEqual([true, true, count < 5 ? expect.any(Boolean) : false]);

  const watcher = start(program, 'watch', host);
  await until('the first message', () => watcher.lines()[0]);
  for (const { child } of servers) child.kill('SIGKILL');
  expect(await watcher.output).toEqual(['OK', 'Unavailable']);
});
