/** Upgrades a site that the last release's `init` has generated, with TLS and authentication, host by host and under load. */

import { createHash } from 'node:crypto';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { PROGRAM, type Running, startNode } from '../../cli/run-cli.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { runIn } from '../package/installed.ts';
import { RELEASES } from './releases.ts';

const KEY = 'k'.repeat(40);
/** A service that uses better-auth, and calls the shop as staff through any gateway that responds. */
const SERVER = `import { randomUUID } from 'node:crypto';
  import { createServer } from 'node:http';
  const { LIBRARY, BETTER_AUTH, GATEWAYS, PORT, KVORUM_SHOP_KEY } = process.env;
  const { connect } = await import(LIBRARY);
  const { kvorumAdapter } = await import(new URL('better-auth.js', LIBRARY));
  const { betterAuth } = await import(BETTER_AUTH);
  const database = kvorumAdapter(connect(undefined, { timeoutMs: 60_000 }));
  const { api } = betterAuth({ database, emailAndPassword: { enabled: true }, secret: 's'.repeat(40), baseURL: 'http://localhost' });
  const body = { name: 'ann', email: randomUUID() + '@example.org', password: 'correct horse' };
  const signedUp = await api.signUpEmail({ body, returnHeaders: true });
  const headers = new Headers({ cookie: signedUp.headers.get('set-cookie').split(';')[0] });
  async function listUsers() {
    for (const port of GATEWAYS.split(',')) {
      const staff = { headers: { authorization: 'Bearer ' + KVORUM_SHOP_KEY } };
      const response = await fetch('https://127.0.0.1:' + port + '/v1/users?name=ada', staff).catch(() => undefined);
      if (response?.ok === false) throw new Error(await response.text());
      if (response !== undefined) return response.text();
    }
    throw new Error('no gateway responds');
  }
  const handlers = {
    '/search/profile': () => api.updateUser({ headers, body: { name: randomUUID() } }),
    '/search/customers': listUsers,
  };
  createServer(async ({ url }, response) => {
    const failure = await handlers[url]?.().then(() => undefined, String);
    response.writeHead(failure === undefined ? 200 : 400).end(failure);
  }).listen(PORT, '127.0.0.1');`;
const ACCESS = '    environment: { KVORUM_ACCESS: better-auth shop-key }';
/** A service that needs neither, and has no port. */
const WORKER = String.raw`  worker:\n    command: sleep 3600\n    environment: { KVORUM_RUN_PORT: '' }`;
const SETTINGS = {
  shop: true,
  routes: [
    { path: '/search/*', to: 'search', use: 'partner' },
    { path: '/v1/orders/*', to: 'orders', use: 'partner' },
  ],
  policies: { partner: { auth: 'key' } },
  consumers: {
    billing: { key: `sha256:${createHash('sha256').update(KEY).digest('hex')}`, roles: ['staff'] },
  },
};
/** The user's service, a route on which the shop verifies its caller, and one of the shop's own routes. */
const PATHS = ['/search/profile', '/search/customers', '/v1/orders', '/v1/products'];

/** Sends a request like a client that knows all gateways: it tries the next one if it cannot connect. */
async function fetchStatus(ports: readonly number[], path: string, ca: Buffer): Promise<string> {
  for (const port of ports) {
    const status = await new Promise<string | undefined>((resolve) => {
      const headers = { 'x-api-key': KEY };
      const sent = request({ host: '127.0.0.1', port, ca, path, headers, agent: false }, (response) => {
        void text(response).then((body) => resolve(response.statusCode === 200 ? '200' : `${path}: ${body}`));
      });
      let isConnected = false;
      sent.on('socket', (socket) => socket.once('secureConnect', () => (isConnected = true)));
      sent.on('error', ({ message }) => resolve(isConnected ? `${path}: ${message}` : undefined)).end();
    });
    if (status !== undefined) return status;
  }
  return 'no gateway responds';
}

/** Returns the status of a read through the etcd API; undefined without a response. */
function readThroughEtcd(port: number, tls: object): Promise<number | undefined> {
  return new Promise((resolve) => {
    const options = { host: '127.0.0.1', port, path: '/v3/kv/range', method: 'POST', agent: false, ...tls };
    request(options, (response) => resolve(response.resume().statusCode))
      .on('error', () => resolve(undefined))
      .end(JSON.stringify({ key: btoa('a') }));
  });
}

