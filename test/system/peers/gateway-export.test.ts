import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import type { RequestListener, Server } from 'node:http';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { haproxyText } from '../../../src/apps/gateway/export/export-services.ts';
import { nginxText } from '../../../src/apps/gateway/export/nginx-text.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import type { InstanceStatus } from '../../../src/core/machine/features/registry/registry-types.ts';
import { join, type Service } from '../../../src/service/join.ts';
import { run, type Running, start } from '../../cli/run-cli.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { listen } from '../../service/fixture.ts';
import { until } from '../../support/until.ts';
import { type ProxyResponse, ExternalProxy, type ProxyProgram } from './external-proxy.ts';

const TIMEOUT_MS = 120_000;
const PROGRAMS: readonly ProxyProgram[] = ['nginx', 'haproxy'];

let cluster: InProcessCluster;
let endpoints: readonly string[];
let client: Client;

beforeAll(async () => {
  cluster = await InProcessCluster.start(3);
  endpoints = cluster.members.map(({ address }) => address);
  client = connect(endpoints, { timeoutMs: TIMEOUT_MS });
  await client.ready();
});

afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

/** An instance of `search` that responds with its id. Only the test changes its status. */
class Instance {
  readonly id: string;
  readonly server: Server;

  private constructor(id: string, server: Server) {
    this.id = id;
    this.server = server;
  }

  static async start(
    id: string,
    beforeResponse: () => Promise<void> = async () => undefined,
  ): Promise<Instance> {
    const server = await listen((_, response) => void beforeResponse().then(() => response.end(id)));
    const address = server.address();
    const port = typeof address === 'object' && address !== null ? address.port : 0;
    await client.registry.registerOnce({
      service: 'search',
      id,
      address: '127.0.0.1',
      port,
      ttlMs: 3_600_000,
    });
    const instance = new Instance(id, server);
    onTestFinished(async () => {
      await client.registry.deregister('search', id);
      instance.kill();
    });
    return instance;
  }

  async report(status: InstanceStatus): Promise<void> {
    await client.registry.heartbeat('search', this.id, { status });
  }

  kill(): void {
    this.server.close();
    this.server.closeAllConnections();
  }
}

/** Starts an instance of `search` that joins the registry as real services do. */
async function joinInstance(id: string): Promise<Service> {
  const server = await listen((request, response) => {
    request.resume().on('end', () => response.end(id));
  });
  // Longer than the default, since a reload may take seconds on a busy host.
  return join(server, { service: 'search', id, store: endpoints, signals: false, noticeMs: 5_000 });
}

/** Exports all services for a proxy, starts the proxy, and keeps the export in sync with the registry. */
async function follow(
  program: ProxyProgram,
): Promise<{ readonly proxy: ExternalProxy; readonly exporter: Running }> {
  const proxy = await ExternalProxy.create(program);
  onTestFinished(() => proxy[Symbol.asyncDispose]());
  const args = ['gateway', 'export', program, '--out', proxy.exported];
  expect(await run(args, { endpoints })).toMatchObject({ status: 0 });
  await proxy.check();
  proxy.start();
  await until({ what: `a running ${program}`, timeoutMs: TIMEOUT_MS }, async () =>
    // No service has this path.
    (await proxy.ask('GET', '/')).status === 0 ? undefined : true,
  );
  const exporter = start([...args, '--follow', '--reload', proxy.reload], { endpoints });
  onTestFinished(async () => {
    exporter.process.kill('SIGTERM');
    expect(await exporter.ended).toMatchObject({ status: 0 });
  });
  return { proxy, exporter };
}

/** Sends requests until one gets the expected response. */
function untilResponse(
  proxy: ExternalProxy,
  what: string,
  isAwaited: (response: ProxyResponse) => boolean,
): Promise<true> {
  return until({ what, timeoutMs: TIMEOUT_MS }, async () =>
    isAwaited(await proxy.ask()) ? true : undefined,
  );
}

/** Waits until the exported file lists the given number of instances. */
async function untilExported(proxy: ExternalProxy, count: number): Promise<void> {
  await until({ what: `${count} instances in the file`, timeoutMs: TIMEOUT_MS }, async () => {
    const servers = (await readFile(proxy.exported, 'utf8')).matchAll(/^ {2}server (?!.* down;)/gm);
    return [...servers].length === count;
  });
  await proxy.check();
}

test.each(PROGRAMS)(
  '%s accepts files with unusual names, IPv6 addresses and many instances',
  async (program) => {
    await using proxy = await ExternalProxy.create(program);
    const write = program === 'nginx' ? nginxText : haproxyText;
    const servers = Array.from({ length: 3_000 }, (_, at) => ({
      address: `2001:db8::${(at + 1).toString(16)}`,
      port: 65_535,
      weight: (at % 256) + 1,
    }));
    const mapped = { address: '::ffff:10.0.0.1', port: 1, weight: 1 };
    const odd = [
      'Search',
      'search.v2',
      'search_2',
      'a"; }\nserver 6.6.6.6;\r# \\',
      'x'.repeat(128).toUpperCase(),
    ];
    const services = [
      { service: 'search', servers, unknownHosts: ['\n}'] },
      { service: 'mapped', servers: [mapped], unknownHosts: [] },
      ...odd.map((service) => ({ service, servers: [], unknownHosts: [] })),
    ];
    await writeFile(proxy.exported, write(services));
    await proxy.check();
  },
);

