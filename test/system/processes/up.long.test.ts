import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { run, type Running, start } from '../../cli/run-cli.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

const TIMEOUT_MS = 60_000;
const SERVER = `
  import { createServer } from 'node:http';
  createServer((_, answer) => answer.end('hello')).listen(Number(process.env.PORT), '127.0.0.1');
`;

interface Site {
  readonly directory: string;
  readonly endpoints: readonly string[];
  /** Port of the gateway. */
  readonly port: number;
  up(): Running;
  /** Process ids of the running programs, by name. */
  pids(): Readonly<Record<string, number>>;
}

/** Sets up a single-host site from one file: three TLS nodes, a gateway, the shop and a service. */
async function site(): Promise<Site> {
  const directory = temporaryDirectory();
  const [one = 0, two = 0, three = 0, port = 0, shop = 0, search = 0] = await freePorts(6);
  const endpoints = [one, two, three].map((each) => `127.0.0.1:${each}`);
  expect(await run(['cert', 'ca'], { cwd: directory })).toMatchObject({ status: 0 });
  writeFileSync(join(directory, 'server.mjs'), SERVER);
  const settings = `
cluster-id: site
hosts: [${endpoints.join(', ')}]
ca: ca.pem
node: { ca-key: ca-key.pem }
gateway: { port: ${port}, notice: 0, log: off }
shop: { port: ${shop}, notice: 0 }
backups: { to: . }
services:
  search:
    command: node ${join(directory, 'server.mjs')}
    port: ${search}
    notice: 0
    environment: { PORT: ${search} }
`;
  writeFileSync(join(directory, 'kvorum.yaml'), settings);
  const notes = (): string =>
    join(
      directory,
      'data',
      readdirSync(join(directory, 'data')).find((name) => name.startsWith('up-')) ?? '',
    );
  return {
    directory,
    endpoints,
    port,
    up: () => {
      const program = start(['up'], { cwd: directory });
      onTestFinished(async () => {
        program.process.kill('SIGTERM');
        await program.ended;
      });
      return program;
    },
    pids: () =>
      Object.fromEntries(
        readdirSync(notes())
          // The dotfile describes the `up` process itself.
          .filter((name) => name.endsWith('.json') && !name.startsWith('.'))
          .map((name) => [
            name.replace('.json', ''),
            (JSON.parse(readFileSync(join(notes(), name), 'utf8')) as { readonly pid: number }).pid,
          ]),
      ),
  };
}

async function untilServed({ port }: Site): Promise<void> {
  await until('an answer of the shop', async () => {
    const response = await fetch(`http://127.0.0.1:${port}/v1/products`).catch(() => undefined);
    return response?.status === 200 || undefined;
  });
}

test('one command runs a whole site, and restarts each process that dies', async () => {
  const here = await site();
  const program = here.up();
  const client = connect(here.endpoints, {
    tls: { ca: join(here.directory, 'ca.pem') },
    timeoutMs: TIMEOUT_MS,
  });
  onTestFinished(() => client.close());
  await client.kv.put('greeting', 'hi');
  await untilServed(here);
  for (const [name, pid] of Object.entries(here.pids())) {
    process.kill(pid, 'SIGKILL');
    await until(`a new ${name}`, () => here.pids()[name] !== pid);
    expect((await client.kv.get('greeting'))?.text()).toBe('hi');
  }
  await untilServed(here);
  // When `up` dies, its child processes stop. The next `up` waits for them.
  const before = here.pids();
  program.process.kill('SIGKILL');
  const next = here.up();
  await until('new programs', () => {
    const now = here.pids();
    return Object.keys(before).every((name) => now[name] !== before[name]) || undefined;
  });
  await untilServed(here);
  await until('the service', async () => {
    const found = await client.registry.lookup('search', { passingOnly: true });
    return found.length === 1 || undefined;
  });
  // A changed file takes effect after SIGHUP. Until then, this host is reported as running with the old file.
  const file = join(here.directory, 'kvorum.yaml');
  writeFileSync(file, readFileSync(file, 'utf8').replace('log: off', 'log: errors'));
  const words = '127.0.0.1 runs with a different configuration in `gateway`';
  await until('its registration', async () => {
    const { stderr } = await run(['config', 'check'], { cwd: here.directory });
    return stderr.includes(words) || undefined;
  });
  const former = here.pids();
  next.process.kill('SIGHUP');
  await until('another gateway', () => here.pids()['gateway'] !== former['gateway']);
  expect({ ...here.pids(), gateway: 0 }).toEqual({ ...former, gateway: 0 });
  await untilServed(here);
  next.process.kill('SIGTERM');
  expect(await next.ended).toMatchObject({ status: 0 });
  for (const pid of Object.values(here.pids())) expect(() => process.kill(pid, 0)).toThrow('ESRCH');
});

test('a node that lost its disk rejoins, even if it starts before the others', async () => {
  const [one = 0, two = 0, three = 0] = await freePorts(3);
  const directory = temporaryDirectory();
  const endpoints = [one, two, three].map((port) => `127.0.0.1:${port}`);
  const node = (port: number): Running => {
    const words = ['node', '--hosts', endpoints.join(','), '--port', String(port), '--dir', `n${port}`];
    return start(words, { cwd: directory });
  };
  const nodes = [node(one), node(two), node(three)];
  const client = connect(endpoints, { timeoutMs: TIMEOUT_MS });
  onTestFinished(() => client.close());
  await client.kv.put('greeting', 'hi');
  for (const each of nodes) each.process.kill('SIGTERM');
  await Promise.all(nodes.map((each) => each.ended));
  rmSync(join(directory, `n${two}`), { recursive: true });
  const lost = node(two);
  await until('its first step', () => lost.stderr().includes('"forming"'));
  node(one);
  node(three);
  const members = await until('a third vote', async () => {
    const { members: found } = await client.members.list();
    const voters = found.filter(({ role }) => role === 'voter');
    return voters.some(({ id }) => id === 4) ? voters : undefined;
  });
  expect(members.map(({ id, address }) => [id, address])).toEqual([
    [1, endpoints[0]],
    [3, endpoints[2]],
    [4, endpoints[1]],
  ]);
  expect((await client.kv.get('greeting'))?.text()).toBe('hi');
});

test('a node that restarts before the others have started still forms the cluster with them', async () => {
  const [one = 0, two = 0] = await freePorts(2);
  const directory = temporaryDirectory();
  const endpoints = [one, two].map((port) => `127.0.0.1:${port}`);
  const node = (port: number): Running =>
    start(['node', '--hosts', endpoints.join(','), '--port', String(port), '--dir', `n${port}`], {
      cwd: directory,
    });
  const first = node(one);
  await until('its first step', () => first.stderr().includes('"forming"'));
  first.process.kill('SIGKILL');
  await first.ended;
  node(one);
  node(two);
  const client = connect(endpoints, { timeoutMs: TIMEOUT_MS });
  onTestFinished(() => client.close());
  await client.kv.put('greeting', 'hi');
  expect((await client.members.list()).members.map(({ id }) => id)).toEqual([1, 2]);
});
