import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect as openHttp2, createServer } from 'node:http2';
import type { AddressInfo, Server } from 'node:net';
import { text } from 'node:stream/consumers';
import { Metadata, Server as GrpcServer, ServerCredentials, status } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { checkHttp2Health } from '../../src/apps/gateway/instances/http2-health.ts';
import { PROXY_LIMITS } from '../../src/apps/gateway/proxy-limits.ts';
import { type Client, connect } from '../../src/client/client.ts';
import { issueCertificate } from '../../src/lib/x509/issue-certificate.ts';
import { RemoteService } from '../../src/service/calls/remote-service.ts';
import { REQUESTS_PATH } from '../../src/service/handled-request.ts';
import {
  contextHeaders,
  join,
  type JoinedServer,
  type JoinOptions,
  type Service,
} from '../../src/service/join.ts';
import { REQUESTS_REPORT, selfReportUrl } from '../../src/service/self-reports.ts';
import { startGateway } from '../apps/gateway/proxy/gateway-fixture.ts';
import { startNode } from '../cli/run-cli.ts';
import { CA } from '../lib/tls/certificate-files.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { listen } from './fixture.ts';
import { clientOf, startEcho } from './grpc-fixture.ts';

let cluster: InProcessCluster;
let client: Client;

beforeAll(async () => {
  cluster = await InProcessCluster.start(1);
  client = connect(cluster.members.map(({ address }) => address));
  await client.ready();
});

afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

/** Registers one instance of a gRPC service. */
async function joinEcho(service: string, name: string, more: Partial<JoinOptions> = {}): Promise<Service> {
  const { server } = await startEcho(name);
  const joined = await join(server, {
    service,
    protocol: 'grpc',
    store: client,
    signals: false,
    noticeMs: 100,
    ...more,
  });
  onTestFinished(() => joined.close());
  return joined;
}

/** Returns a client for a service, as a process that only makes calls would create it. */
function callerOf(service: string): RemoteService {
  const remote = new RemoteService(service, client.registry);
  onTestFinished(() => remote.close());
  return remote;
}

test('no gRPC call fails during a rolling replacement of the instances', async () => {
  let last = await joinEcho('replaced', 'one');
  const { url } = await callerOf('replaced').connection();
  const { ask } = clientOf(url);
  const responders = new Set<string>();
  const callers = Array.from({ length: 20 }, async () => {
    while (responders.size < 4) responders.add((await ask('say')('x')).split(' ')[0] ?? '');
  });
  for (const name of ['two', 'three', 'four']) {
    const next = await joinEcho('replaced', name);
    await last.close();
    last = next;
  }
  await Promise.all(callers);
  expect([...responders].toSorted()).toEqual(['four', 'one', 'three', 'two']);
});

test('workers of node:cluster do not share the ports through which they call other services', async () => {
  const bundles = new URL('../../dist/package', import.meta.url).href;
  const program = `${temporaryDirectory()}/workers.mjs`;
  writeFileSync(
    program,
    `import cluster from 'node:cluster';
    import { once } from 'node:events';
    import { connect } from '${bundles}/client.js';
    import { RemoteService } from '${bundles}/service.js';
    if (cluster.isPrimary) {
      for (const NAME of ['users', 'billing']) console.log((await once(cluster.fork({ NAME }), 'message'))[0]);
      process.exit();
    }
    const { registry } = connect('${cluster.address(1)}');
    process.send((await new RemoteService(process.env.NAME, registry).connection()).target);`,
  );
  const { stdout } = await startNode([program]).ended;
  const [users, billing] = stdout.split('\n');
  expect(stdout).toMatch(/^(127\.0\.0\.1:\d+\n){2}$/);
  expect(billing).not.toBe(users);
});

test('a gateway learns from the registry that a service speaks gRPC', async () => {
  await joinEcho('echo.Echo', 'one');
  const gateway = await startGateway({ services: { 'echo.Echo': [] } }, { client });
  expect(await clientOf(gateway.url).ask('say')('hello')).toBe('one hello ');
});

/** Runs a health check against an instance, as a gateway does. */
async function healthOf(isReady: boolean): Promise<string | undefined> {
  const { place } = await joinEcho('ready', String(isReady), { ready: () => isReady });
  return checkHttp2Health(place, { path: '/', isGrpc: true }, PROXY_LIMITS);
}

test('a gRPC server reports whether its service is ready', async () => {
  expect(await healthOf(true)).toBeUndefined();
  expect(await healthOf(false)).toBe('it is not serving');
});

