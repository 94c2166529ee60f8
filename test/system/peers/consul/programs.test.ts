import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ConsulFixture } from '../../../apps/consul/consul-fixture.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/until.ts';

let fixture: ConsulFixture;

beforeAll(async () => {
  fixture = await ConsulFixture.start();
});
afterAll(async () => {
  expect(fixture.bugs).toEqual([]);
  await fixture.close();
});

/** Runs a command to completion, and returns its output. */
async function run(program: string, words: readonly string[], env: NodeJS.ProcessEnv): Promise<string> {
  const { stdout } = await promisify(execFile)(program, words, { env: { ...process.env, ...env } });
  return stdout;
}

/** Starts a server process that runs until the test ends. */
function serve(program: string, words: readonly string[]): void {
  const served = spawn(program, words, { stdio: 'ignore' });
  const ended = once(served, 'exit');
  onTestFinished(async () => {
    served.kill();
    await ended;
  });
}

test('the Consul CLI changes keys, lists services and takes a lock', async () => {
  const agent = await fixture.agent();
  const consul = (...words: readonly string[]): Promise<string> =>
    run('consul', words, { CONSUL_HTTP_ADDR: agent.server.url });
  await consul('kv', 'put', 'config/colour', 'blue');
  expect(await consul('kv', 'get', 'config/colour')).toBe('blue\n');
  expect(await consul('kv', 'get', '-recurse', 'config/')).toBe('config/colour:blue\n');
  await consul('services', 'register', '-name', 'web', '-port', '80');
  await agent.until('/v1/health/service/web', ({ body }) => body.length === 1);
  expect(await consul('catalog', 'services')).toContain('web\n');
  expect(await consul('lock', 'nightly', 'echo locked')).toContain('locked');
});

test('the Consul CLI fires events, and notifies a watch handler of each one', async () => {
  const agent = await fixture.agent();
  const env = { ...process.env, CONSUL_HTTP_ADDR: agent.server.url };
  const watch = spawn('consul', ['watch', '-type=event', '-name=deploy', 'cat'], { env });
  onTestFinished(() => void watch.kill());
  let output = '';
  watch.stdout.setEncoding('utf8').on('data', (text) => (output += text));
  // The first response contains the events so far, of which there are none.
  await until('the start of the watch', async () => output !== '');
  for (const release of ['v2', 'v3']) {
    await run('consul', ['event', '-name=deploy', release], env);
    const payload = Buffer.from(release).toString('base64');
    await until(`the event of ${release}`, async () => output.includes(payload));
  }
  expect(output.match(/"Payload":"djI="/g)).toHaveLength(1);
});

test('Vault can store its secrets in Kvorum', async () => {
  const agent = await fixture.agent();
  const directory = temporaryDirectory();
  const [port = 0, clusterPort = 0] = await freePorts(2);
  const url = `http://127.0.0.1:${port}`;
  const settings = {
    storage: { consul: { address: new URL(agent.server.url).host, path: 'vault/' } },
    listener: {
      tcp: { address: `127.0.0.1:${port}`, cluster_address: `127.0.0.1:${clusterPort}`, tls_disable: true },
    },
    api_addr: url,
    cluster_addr: `https://127.0.0.1:${clusterPort}`,
    disable_mlock: true,
  };
  writeFileSync(join(directory, 'vault.json'), JSON.stringify(settings));
  serve('vault', ['server', `-config=${directory}/vault.json`]);
  let token = '';
  const vault = (...words: readonly string[]): Promise<string> =>
    run('vault', words, { VAULT_ADDR: url, VAULT_TOKEN: token, HOME: directory });
  const first = ['operator', 'init', '-key-shares=1', '-key-threshold=1', '-format=json'];
  const made = await until('a new Vault', () => vault(...first).catch(() => undefined));
  const { unseal_keys_b64: keys, root_token: root } = JSON.parse(made);
  await vault('operator', 'unseal', keys[0]);
  token = root;
  await until('a Vault that leads', () =>
    vault('secrets', 'enable', '-path=secret', 'kv').catch(() => undefined),
  );
  await vault('kv', 'put', 'secret/billing', 'password=4711');
  expect(await vault('kv', 'get', '-field=password', 'secret/billing')).toMatch(/^4711\n?$/);
});

test('Traefik discovers services, and forwards requests to them', async () => {
  const agent = await fixture.agent();
  const service = createServer((_, response) => response.end('hello'));
  await once(service.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void service.close());
  const { port: servicePort } = service.address() as AddressInfo;
  const tags = ['traefik.http.routers.hello.rule=PathPrefix(`/`)'];
  const definition = { Name: 'hello', Address: '127.0.0.1', Port: servicePort, Tags: tags };
  await agent.put('/v1/agent/service/register', definition);
  const [port = 0] = await freePorts(1);
  serve('traefik', [
    '--global.checknewversion=false',
    '--global.sendanonymoususage=false',
    `--entrypoints.web.address=127.0.0.1:${port}`,
    '--providers.consulcatalog=true',
    '--providers.consulcatalog.refreshinterval=1s',
    `--providers.consulcatalog.endpoint.address=${new URL(agent.server.url).host}`,
  ]);
  const body = await until('an answer through Traefik', async () => {
    const response = await fetch(`http://127.0.0.1:${port}/`).catch(() => undefined);
    return response?.ok === true ? response.text() : undefined;
  });
  expect(body).toBe('hello');
});
