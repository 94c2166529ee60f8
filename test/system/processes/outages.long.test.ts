/** Checks each cell of the manual's table of outages, with real processes, TLS and RBAC. */

import { Resolver } from 'node:dns/promises';
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { LockScope } from '../../../src/client/lock/run-with-lock.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { runAsProcess, type Running, type RunOptions, start, startNode } from '../../cli/run-cli.ts';
import { clientOf } from '../../client/fixture.ts';
import { KIT } from '../../service/spawn-service.ts';
import { FaultNetwork } from '../../stress/faults/fault-network.ts';
import { captureWarnings } from '../../support/capture-output.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

const IDS = [1, 2, 3];
const [HEAD = [], ...ROWS] = readFileSync(
  new URL('../../../src/docs/operations/outages.md', import.meta.url),
  'utf8',
)
  .split('\n')
  .filter((line) => line.startsWith('| '))
  .map((line) => line.slice(2, -2).split(' | '));
/** The rows that show something other than `works` on a healthy cluster. */
const HEALTHY: Readonly<Record<string, string>> = {
  'Client, by `client.ended`': 'stays',
  'Drained instance': 'stays',
};
const ROLES = {
  root: ['admin'],
  app: ['service', 'keys'],
  gateway: ['gateway'],
  agent: ['admin'],
  anonymous: ['service'],
};

/** For each row, a function that returns the first word of the cell that describes it now. */
type Probes = Record<string, () => string | Promise<string>>;

const ignore = (): undefined => undefined;

async function outcomeOf(call: Promise<unknown>, owner?: Running): Promise<string> {
  const result = await call.catch(() => false);
  if (owner?.process.exitCode === 1) return 'exits';
  return result === false ? 'fails' : 'works';
}

function get(path: string, owner: Running): () => Promise<string> {
  return () =>
    outcomeOf(
      fetch(`http://127.0.0.1:${path}`).then(async (response) => (await response.text()) === 'ok'),
      owner,
    );
}

async function kill(all: readonly Running[]): Promise<void> {
  for (const { process } of all) process.kill('SIGKILL');
  await Promise.all(all.map(({ ended }) => ended));
}

/** A function that repeats a fenced write, as in the guides, and the state of the loop that runs it. */
class WritingLoop {
  state = 'waits';
  readonly work: (scope: LockScope) => Promise<void>;

  constructor({ kv }: Client) {
    this.work = async ({ fence, signal }) => {
      try {
        for (; ; await sleep(200, undefined, { signal })) {
          await kv.put('written', '', { fence, signal });
          this.state = 'works';
        }
      } finally {
        this.state = 'waits';
      }
    };
  }

  follow(loop: Promise<unknown>): void {
    void loop.catch(ignore).then(() => (this.state = 'ends'));
  }
}

class Site {
  readonly cwd = temporaryDirectory();
  readonly network = new FaultNetwork(new SeededRandom(1));
  readonly #tokens = new Map<string, string>();
  readonly #ports: readonly number[];
  /** The members' addresses, which can be cut. */
  readonly proxied: readonly string[];
  readonly direct: readonly string[];

  constructor(ports: readonly number[]) {
    this.#ports = ports.slice(6);
    const addresses = ports.map((port) => `127.0.0.1:${port}`);
    this.proxied = addresses.slice(0, 3);
    this.direct = addresses.slice(3, 6);
    onTestFinished(() => this.network.close());
  }