test.each(PROGRAMS)('%s follows instances that join, drain and fail', async (program) => {
  const gate = new AbortController();
  let hasRequest = false;
  const one = await Instance.start('one', async () => {
    const isFirst = !hasRequest;
    hasRequest = true;
    if (isFirst) await once(gate.signal, 'abort');
  });
  const { proxy, exporter } = await follow(program);
  const slow = proxy.ask();
  await until(
    { what: 'a request at the first instance', timeoutMs: TIMEOUT_MS },
    () => hasRequest || undefined,
  );

  const two = await Instance.start('two');
  await untilExported(proxy, 2);
  await one.report('draining');
  await untilExported(proxy, 1);
  gate.abort();
  expect(await slow).toEqual({ status: 200, body: 'one' });
  let inRow = 0;
  await untilResponse(proxy, 'ten answers in a row of the second instance', ({ body }) => {
    inRow = body === 'two' ? inRow + 1 : 0;
    return inRow === 10;
  });

  const three = await Instance.start('three');
  await untilResponse(proxy, 'an answer of the third instance', ({ body }) => body === 'three');
  // A proxy worker that knows only the second instance could only respond with 502.
  await proxy.settle();
  two.kill();
  // Uses GET, since a POST in flight on a keep-alive connection is not retried: it may have had an effect.
  for (let count = 0; count < 20; count++) expect(await proxy.ask()).toEqual({ status: 200, body: 'three' });
  await two.report('critical');
  await untilExported(proxy, 1);

  await three.report('critical');
  await untilExported(proxy, 0);
  await untilResponse(proxy, 'a refusal', ({ status }) => status === 502 || status === 503);
  await three.report('passing');
  await untilResponse(proxy, 'an answer of the recovered instance', ({ body }) => body === 'three');
  expect(exporter.stderr()).not.toContain('error');
});

/** Starts a proxy in front of one unregistered instance of `search`. */
async function startInFrontOf(program: ProxyProgram, handler: RequestListener): Promise<ExternalProxy> {
  const proxy = await ExternalProxy.create(program);
  onTestFinished(() => proxy[Symbol.asyncDispose]());
  const server = await listen(handler);
  onTestFinished(() => void server.close());
  const address = server.address();
  const port = typeof address === 'object' && address !== null ? address.port : 0;
  const servers = [{ address: '127.0.0.1', port, weight: 1 }];
  const write = program === 'nginx' ? nginxText : haproxyText;
  await writeFile(proxy.exported, write([{ service: 'search', servers, unknownHosts: [] }]));
  proxy.start();
  return proxy;
}

test.each(PROGRAMS)(
  "%s reports the client's real address to services, even if the client spoofs it",
  async (program) => {
    const proxy = await startInFrontOf(program, ({ headers }, response) =>
      response.end(headers['x-forwarded-for']),
    );
    await untilResponse(proxy, 'an answer', ({ status }) => status === 200);
    const forged = { 'x-forwarded-for': '192.0.2.1' };
    expect(await proxy.ask('GET', '/search/', forged)).toEqual({ status: 200, body: '127.0.0.1' });
  },
);

test.each(PROGRAMS)(
  '%s never reuses a connection on which another client has authenticated',
  async (program) => {
    const users = new WeakMap<object, string>();
    const proxy = await startInFrontOf(program, ({ socket, headers: { authorization } }, response) => {
      if (authorization !== undefined) users.set(socket, authorization);
      const user = users.get(socket);
      response.writeHead(user === undefined ? 401 : 200, { 'www-authenticate': 'Negotiate' }).end(user);
    });
    await untilResponse(proxy, 'a question for a login', ({ status }) => status === 401);
    const login = { authorization: 'Negotiate anna' };
    expect(await proxy.ask('GET', '/search/', login)).toEqual({ status: 200, body: 'Negotiate anna' });
    for (let client = 0; client < 5; client++) expect((await proxy.ask()).status).toBe(401);
  },
);

test.each(PROGRAMS)('%s loses no request during a rolling replacement of all instances', async (program) => {
  const before = await Promise.all(['a1', 'b1', 'c1'].map(joinInstance));
  const { proxy } = await follow(program);
  await untilExported(proxy, 3);
  const seen = new Map<string, number>();
  const end = new AbortController();
  const load = (['GET', 'POST'] as const).map(async (method) => {
    while (!end.signal.aborted) {
      const { status, body } = await proxy.ask(method);
      const what = `${method} ${status} ${body}`;
      seen.set(what, (seen.get(what) ?? 0) + 1);
    }
  });
  const after: Service[] = [];
  for (const service of before) {
    after.push(await joinInstance(`new-${after.length}`));
    await service.close();
  }
  await untilResponse(proxy, 'an answer of the last new instance', ({ body }) => body === 'new-2');
  end.abort();
  await Promise.all(load);
  await Promise.all(after.map((service) => service.close()));
  expect([...seen.keys()].filter((what) => !/^(GET|POST) 200 ./.test(what))).toEqual([]);
});