test('no request fails in a rolling upgrade of a secured site', async () => {
  const { program: last, library } = await builtCommit(RELEASES.at(-1)!.commit);
  const cwd = temporaryDirectory();
  const ports = await freePorts(15);
  const nodes = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`);
  const gateways = ports.slice(3, 6);
  const etcdPorts = ports.slice(12);
  const access = { KVORUM_ENDPOINTS: nodes.join(), KVORUM_CA: 'kvorum-site/ca.pem', KVORUM_TIMEOUT: '60s' };
  const env = {
    ...access,
    XDG_CONFIG_HOME: cwd,
    PATH: process.env['PATH'],
  };
  const type = (program: string, lines: string) =>
    runIn(cwd, 'sh', ['-ec', `kvorum() { '${process.execPath}' '${program}' "$@"; }\n${lines}`], { env });
  writeFileSync(join(cwd, 'server.mjs'), SERVER);
  writeFileSync(join(cwd, 'gateway.json'), JSON.stringify(SETTINGS));
  await type(
    last,
    `kvorum init --service search --hosts ${nodes.join()} --names '' --backups ''
    sed -i "s|/srv/search|$PWD|; s|server.js|server.mjs|; s|^services:|&\\n${WORKER}|; s|^  search:|&\\n${ACCESS}|; s|/var/lib/kvorum|data|; /http-port/d; /metrics-port/d; s|0.0.0.0|127.0.0.1|" kvorum-site/kvorum.yaml
    echo 'etcd: { tls-client-ca: ca.pem }' >> kvorum-site/kvorum.yaml
    kvorum cert client reader --ca kvorum-site/ca.pem --ca-key kvorum-site/ca-key.pem`,
  );
  const startHost = (program: string, at: number): Running => {
    const listening = {
      KVORUM_GATEWAY_PORT: gateways[at],
      KVORUM_SHOP_PORT: ports[6 + at],
      KVORUM_RUN_PORT: ports[9 + at],
    };
    const variables = {
      ...Object.fromEntries(Object.entries(listening).map(([name, port]) => [name, String(port)])),
      KVORUM_GATEWAY_NOTICE: '1s',
      KVORUM_ETCD_LISTEN: `127.0.0.1:${etcdPorts[at]}`,
      LIBRARY: pathToFileURL(library).href,
      BETTER_AUTH: pathToFileURL(createRequire(import.meta.url).resolve('better-auth')).href,
      GATEWAYS: gateways.join(),
    };
    const host = startNode([program, 'up', '--config', `host${at}/kvorum.yaml`, '--host', nodes[at] ?? ''], {
      cwd,
      env: variables,
    });
    onTestFinished(async () => {
      host.process.kill('SIGTERM');
      await host.ended;
    });
    return host;
  };
  const untilWhole = () =>
    until({ what: 'three instances of each service', timeoutMs: 180_000 }, async () => {
      const list = await type(PROGRAM, 'kvorum service list || true');
      return ['kvorum-gateway', 'search', 'orders', 'products'].every((name) =>
        new RegExp(`^${name} +3 `, 'm').test(list),
      );
    });
  for (const at of nodes.keys())
    cpSync(join(cwd, 'kvorum-site'), join(cwd, `host${at}`), { recursive: true });
  const hosts = nodes.map((_, at) => startHost(last, at));
  await until('authentication', () => hosts.some((host) => host.stderr().includes('authentication is on')));
  await type(
    last,
    `kvorum login operator --password-file kvorum-site/operator.password
    kvorum gateway apply gateway.json --yes
    kvorum role add reader --own kv:a
    kvorum user add reader --role reader --no-password
    kvorum user grant site reader`,
  );
  await untilWhole();

  const ca = readFileSync(join(cwd, 'kvorum-site/ca.pem'));
  const statuses: string[] = [];
  const etcdStatuses = etcdPorts.map((): (number | undefined)[] => []);
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const load = PATHS.map(async (path) => {
    for (let turn = 0; !stop.signal.aborted; turn++) {
      statuses.push(await fetchStatus([...gateways.slice(turn % 3), ...gateways], path, ca));
      await sleep(50);
    }
  });
  const identity = {
    cert: readFileSync(join(cwd, 'reader.pem')),
    key: readFileSync(join(cwd, 'reader-key.pem')),
  };
  const etcdLoad = etcdPorts.map(async (port, at) => {
    while (!stop.signal.aborted) {
      etcdStatuses[at]?.push(await readThroughEtcd(port, { ca, ...identity }));
      await sleep(50);
    }
  });
  const moreRequests = () => {
    const { length } = statuses;
    return until('more requests', () => statuses.length > length + 60);
  };
  const check = () => type(PROGRAM, 'kvorum upgrade check --config host0/kvorum.yaml');
  expect(await check()).toMatch(/^logins +ready/m);
  for (const [at, host] of hosts.entries()) {
    host.process.kill('SIGTERM');
    await host.ended;
    startHost(PROGRAM, at);
    await untilWhole();
    await moreRequests();
  }
  await until('the switch', async () =>
    JSON.parse(await type(PROGRAM, 'kvorum status --json')).nodes.every(
      ({ clusterVersion }: { clusterVersion: number }) => clusterVersion === PROTOCOL_VERSION,
    ),
  );
  await moreRequests();
  await untilWhole();
  expect(await check()).toMatch(/^logins +ready/m);
  await until('all etcd servers', () => etcdStatuses.every((each) => each.at(-1) === 200));
  stop.abort();
  await Promise.all([...load, ...etcdLoad]);
  // A server that restarts is unavailable, but never denies its caller.
  expect(etcdStatuses.flat().filter((status) => status === 401 || status === 403)).toEqual([]);
  expect(await type(PROGRAM, 'kvorum user show etcd@site')).toContain('admin');
  expect([...new Set(statuses)].filter((status) => status !== '200')).toEqual([]);
});