  async cli(...words: readonly string[]): Promise<string> {
    const ended = await runAsProcess(words, this.#as('root', this.direct));
    expect(ended).toMatchObject({ status: 0 });
    return ended.stdout;
  }

  node(flags: string): Running {
    return start(`node --tls-ca ca.pem --ca-key ca-key.pem ${flags}`.split(' '), { cwd: this.cwd });
  }

  nodes(): readonly Running[] {
    const members = IDS.map((id) => `${id}=${this.proxied[id - 1]}`).join();
    return IDS.map((id) =>
      this.node(
        `--dir n${id} --id ${id} --cluster-id site --members ${members} --listen ${this.direct[id - 1]}`,
      ),
    );
  }

  async configure(): Promise<void> {
    const { auth, gateway, kv } = this.#client('root', this.direct);
    // The mirror needs this value, and on a busy host the probe's put may time out while its get succeeds.
    await kv.put('key', 'value');
    await auth.addRole('keys', { read: ['kv', 'lock'], write: ['kv', 'lock', 'registry'] });
    for (const [user, roles] of Object.entries(ROLES)) {
      expect(
        await auth.addUser(user, { roles, ...(user === 'root' && { password: 'correct horse' }) }),
      ).toMatchObject({ kind: 'done' });
      const created = await auth.createToken(user);
      if (created.kind === 'token') this.#tokens.set(user, created.token);
    }
    await gateway.apply(
      { shop: false, routes: ['plain', 'graced'].map((to) => ({ path: `/${to}`, to })) },
      { base: 0 },
    );
    expect(await auth.setMode('on')).toMatchObject({ kind: 'done' });
  }

  /** Starts the services, a gateway and an agent. */
  servers(): { readonly running: readonly Running[]; readonly probes: Probes } {
    const [front, http, dns, first, second] = this.#ports;
    const plain = this.#service(first, { service: 'plain' });
    const graced = this.#service(second, { service: 'graced', heartbeatGraceMs: 600_000 });
    const gateway = start(
      `gateway start --port ${front} --notice 0 --log off`.split(' '),
      this.#as('gateway', this.direct),
    );
    const agent = start(
      `consul --http ${http} --dns ${dns} --node one --address 127.0.0.1`.split(' '),
      this.#as('agent', this.direct),
    );
    const resolver = new Resolver();
    resolver.setServers([`127.0.0.1:${dns}`]);
    const probes = {
      'Service that uses `call()`': get(`${second}/call`, graced),
      Gateway: get(`${front}/plain`, gateway),
      'Gateway, with `heartbeatGraceMs`': get(`${front}/graced`, gateway),
      "Consul agent's DNS": () => outcomeOf(resolver.resolveSrv('plain.service.consul'), agent),
    };
    return { running: [gateway, agent, plain, graced], probes };
  }

  /** Registers an instance that expires soon without heartbeats, and lets an operator drain it. */
  async drainedInstance(): Promise<Probes> {
    const instance = { service: 'drained', id: 'one', address: '127.0.0.1', port: 1 };
    await this.#client('app', this.proxied).registry.register({
      ...instance,
      ttlMs: 6_000,
      deregisterAfterMs: 1_000,
    });
    await this.cli('service', 'drain', 'drained', 'one', '--yes');
    const mirror = this.#client('root', this.direct).registry.mirror('drained');
    let hasEnded = false;
    void mirror.ended.then(() => (hasEnded = true));
    const states = { draining: 'stays', passing: 'serves', critical: 'fails', missing: 'expires' };
    return { 'Drained instance': () => (hasEnded ? 'ends' : states[mirror.get('one')?.status ?? 'missing']) };
  }

  /** Starts a client that campaigns once. */
  lock(election: string): Probes {
    let state = 'waits';
    const lead = async (): Promise<void> => {
      const { signal } = await this.#client('app', this.proxied).locks.election(election).campaign('me');
      state = 'works';
      signal.addEventListener('abort', () => (state = 'ends'));
    };
    lead().catch(() => (state = 'fails'));
    return { 'Lock or leadership': () => state };
  }

  /** Starts a client with a mirror, a leader and a member of shards. */
  application(name: string): Probes {
    const client = this.#client('app', this.proxied);
    const states = { client: 'stays', mirror: 'waits' };
    void client.ended.then(
      (error) => (states.client = error?.code === 'CLUSTER_MISMATCH' ? 'ends' : 'closes'),
    );
    const mirror = client.mirror('key', { decode: (entry) => entry.text() });
    void mirror.ended.then(() => (states.mirror = 'ends'));
    const leader = new WritingLoop(client);
    leader.follow(client.locks.election(`${name} writer`).lead('me', leader.work));
    const owner = new WritingLoop(client);
    owner.follow(client.locks.shards(name, 1).run(owner.work, { signals: false }));
    return {
      'Client, by `client.ended`': () => states.client,
      'Write or linearizable read': () =>
        outcomeOf(
          Promise.any([
            client.kv.put('key', 'value', { timeoutMs: 2_000 }),
            client.kv.get('key', { timeoutMs: 2_000 }),
          ]),
        ),
      'Stale read': () => outcomeOf(client.kv.get('key', { consistency: 'stale', timeoutMs: 10_000 })),
      Mirror: () => (states.mirror !== 'ends' && mirror.get('key') === 'value' ? 'works' : states.mirror),
      '`election.lead`': () => leader.state,
      Shard: () => owner.state,
    };
  }

  #service(port: number | undefined, options: object): Running {
    const program = `import { createServer } from 'node:http';
      import { join } from ${JSON.stringify(KIT)};
      const call = async () => (await (await joined).call('plain').fetch('/')).text();
      const server = createServer(async ({ url }, response) => response.end(url === '/call' ? await call().catch(String) : 'ok'));
      const joined = join(server.listen(${port}, '127.0.0.1'), ${JSON.stringify({ ...options, noticeMs: 1 })});`;
    return startNode(['--input-type=module', '-e', program], this.#as('app', this.proxied));
  }

  #client(user: string, endpoints: readonly string[]): Client {
    return clientOf(endpoints, {
      tls: { ca: `${this.cwd}/ca.pem` },
      token: this.#tokens.get(user),
      onConnection: ignore,
    });
  }

  #as(user: string, endpoints: readonly string[]): RunOptions {
    const token = this.#tokens.get(user);
    return {
      cwd: this.cwd,
      endpoints,
      env: token === undefined ? {} : { KVORUM_CA: 'ca.pem', KVORUM_TOKEN: token, KVORUM_TIMEOUT: '20s' },
    };
  }
}

