/** The last release alongside this one: its nodes are upgraded while its clients, gateway and service keep working. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { findFreeBlock } from '../../../cluster/ports.ts';
import { connect } from '../../../src/client/client.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { until } from '../../support/until.ts';
import { clusterPort } from '../../support/worker-ports.ts';
import { kvorum, launch } from '../processes/command.ts';
import { GatewayProcess } from '../processes/gateway/gateway-process.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { ReleasedProgram } from './released-program.ts';
import { RELEASES } from './releases.ts';
import { change, reach, startRelease } from './upgrade-steps.ts';

const SERVER = `require('node:http').createServer((_, answer) => answer.end('hi')).listen(process.argv[1])`;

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

test('clients, gateways and services of the last release work before and after the switch', async () => {
  const { commit } = RELEASES.at(-1)!;
  const before = await builtCommit(commit);
  await using cluster = await ProcessCluster.create(3);
  const { local, endpoints } = cluster;
  const at = ['--endpoints', endpoints.join(',')];
  await startRelease(cluster, commit);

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
    await using newGateway = await GatewayProcess.start(endpoints);
    const newUrl = `${newGateway.url}/api/`;
    await until({ what: 'the other gateway', timeoutMs: 90_000 }, async () => (await fetch(newUrl)).ok);
    const visitors = [new GatewayTraffic(url), new GatewayTraffic(newUrl)];

    await change(cluster, 1, undefined);
    await change(cluster, 2, undefined);
    // Until the last node is upgraded, any node can be downgraded again.
    await change(cluster, 1, before.program);
    for (const id of [1, 3]) await change(cluster, id, undefined);
    await reach(cluster, PROTOCOL_VERSION);
    using laterProgram = new ReleasedProgram(before.library, endpoints);
    const countsBefore = visitors.map((each) => each.responseCount);
    await until({ what: 'more requests', timeoutMs: 90_000 }, () =>
      visitors.every((each, at) => each.responseCount > (countsBefore[at] ?? 0) + 20),
    );

    for (const each of visitors) {
      await each.stop();
      expect(each.failures).toEqual([]);
    }
    for (const each of [program, laterProgram]) {
      const { written, failures } = await each.stop();
      expect(failures).toEqual([]);
      expect(written).toBeGreaterThan(100);
    }
    expect((await client.kv.range({ prefix: 'kept/' })).entries).toEqual(original.entries);
    const events = client.watch({ prefix: 'kept/', fromRevision: 1 });
    const { value: first } = await events.next();
    expect([first?.text(), first?.revision]).toEqual(['first', original.entries[0]?.createRevision]);
    expect(await client.registry.lookup('api', { passingOnly: true })).toHaveLength(1);
  } finally {
    service.kill('SIGTERM');
  }
});
