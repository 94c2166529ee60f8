/** Runs the checks of etcdctl and consul with the real tools and with Kvorum, as three nodes lose one, and then their quorum. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../cli/run-cli.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { flagsOf } from './kubernetes/program.ts';

const NODES = [0, 1, 2];

/** Three servers, and the tool that asks them. `ALL` in a line stands for their addresses, and `FIRST` for the first. */
interface Servers {
  readonly addresses: readonly string[];
  readonly passes: (words: readonly string[]) => Promise<boolean>;
  readonly kill: (at: number) => Promise<unknown>;
}

function startServer(program: string, words: readonly string[]): () => Promise<void> {
  const server = spawn(program, words, { stdio: 'ignore' });
  const ended = once(server, 'exit');
  const kill = async (): Promise<void> => {
    server.kill('SIGKILL');
    await ended;
  };
  onTestFinished(kill);
  return kill;
}

async function succeeds(program: string, words: readonly string[], env: object = {}): Promise<boolean> {
  const [status] = await once(
    spawn(program, words, { env: { ...process.env, ...env }, stdio: 'ignore' }),
    'exit',
  );
  return status === 0;
}

/** Returns for each line whether it passes with a dead node, and without a quorum. */
async function resultsOf(
  { addresses, passes, kill }: Servers,
  probe: string,
  lines: readonly string[],
): Promise<object> {
  const ask = (line: string): Promise<boolean> =>
    passes(line.replace('ALL', addresses.join(',')).replace('FIRST', addresses[0]!).split(' '));
  const results = Object.fromEntries(lines.map((line) => [line, [] as boolean[]]));
  await until('all nodes', async () => (await Promise.all(lines.map(ask))).every(Boolean));
  for (const dead of [2, 1]) {
    await kill(dead);
    await until('the state of the quorum', async () => (await ask(probe)) === (dead === 2));
    await Promise.all(lines.map(async (line) => results[line]!.push(await ask(line))));
  }
  return results;
}

function kvorumOf(cluster: InProcessCluster): Servers {
  const env = { KVORUM_TIMEOUT: '3s' };
  return {
    addresses: cluster.endpoints,
    passes: async (words) => (await run(words, { endpoints: [cluster.address(1)], env })).status === 0,
    kill: (at) => cluster.stop(at + 1),
  };
}

test('etcdctl', async () => {
  const ports = await freePorts(6);
  const directory = temporaryDirectory();
  const url = (at: number): string => `http://127.0.0.1:${ports[at]}`;
  const kills = NODES.map((at) =>
    startServer(
      'etcd',
      flagsOf({
        name: `n${at}`,
        'data-dir': join(directory, `n${at}`),
        'listen-client-urls': url(at),
        'advertise-client-urls': url(at),
        'listen-peer-urls': url(3 + at),
        'initial-advertise-peer-urls': url(3 + at),
        'initial-cluster': NODES.map((each) => `n${each}=${url(3 + each)}`).join(','),
      }),
    ),
  );
  const etcd: Servers = {
    addresses: NODES.map((at) => `127.0.0.1:${ports[at]}`),
    passes: (words) => succeeds('etcdctl', words),
    kill: (at) => kills[at]!(),
  };
  const probe = 'endpoint health --endpoints FIRST';
  const lines = [
    probe,
    'endpoint health --endpoints ALL',
    'endpoint health --endpoints FIRST --cluster',
    'endpoint status --endpoints ALL',
    'endpoint status --endpoints FIRST --cluster',
    'alarm list --endpoints FIRST',
  ];
  const theirs = await resultsOf(etcd, probe, lines);
  expect(theirs).toMatchObject({ [probe]: [true, false], 'endpoint health --endpoints ALL': [false, false] });
  await using cluster = await InProcessCluster.start(3);
  expect(await resultsOf(kvorumOf(cluster), probe, lines)).toEqual(theirs);
}, 180_000);

test('consul', async () => {
  const ports = await freePorts(9);
  const directory = temporaryDirectory();
  const kills = NODES.map((at) => {
    const settings = {
      server: true,
      bootstrap_expect: 3,
      data_dir: join(directory, `n${at}`),
      disable_update_check: true,
      disable_remote_exec: true,
      disable_host_node_id: true,
      node_name: `n${at}`,
      bind_addr: '127.0.0.1',
      client_addr: '127.0.0.1',
      retry_join: [`127.0.0.1:${ports[6]}`],
      retry_interval: '1s',
      performance: { raft_multiplier: 1 },
      ports: {
        http: ports[at],
        server: ports[3 + at],
        serf_lan: ports[6 + at],
        serf_wan: -1,
        dns: -1,
        grpc: -1,
      },
    };
    return startServer('consul', ['agent', '-hcl', JSON.stringify(settings)]);
  });
  const consul: Servers = {
    addresses: [],
    passes: (words) => succeeds('consul', words, { CONSUL_HTTP_ADDR: `127.0.0.1:${ports[0]}` }),
    kill: (at) => kills[at]!(),
  };
  const probe = 'operator raft list-peers';
  const lines = [probe, `${probe} -stale`, 'catalog nodes', 'members'];
  const theirs = await resultsOf(consul, probe, lines);
  expect(theirs).toMatchObject({ [probe]: [true, false], members: [true, true] });
  await using cluster = await InProcessCluster.start(3);
  expect(await resultsOf(kvorumOf(cluster), probe, lines)).toEqual(theirs);
}, 180_000);