/** Waits until each row shows its cell of a column, or its healthy state without one. With a fault, what works must never fail meanwhile. */
async function check(probes: Probes, column?: string, fault?: () => unknown): Promise<void> {
  const cells = ROWS.map((row) => ({
    part: row[0]!,
    wanted: column === undefined ? (HEALTHY[row[0]!] ?? 'works') : /\w+/.exec(row[HEAD.indexOf(column)]!)![0],
  }));
  const failures = new Set<string>();
  const over = new AbortController();
  const traffic = cells
    .filter(({ wanted }) => fault !== undefined && wanted === 'works')
    .map(async ({ part }) => {
      for (; !over.signal.aborted; await sleep(50))
        if ((await probes[part]!()) !== 'works') failures.add(part);
    });
  try {
    await fault?.();
    await Promise.all(
      cells.map(({ part, wanted }) =>
        until(`${part} ${wanted} (${column})`, async () => (await probes[part]!()) === wanted),
      ),
    );
  } finally {
    over.abort();
    await Promise.all(traffic);
  }
  expect({ column, failures: [...failures] }).toEqual({ column, failures: [] });
}

test("every cell of the manual's table of outages is true", { timeout: 600_000 }, async () => {
  captureWarnings();
  const site = new Site(await freePorts(11));
  for (const id of IDS)
    await site.network.add({ id, address: site.proxied[id - 1]!, listen: site.direct[id - 1]! });
  await site.cli('cert', 'ca');
  let nodes = site.nodes();
  await site.configure();
  let servers = site.servers();
  const drained = await site.drainedInstance();
  let probes = { ...servers.probes, ...drained, ...site.application('first'), ...site.lock('first') };
  await check(probes);

  let heal: () => void = ignore;
  await check(probes, 'Services partitioned', async () => {
    heal = site.network.inject(
      IDS.map((id) => ['client', id]),
      { cut: true },
    );
    await until('the grace period', async () =>
      (await site.cli('why', 'not-in-rotation', 'graced', '--json')).includes('but it confirms'),
    );
  });
  heal();
  // A held lock does not return, but all other parts of the application must.
  probes = { ...probes, ...site.lock('second') };
  await check(probes);
  await site.cli('backup', 'save', 'site.backup');
  expect(existsSync(`${site.cwd}/.kvorum/consul/catalog.json`)).toBe(true);

  await check(probes, 'No quorum', () => kill(nodes.slice(1)));
  await until('the report', () => servers.running[0]!.stderr().includes('the store is unavailable'));
  await check(probes, 'All nodes down', () => kill(nodes));
  await kill(servers.running);
  servers = site.servers();
  probes = { ...servers.probes, ...drained, ...site.application('third'), ...site.lock('third') };
  await until('the restart', async () => (await probes['Gateway, with `heartbeatGraceMs`']!()) === 'works');
  await check(probes, 'Starts during the outage');
  nodes = site.nodes();
  await check(probes);

  await check(probes, 'Restore', async () => {
    await kill(nodes);
    await site.cli('backup', 'restore', 'site.backup', 'restored');
    site.node(`--dir restored --port ${site.direct[0]!.split(':')[1]}`);
  });
});
