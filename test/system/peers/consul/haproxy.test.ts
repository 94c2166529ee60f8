import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { Agent, createServer, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type ConsulAgent, ConsulFixture } from '../../../apps/consul/consul-fixture.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { codeBlocks } from '../../manual/pages.ts';

const INSTANCES = 81;
/** Number of instances that leave after the others. All share one address, which HAProxy must retain for each of them. */
const STAYING_LONGER = 10;
/** Number of concurrent requests. */
const CALLERS = 8;

let fixture: ConsulFixture;
beforeAll(async () => {
  fixture = await ConsulFixture.start();
});
afterAll(async () => {
  expect(fixture.bugs).toEqual([]);
  await fixture.close();
});

/** Starts a server for each instance, and registers it. */
async function startInstances(agent: ConsulAgent): Promise<ReadonlyMap<number, Server>> {
  const servers = new Map<number, Server>();
  for (let id = 0; id < INSTANCES; id++) {
    const server = createServer((_, response) => response.end('hi'));
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    servers.set(port, server);
    await agent.put('/v1/agent/service/register', { Name: 'web', ID: `web:${port}`, Port: port });
  }
  onTestFinished(() => {
    for (const server of servers.values()) {
      server.close();
      server.closeAllConnections();
    }
  });
  return servers;
}

/** Starts HAProxy with the configuration from the manual. */
async function startProxy(
  dns: string,
  payloadBytes: number,
): Promise<{ readonly port: number; readonly stats: number; readonly readStderr: () => string }> {
  const shown = codeBlocks('src/docs/migration/from-consul.md').find(
    ({ language }) => language === 'haproxy',
  );
  const [port = 0, stats = 0] = await freePorts(2);
  const directory = temporaryDirectory();
  const settings = (shown?.text ?? '')
    .replace('127.0.0.1:8600', dns)
    .replace('accepted_payload_size 8192', `accepted_payload_size ${payloadBytes}`)
    .replace('bind :8080', `bind 127.0.0.1:${port}`);
  const page = `\nlisten stats\n  mode http\n  bind 127.0.0.1:${stats}\n  stats enable\n  stats show-legends\n  stats uri /\n`;
  const file = join(directory, 'haproxy.cfg');
  await writeFile(file, settings + page);
  const proxy = spawn('haproxy', ['-db', '-f', file], { stdio: ['ignore', 'ignore', 'pipe'] });
  let stderr = '';
  proxy.stderr.on('data', (text: Buffer) => (stderr += text.toString()));
  const ended = once(proxy, 'exit');
  onTestFinished(async () => {
    proxy.kill();
    await ended;
  });
  return { port, stats, readStderr: () => stderr };
}

/**
 * Returns the ports of the instances that HAProxy sends requests to. Returns undefined while a removed instance still has
 * a request, since HAProxy no longer shows its port.
 */
async function portsInUse(stats: number): Promise<ReadonlySet<number> | undefined> {
  const response = await fetch(`http://127.0.0.1:${stats}/;csv`).catch(() => undefined);
  const [head = '', ...lines] = ((await response?.text()) ?? '')
    .split('\n')
    .map((line) => line.replace(/^# /, ''));
  const columns = head.split(',');
  const rows = lines.map((line) => line.split(','));
  const cell = (row: readonly string[], name: string): string => row[columns.indexOf(name)] ?? '';
  const web = rows.filter((row) => cell(row, 'pxname') === 'web');
  if (web.some((row) => cell(row, 'status').startsWith('MAINT') && cell(row, 'scur') !== '0'))
    return undefined;
  const used = web.filter((row) => /^(?:UP|no check)/.test(cell(row, 'status')));
  return new Set(used.map((row) => Number(cell(row, 'addr').split(':').at(-1))).filter((port) => port > 0));
}

function ask(port: number, agent: Agent): Promise<number> {
  return new Promise((resolve) => {
    request({ port, host: '127.0.0.1', agent }, (response) => {
      response.resume();
      response.on('end', () => resolve(response.statusCode ?? 0));
    })
      .on('error', () => resolve(0))
      .end();
  });
}

test.each([
  ['UDP', '', 8_192],
  ['TCP', 'tcp@', 65_535],
])(
  'HAProxy discovers 81 instances over %s, and no request fails while most of them leave',
  async (_, kind, bytes) => {
    const agent = await fixture.agent({ dns: { hostPort: { address: '127.0.0.1', port: 0 } } });
    const servers = await startInstances(agent);
    const { address = '', port: dnsPort = 0 } = agent.server.dns ?? {};
    const { port, stats, readStderr } = await startProxy(`${kind}${address}:${dnsPort}`, bytes);
    await until('all instances in HAProxy', async () => (await portsInUse(stats))?.size === INSTANCES);
    const statuses = new Map<number, number>();
    const connections = new Agent({ keepAlive: true, maxSockets: CALLERS });
    const over = new AbortController();
    const calls = Array.from({ length: CALLERS }, async () => {
      while (!over.signal.aborted) {
        const status = await ask(port, connections);
        statuses.set(status, (statuses.get(status) ?? 0) + 1);
      }
    });
    for (const staying of [STAYING_LONGER, 1]) {
      const leaving = [...servers].slice(staying);
      for (const [each] of leaving) await agent.put(`/v1/agent/service/maintenance/web:${each}?enable=true`);
      await until('HAProxy to leave the instances alone', async () => {
        const used = await portsInUse(stats);
        if (used === undefined) return false;
        for (const [each, server] of leaving) if (!used.has(each)) server.close();
        return used.size === staying;
      });
    }
    over.abort();
    await Promise.all(calls);
    connections.destroy();
    expect([...statuses.keys()]).toEqual([200]);
    expect(readStderr()).not.toContain('No IP for server');
    for (const [each] of servers) await agent.put(`/v1/agent/service/deregister/web:${each}`);
  },
);
