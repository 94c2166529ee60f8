/**
 * Earlier releases alongside this one: their nodes are upgraded while their clients, gateways and a service keep
 * working. One cluster covers all of them, since it moves to each release's version as soon as all nodes support it.
 */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, expect, test } from 'vitest';
import { type BuiltCommit, builtCommit } from '../../../bench/targets/built-commit.ts';
import { findFreeBlock } from '../../../cluster/ports.ts';
import { type Client, connect } from '../../../src/client/client.ts';
import { present } from '../../../src/lib/base/assert.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { PROTOCOL_11, PROTOCOL_12, PROTOCOL_13 } from '../../support/protocols.ts';
import { until } from '../../support/until.ts';
import { clusterPort } from '../../support/worker-ports.ts';
import { BurstLoad } from '../processes/burst-load.ts';
import { kvorum, launch } from '../processes/command.ts';
import { GatewayProcess } from '../processes/gateway/gateway-process.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { ReleasedProgram } from './released-program.ts';
import { RELEASES } from './releases.ts';
import { change, moreBatches, reach, transferTo } from './upgrade-steps.ts';

/** Rolling upgrades are supported from the second release on. */
const [BEFORE, MIDDLE, UNBATCHED, BATCHED] = RELEASES.slice(1).map(({ commit }) => commit);
const SERVER = `require('node:http').createServer((_, answer) => answer.end('hi')).listen(process.argv[1])`;

let before: BuiltCommit;
let middle: BuiltCommit;
/** The last release without batches. */
let unbatched: BuiltCommit;
/** The first release with batches. */
let batching: BuiltCommit;

beforeAll(async () => {
  before = await builtCommit(present(BEFORE, 'the release is listed'));
  middle = await builtCommit(present(MIDDLE, 'the release is listed'));
  unbatched = await builtCommit(present(UNBATCHED, 'the release is listed'));
  batching = await builtCommit(present(BATCHED, 'the release is listed'));
});

/** Sends requests through a gateway sequentially, until it is stopped. */
class GatewayTraffic {
  readonly failures: string[] = [];
  responseCount = 0;
  #isFinished = false;
  readonly #done: Promise<void>;

  constructor(url: string) {
    this.#done = this.#visit(url);
  }

  async stop(): Promise<void> {
    this.#isFinished = true;
    await this.#done;
  }

  async #visit(url: string): Promise<void> {
    while (!this.#isFinished) {
      const response = await fetch(url).then(
        async (response) => `${response.status} ${await response.text()}`,
        String,
      );
      if (response === '200 hi') this.responseCount++;
      else this.failures.push(response);
      await sleep(10);
    }
  }
}

/**
 * Upgrades nodes 1 and 3 to this release, while a client of this release changes from single puts to batches. Node 3 runs
 * release 0.13 in between, as a follower and as the leader, and a client of that release runs throughout.
 */
async function finishUpgrade(cluster: ProcessCluster, client: Client): Promise<void> {
  using program = new ReleasedProgram(batching.library, cluster.endpoints);
  const bursts = new BurstLoad(client);
  try {
    await until('single puts', () => bursts.single + bursts.failures.length > 0);
    await change(cluster, 1, undefined);
    expect(bursts.batched).toBe(0);
    await change(cluster, 3, batching.program);
    await reach(cluster, PROTOCOL_13);
    for (const leader of [1, 3]) {
      await transferTo(cluster, client, leader);
      await moreBatches(bursts);
    }
    await change(cluster, 3, undefined);
    await reach(cluster, PROTOCOL_VERSION);
    await moreBatches(bursts);
  } finally {
    await bursts.stop();
  }
  expect(bursts.failures).toEqual([]);
  expect((await program.stop()).failures).toEqual([]);
}

test('clients, gateways and services of earlier releases work while the nodes are upgraded', async () => {
  await using cluster = await ProcessCluster.create(3);
  const { local, endpoints } = cluster;
  const at = ['--endpoints', endpoints.join(',')];
  local.program = before.program;
  await local.start();
  await cluster.leader();

  await using client = connect(endpoints);
  for (const value of ['first', 'second', 'third']) await client.kv.put('kept/a', value);
  await client.kv.put('kept/b', 'deleted');
  await client.kv.delete('kept/b');
  await client.kv.put('kept/b', 'again');
  const original = await client.kv.range({ prefix: 'kept/' });

  const settings = join(local.directory.path, 'gateway.yaml');
  writeFileSync(settings, 'routes: [{ path: /api/*, to: api }]');
  await until(
    { what: 'the settings', timeoutMs: 90_000 },
    async () => (await kvorum('gateway', 'apply', settings, ...at)).status === 0,
  );
  await using gateway = await GatewayProcess.start(endpoints, before.program);
  const port = String(await findFreeBlock(clusterPort(), 1));
  const own = ['--service', 'api', '--port', port, '--notice', '0', ...at];
  const service = launch(['run', ...own, '--', process.execPath, '--eval', SERVER, port], before.program);
  try {
    const url = `${gateway.url}/api/`;
    await until({ what: 'the service', timeoutMs: 90_000 }, async () =>
      (await fetch(url)).ok ? true : undefined,
    );
    using program = new ReleasedProgram(before.library, endpoints);
    const visitor = new GatewayTraffic(url);

    await change(cluster, 1, undefined);
    await change(cluster, 2, undefined);
    // Until the last node is upgraded, any node can be downgraded again.
    await change(cluster, 1, before.program);
    for (const id of [1, 3]) await change(cluster, id, middle.program);
    await reach(cluster, PROTOCOL_11);

    await using middleGateway = await GatewayProcess.start(endpoints, middle.program);
    using middleProgram = new ReleasedProgram(middle.library, endpoints);
    const middleUrl = `${middleGateway.url}/api/`;
    await until({ what: 'the other gateway', timeoutMs: 90_000 }, async () =>
      (await fetch(middleUrl)).ok ? true : undefined,
    );
    const visitors = [visitor, new GatewayTraffic(middleUrl)];
    for (const id of [1, 3]) await change(cluster, id, unbatched.program);
    await reach(cluster, PROTOCOL_12);
    await finishUpgrade(cluster, client);
    const countsBefore = visitors.map((each) => each.responseCount);
    await until({ what: 'more requests', timeoutMs: 90_000 }, () =>
      visitors.every((each, at) => each.responseCount > (countsBefore[at] ?? 0) + 20),
    );

    for (const each of visitors) {
      await each.stop();
      expect(each.failures).toEqual([]);
    }
    for (const each of [program, middleProgram]) {
      const { written, failures } = await each.stop();
      expect(failures).toEqual([]);
      expect(written).toBeGreaterThan(100);
    }
    // Stores of that release started at revision 0. Their keys and events retain their original revisions.
    expect((await client.kv.range({ prefix: 'kept/' })).entries).toEqual(original.entries);
    const events = client.watch({ prefix: 'kept/', fromRevision: 1 });
    const { value: first } = await events.next();
    expect([first?.text(), first?.revision]).toEqual(['first', original.entries[0]?.createRevision]);
    expect(await client.registry.lookup('api', { passingOnly: true })).toHaveLength(1);
  } finally {
    service.kill('SIGTERM');
  }
});
