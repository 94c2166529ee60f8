/** Upgrades a site that the last release's `init` has generated, with TLS and authentication, host by host and under load. */

import { createHash } from 'node:crypto';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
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
const SERVER = `require('node:http').createServer((_, response) => response.end('shoes')).listen(process.env.PORT, '127.0.0.1');`;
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
const PATHS = ['/search/shoes', '/v1/orders', '/v1/products'];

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

test("no request fails in a rolling upgrade of a secured site, once the changelog's steps are done", async () => {
  const { program: last } = await builtCommit(RELEASES.at(-1)!.commit);
  const cwd = temporaryDirectory();
  const ports = await freePorts(12);
  const nodes = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`);
  const gateways = ports.slice(3, 6);
  const access = { KVORUM_ENDPOINTS: nodes.join(), KVORUM_CA: 'kvorum-site/ca.pem', KVORUM_TIMEOUT: '60s' };
  const env = {
    ...access,
    XDG_CONFIG_HOME: cwd,
    PATH: process.env['PATH'],
  };
  const type = (program: string, lines: string) =>
    runIn(cwd, 'sh', ['-ec', `kvorum() { '${process.execPath}' '${program}' "$@"; }\n${lines}`], { env });
  writeFileSync(join(cwd, 'server.js'), SERVER);
  writeFileSync(join(cwd, 'gateway.json'), JSON.stringify(SETTINGS));
  await type(
    last,
    `kvorum init --service search --hosts ${nodes.join()} --names '' --backups ''
    sed -i "s|/srv/search|$PWD|; s|/var/lib/kvorum|data|; /http-port/d; /metrics-port/d; s|0.0.0.0|127.0.0.1|" kvorum-site/kvorum.yaml`,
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
    `kvorum login operator --password-file kvorum-site/operator.password\nkvorum gateway apply gateway.json --yes`,
  );
  await untilWhole();

  const ca = readFileSync(join(cwd, 'kvorum-site/ca.pem'));
  const statuses: string[] = [];
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const load = PATHS.map(async (path) => {
    for (let turn = 0; !stop.signal.aborted; turn++) {
      statuses.push(await fetchStatus([...gateways.slice(turn % 3), ...gateways], path, ca));
      await sleep(50);
    }
  });
  const moreRequests = () => {
    const { length } = statuses;
    return until('more requests', () => statuses.length > length + 60);
  };
  await type(PROGRAM, 'kvorum upgrade check');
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
  stop.abort();
  await Promise.all(load);
  expect(statuses.filter((status) => status !== '200')).toEqual([]);
});
