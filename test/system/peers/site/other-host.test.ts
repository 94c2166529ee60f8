/** Starts each server as the manual and the help pages do, in a network of its own, and calls it from a second host. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { builtCommit } from '../../../../bench/targets/built-commit.ts';
import { ENDPOINTS } from '../../../../src/apps/consul/http/endpoints.ts';
import { PROGRAM } from '../../../cli/run-cli.ts';
import { shell } from '../../../support/shell.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';
import { readPage, ROOT, SHIPPED_PAGES } from '../../manual/pages.ts';
import type { Responses } from './other-host-probe.ts';
import { SiteNetwork } from './site-network.ts';

const SERVER = '10.0.0.1';
const PROBE = join(ROOT, 'test/system/peers/site/other-host-probe.ts');
const DEFINITIONS = `import { defineJob } from '${join(ROOT, 'dist/package/index.js')}'; export const mail = defineJob('mail');`;
const LOCAL_NODE = 'node --id 1 --cluster-id local --members 1=127.0.0.1:7401 --dir local --election-ms 300';
const TLS_NODE = `node --id 1 --cluster-id main --members 1=${SERVER}:7401 --dir n1 --election-ms 300 --tls-ca ca.pem --ca-key ca-key.pem`;
const TO_TLS_NODE = `--endpoints ${SERVER}:7401 --ca ca.pem`;

/** The commands of the manual that start one node of a new cluster, or another server, where other hosts reach it. */
const EXAMPLES = [
  ...new Set(
    SHIPPED_PAGES.flatMap((page) =>
      Array.from(
        readPage(page).matchAll(
          /^(?:\$ )?npx kvorum ((?:node .*--members 1=10\.0\.0\.1:7401 |(?:api|etcd|consul|dashboard|gateway) .*0\.0\.0\.0)[^#\n]*)/gm,
        ),
        ([, line = '']) => line.trim(),
      ),
    ),
  ),
];

/** What each server may respond to with a success. None of it is data of the cluster. */
const PUBLIC: Readonly<Record<string, readonly string[]>> = {
  node: ['GET /health', 'GET /ready', 'GET /certificate', 'GET /proof'],
  api: ['GET /livez', 'GET /readyz'],
  etcd: ['GET /health', 'GET /version'],
  consul: ENDPOINTS.filter(({ access }) => access.kind === 'public').flatMap(({ methods, path }) =>
    methods.map((method) => `${method} ${path}`),
  ),
  gateway: ['GET /livez', 'GET /readyz'],
};

/** A host of the test's network. All hosts share one directory. */
function hostIn(namespace: string, cwd: string) {
  const start = (line: string, program = PROGRAM) => {
    const child = spawn('ip', ['netns', 'exec', namespace, process.execPath, program, ...line.split(' ')], {
      cwd,
    });
    const ended = once(child, 'close').then(([status]) => ({ status: status as number, text }));
    let text = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (text += data));
    child.stdin.end();
    onTestFinished(async () => {
      child.kill('SIGKILL');
      await ended;
    });
    const printed = (pattern: RegExp) =>
      until(`${pattern} from ${line}`, () => {
        if (child.exitCode !== null) throw new Error(text);
        return pattern.test(text);
      });
    return { ended, printed, stop: () => (child.kill('SIGTERM'), ended) };
  };
  const run = (line: string, program?: string) => start(line, program).ended;
  const probe = async (...words: readonly string[]): Promise<Responses> =>
    JSON.parse(await shell('ip', 'netns', 'exec', namespace, process.execPath, PROBE, ...words));
  return {
    start,
    run,
    must: async (line: string, program?: string) =>
      expect(await run(line, program)).toMatchObject({ status: 0 }),
    callAll: (kind: string, url: string) => probe(kind, url, 'all'),
    /** Returns the status and the body of one read. */
    read: async (kind: string, url: string) => Object.values(await probe(kind, url, 'read')).join(),
  };
}

async function twoHosts() {
  const cwd = temporaryDirectory();
  const network = new SiteNetwork('other-host');
  onTestFinished(() => network[Symbol.dispose]());
  await network.open();
  const server = hostIn(await network.connect(SERVER), cwd);
  const other = hostIn(await network.connect('10.0.0.2'), cwd);
  await server.must('cert ca');
  return { cwd, server, other };
}

function served(responses: Responses): readonly string[] {
  return Object.keys(responses).filter((name) => Number.parseInt(responses[name] ?? '') < 400);
}

test('the manual starts each kind of server where other hosts reach it', () => {
  expect(new Set(EXAMPLES.map((line) => line.split(' ')[0]))).toEqual(
    new Set(['api', 'consul', 'dashboard', 'etcd', 'gateway', 'node']),
  );
});

test.for(EXAMPLES)('`%s` gives an anonymous caller on another host no data', async (line) => {
  const [kind = ''] = line.split(' ');
  const { cwd, server, other } = await twoHosts();
  writeFileSync(join(cwd, 'app.mjs'), DEFINITIONS);
  writeFileSync(join(cwd, 'gateway.yaml'), 'routes: []');
  for (const [, name] of line.matchAll(/--tls-cert (\w+)\.pem/g)) await server.must(`cert server ${name}`);
  const isNode = kind === 'node';
  // The manual's data directory would be the real one of this host.
  server.start(isNode ? line.replace(/--dir \S+/, '--dir data') : LOCAL_NODE);
  await server.must(`put secret hunter2 --timeout 1m${isNode ? ` ${TO_TLS_NODE}` : ''}`);
  const port = /(?:--port |\d:)(\d+)/.exec(line)?.[1] ?? { api: 7460, dashboard: 7490 }[kind];
  const url = `${line.includes('--tls-') ? 'https' : 'http'}://${SERVER}:${port}`;
  const started = isNode ? undefined : server.start(line);
  await started?.printed(/https?:\/\//);
  const responses = await other.callAll(kind, url);
  expect(PUBLIC[kind] ?? []).toEqual(expect.arrayContaining([...served(responses)]));
  expect(JSON.stringify(responses)).not.toMatch(new RegExp(`hunter2|${btoa('hunter2').slice(0, 8)}`));
  // A read succeeds on the server's own host, and with the flag.
  if (kind === 'gateway') return;
  expect(await server.read(kind, url)).toMatch(/^200 /);
  if (started === undefined) return;
  await started.stop();
  await server.start(`${line} --trusted-network`).printed(/https?:\/\//);
  expect(await other.read(kind, url)).toMatch(/^200 /);
});

test("a Consul agent's DNS refuses another host until authentication is on, and again once it is off", async () => {
  const { cwd, server, other } = await twoHosts();
  writeFileSync(join(cwd, 'password'), 'correct horse');
  server.start(LOCAL_NODE);
  await server.must('service add secret 10.9.9.9:80 --ttl 1h --timeout 1m');
  for (const line of ['role add dns --read registry', 'user add anonymous --no-password --role dns'])
    await server.must(line);
  await server.start('consul --dns 0.0.0.0:8600').printed(/DNS on/);
  const resolve = (host = other) => host.read('dns', `dns://${SERVER}:8600`);
  expect([await resolve(), await resolve(server)]).toEqual(['403 []', expect.stringContaining('10.9.9.9')]);
  await server.must('auth enable --admin ann --password-file password');
  await expect.poll(() => resolve()).toContain('10.9.9.9');
  await server.must('auth disable --yes --token-file local/operator-token');
  await expect.poll(() => resolve()).toBe('403 []');
});

test('a node without TLS does not start, and does not join, where other hosts reach it', async () => {
  const { server, other } = await twoHosts();
  const line = `node --id 1 --cluster-id main --members 1=${SERVER}:7401 --dir n1 --election-ms 300`;
  const refusal = { status: 3, text: expect.stringContaining('--trusted-network') };
  expect(await server.run(line)).toMatchObject(refusal);
  server.start(`${line} --trusted-network`);
  await other.must(`put a 1 --endpoints ${SERVER}:7401 --timeout 1m`);
  expect(await other.run(`node --join ${SERVER}:7401 --address 10.0.0.2:7401 --dir n2`)).toMatchObject(
    refusal,
  );
  expect((await other.run(`member list --endpoints ${SERVER}:7401`)).text).not.toContain('10.0.0.2');
});

test("a server's certificate admits its local callers to a node on another host, but lends them no permission", async () => {
  const { cwd, server, other } = await twoHosts();
  writeFileSync(join(cwd, 'password'), 'correct horse');
  await server.must('cert client root');
  server.start(TLS_NODE);
  await server.must(`put secret hunter2 --timeout 1m ${TO_TLS_NODE}`);
  expect(await other.run(`get secret ${TO_TLS_NODE}`)).toMatchObject({
    status: 5,
    text: expect.stringContaining('cert client'),
  });
  const urls = {
    api: 'http://127.0.0.1:7460',
    etcd: 'http://127.0.0.1:2379',
    consul: 'http://127.0.0.1:8500',
    dashboard: 'http://127.0.0.1:7490',
  };
  const asRoot = `${TO_TLS_NODE} --cert root.pem --key root-key.pem`;
  await Promise.all(Object.keys(urls).map((kind) => other.start(`${kind} ${asRoot}`).printed(/https?:\/\//)));
  const firstStatuses = () =>
    Promise.all(
      Object.entries(urls).map(async ([kind, url]) => Number.parseInt(await other.read(kind, url))),
    );
  expect(await firstStatuses()).toEqual([200, 200, 200, 200]);
  await other.must(`auth enable --admin root --password-file password ${asRoot}`);
  await expect.poll(firstStatuses).toEqual([401, 400, 403, 401]);
});

test('a node of 0.22 without authentication needs a choice for its upgrade, once', async () => {
  const { program } = await builtCommit('5a7382eb5');
  const { server, other } = await twoHosts();
  const earlier = server.start(TLS_NODE, program);
  await other.must(`put a 1 --timeout 1m ${TO_TLS_NODE}`, program);
  await earlier.stop();
  expect(await server.run(TLS_NODE)).toMatchObject({
    status: 3,
    text: expect.stringContaining('--trusted-network=false'),
  });
  for (const flag of [' --trusted-network=false', '']) {
    const node = server.start(`${TLS_NODE}${flag}`);
    await server.must(`get a --timeout 1m ${TO_TLS_NODE}`);
    expect(await other.run(`get a ${TO_TLS_NODE}`)).toMatchObject({ status: 5 });
    await node.stop();
  }
});