test('streams and large messages are proxied in both directions', async () => {
  await joinEcho('streams', 'one');
  const { url } = await callerOf('streams').connection();
  const { client: echo, ask } = clientOf(url);
  const call = echo['talk']?.();
  const received: string[] = [];
  call.write('a');
  for await (const word of call) {
    if (received.push(word) === 100) call.end();
    else if (received.length < 100) call.write(`a${received.length}`);
  }
  expect(received.at(-1)).toBe('A99');
  const long = 'x'.repeat(3_000_000);
  expect(await ask('say')(long)).toBe(`one ${long} `);
});

test('a call without a response fails with a gRPC status code', async () => {
  const nowhere = clientOf((await callerOf('nowhere').connection()).url);
  await expect(nowhere.ask('say')('x')).rejects.toMatchObject({
    code: status.UNAVAILABLE,
    details: 'no instance of the service nowhere is registered and passing',
  });
  await joinEcho('late', 'one');
  const remote = callerOf('late');
  const late = clientOf((await remote.connection()).url);
  await expect(late.ask('say')('wait', { deadline: Date.now() + 200 })).rejects.toMatchObject({
    code: status.DEADLINE_EXCEEDED,
  });
  await expect(late.ask('say')('fail')).rejects.toMatchObject({ code: status.ALREADY_EXISTS });
  expect(remote.durations.map(({ labels }) => labels?.['result'])).toContain('4xx');
});

test('calls reach instances over TLS and verify their certificates', async () => {
  const { cert, key } = issueCertificate(CA, { hosts: ['127.0.0.1'] });
  const pair = { private_key: Buffer.from(key), cert_chain: Buffer.from(cert) };
  const { server } = await startEcho('one', ServerCredentials.createSsl(null, [pair]));
  const ca = `${temporaryDirectory()}/ca.pem`;
  writeFileSync(ca, CA.cert);
  const options = {
    service: 'secure',
    protocol: 'grpc',
    store: client,
    signals: false,
    noticeMs: 0,
  } as const;
  await expect(join(server, { ...options, tls: { cert: ca } })).rejects.toThrow('only `ca` to join');
  const service = await join(server, { ...options, tls: { ca } });
  onTestFinished(() => service.close());
  const known = clientOf((await service.call('secure').connection()).url);
  expect(await known.ask('say')('hello')).toBe('one hello ');
  const unauthenticated = clientOf((await callerOf('secure').connection()).url);
  await expect(unauthenticated.ask('say')('hello')).rejects.toMatchObject({
    code: status.UNAVAILABLE,
    details: expect.stringContaining('was signed by an unknown CA') as string,
  });
});

test('a stream whose instance dies fails with UNAVAILABLE', async () => {
  const { server } = await startEcho('one');
  const options = { service: 'dying', protocol: 'grpc', store: client, signals: false, noticeMs: 0 } as const;
  const service = await join(server, options);
  onTestFinished(() => service.close());
  const { client: echo } = clientOf((await callerOf('dying').connection()).url);
  const call = echo['talk']?.();
  call.write('a');
  await once(call, 'data');
  const ended = once(call, 'error');
  server.forceShutdown();
  expect((await ended)[0]).toMatchObject({ code: status.UNAVAILABLE });
});

/** Registers a server that does not use the service kit. */
async function register(service: string, server: Server): Promise<void> {
  const { port } = server.address() as AddressInfo;
  await client.registry.register({ service, id: String(port), address: '127.0.0.1', port });
}

test('a call that an instance has received is not retried', async () => {
  let calls = 0;
  for (const _ of ['one', 'two']) {
    const server = createServer();
    server.on('stream', (stream) => {
      calls++;
      stream.session?.destroy();
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    onTestFinished(() => void server.close());
    await register('breaking', server);
  }
  const { url } = await callerOf('breaking').connection();
  await expect(clientOf(url).ask('say')('pay')).rejects.toMatchObject({ code: status.UNKNOWN });
  expect(calls).toBe(1);
  // Connect has its own error format.
  const session = openHttp2(url);
  const stream = session.request({ ':method': 'POST', ':path': '/echo.Echo/Say' }).end('{}');
  expect(JSON.parse(await text(stream))).toMatchObject({ code: 'unknown' });
  expect(calls).toBe(2);
  session.close();
});

test('a call to an unreachable instance is retried elsewhere, and the instance is avoided', async () => {
  const gone = createServer().listen(0, '127.0.0.1');
  await once(gone, 'listening');
  await register('half', gone);
  await new Promise((resolve) => gone.close(resolve));
  await joinEcho('half', 'one');
  const remote = callerOf('half');
  const { ask } = clientOf((await remote.connection()).url);
  while (remote.instances.every(({ isUsed }) => isUsed)) expect(await ask('say')('x')).toBe('one x ');
});

test('node:http2 handlers propagate the id and the deadline of their requests', async () => {
  const server = createServer((_, response) => response.end(JSON.stringify(contextHeaders())));
  server.listen(0, '127.0.0.1');
  const service = await join(server, {
    service: 'connect',
    protocol: 'h2',
    store: client,
    signals: false,
    noticeMs: 0,
  });
  const { url } = await service.call('connect').connection();
  const session = openHttp2(url);
  const stream = session.request({ ':path': '/', 'x-request-id': 'known', 'x-request-deadline-ms': '5000' });
  const context = JSON.parse(await text(stream)) as Record<string, string>;
  expect(context['x-request-id']).toBe('known');
  expect(Number(context['x-request-deadline-ms'])).toBeLessThanOrEqual(5_000);
  session.close();
  await service.close();
  expect(server.listening).toBe(false);
});

const COUNT = 'kvorum_service_request_duration_seconds_count';

/** Fetches a path from an instance over HTTP/1.1. */
async function read({ place: { address, port } }: Service, path: string): Promise<string> {
  return (await fetch(`http://${address}:${port}${path}`)).text();
}

function countsIn(metrics: string): readonly string[] {
  return metrics.split('\n').filter((line) => line.startsWith(COUNT));
}

test('HTTP/2 services serve health checks, metrics and their recent requests', async () => {
  const server = createServer((request, response) =>
    response.writeHead(request.url === '/no' ? 404 : 200).end(),
  );
  server.listen(0, '127.0.0.1');
  const options = { protocol: 'h2', store: client, signals: false, noticeMs: 0 } as const;
  const plain = await join(server, { ...options, service: 'plain' });
  onTestFinished(() => plain.close());
  const session = openHttp2((await plain.call('plain').connection()).url);
  for (const path of ['/a', '/no']) await text(session.request({ ':path': path }));
  session.close();
  const echo = await joinEcho('told', 'one');
  const { ask } = clientOf((await callerOf('told').connection()).url);
  await ask('say')('x');
  const metadata = Metadata.fromHttp2Headers({ 'x-request-id': 'known' });
  await expect(ask('say')('fail', { metadata })).rejects.toMatchObject({ code: status.ALREADY_EXISTS });

  expect(countsIn(await read(plain, '/metrics'))).toEqual([
    `${COUNT}{service="plain",route="GET other",status="2xx"} 1`,
    `${COUNT}{service="plain",route="GET other",status="4xx"} 1`,
  ]);
  expect(countsIn(await read(echo, '/metrics'))).toEqual([
    `${COUNT}{service="told",route="/echo.Echo/Say",status="2xx"} 1`,
    `${COUNT}{service="told",route="/echo.Echo/Say",status="4xx"} 1`,
  ]);
  expect(await read(echo, '/livez')).toBe('ok\n');
  expect(await read(plain, '/readyz')).toBe('ok\n');
  expect(await read(plain, '/other')).toContain('HTTP/2');
  const [instance] = await client.registry.lookup('told');
  const reportUrl = instance && selfReportUrl(instance, REQUESTS_REPORT, `${REQUESTS_PATH}/known`);
  const { requests } = (await (await fetch(String(reportUrl))).json()) as {
    readonly requests: readonly object[];
  };
  expect(requests).toEqual([expect.objectContaining({ path: '/echo.Echo/Say', status: 409 })]);
});

/** Returns why `join` rejects a server. */
async function joinErrorOf(server: JoinedServer, protocol?: string): Promise<string> {
  return join(server, {
    service: 'a',
    store: client,
    ...(protocol !== undefined && { protocol: protocol as 'h2' }),
  }).then(
    () => 'none',
    (error: unknown) => String(error),
  );
}

test('a server that does not support the protocol is rejected', async () => {
  const http = await listen(() => undefined);
  expect(await joinErrorOf(http, 'grpc')).toContain('needs a server of node:http2 or @grpc/grpc-js');
  expect(await joinErrorOf(http, 'h2')).toContain('needs a server of node:http2');
  expect(await joinErrorOf(http, 'HTTP')).toContain("use 'http1', 'h2' or 'grpc'");
  expect(await joinErrorOf(createServer())).toContain("join it with `protocol: 'h2'`");
  expect(await joinErrorOf(new GrpcServer())).toContain("join it with `protocol: 'grpc'`");
  http.close();
});
