import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { BUILT_IN_REQUESTS } from '../../../../src/core/machine/root/built-in-requests.ts';
import { StateAudit } from '../../../../src/core/replica/audits/state-audit.ts';
import {
  type Client,
  connect,
  defineCollection,
  nodeConfig,
  type NodeSettings,
  op,
  startNode,
} from '../../../../src/index.ts';
import { PROTOCOL_VERSION } from '../../../../src/lib/base/version.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { until } from '../../../support/until.ts';
import { Project } from '../project.ts';

const LIBRARY = new URL('../../../../dist/package/index.js', import.meta.url).href;
const TIMEOUT_MS = 300_000;

const FILES = {
  // The mean of no values is NaN, whose sign differs between the processors.
  'stats.mjs': `import { command, defineMachine, field } from '${LIBRARY}';
    const apply = (records, { count }) => {
      const mean = count / (3 * count);
      records.put('bare', mean);
      records.put('nested', { means: [mean] });
      return { result: mean, events: [{ kind: 'set', key: 'mean', value: mean }] };
    };
    const set = command({ fields: { count: field.integer({ min: 0 }) }, apply });
    export const machines = [defineMachine({ name: 'stats', version: 1, commands: { set }, queries: {} })];`,
  'member.mjs': `import { nodeConfig, startNode } from '${LIBRARY}';
    import { machines } from './stats.mjs';
    await startNode(nodeConfig({ ...JSON.parse(process.argv[2]), machines }));
    console.log(process.arch);`,
  'gateway.yaml': 'routes:\n  - { path: /old, redirect: /new }\n',
  password: 'correct horse',
};

const COMMANDS = [
  'leader prefer n1 n2',
  'quota set clé/ --bytes 100MiB',
  'lease grant 1h',
  'queue send mails grüße --delay 1h',
  'service add api 127.0.0.1:1 --id api-1 --ttl 1h',
  'gateway apply gateway.yaml',
  'alert silence node-down n2 --for 2h',
  'user add ann --role admin --password-file password',
  'shop product add Bécher --sku mug --price 12.50 --stock 9',
  'shop user add bob bob@example.com --password-file password',
  'shop order place bob mug:2',
  'backup run --to . --once',
  'member hold 2 --for 1h',
];

const people = defineCollection('people', {
  schema: z.object({ name: z.string(), score: z.number(), born: z.date() }),
  key: 'name',
  indexes: { byScore: { on: ['score', 'born'] } },
});

async function writeData(client: Client): Promise<void> {
  await client.kv.put('clé/large', '值'.repeat(50_000), { ttlMs: 3_600_000 });
  for (let at = 0; at < 20; at++) {
    const person = { name: `İÅß${at}`, score: -at / 7, born: new Date(at * 1e10) };
    await client
      .txn()
      .do(client.collection(people).op.insert(person), op.put(`clé/${at}`, 'v'))
      .commit();
    await client.machine('stats').command({ kind: 'set', count: at === 0 ? 3 : 0 });
  }
  await client.locks.mutex('nightly').lock({ ttlMs: TIMEOUT_MS });
  await client.machine('kvorum-spare').command({ kind: 'offer', member: 4, afterMs: 60_000, dryRun: true });
}

test('a node on arm64 has the state hash of two nodes on x64, over all built-in state machines and NaN', async () => {
  const endpoints = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const project = new Project(FILES, endpoints.slice(0, 2));
  const settingsOf = (id: number): NodeSettings => ({
    id,
    clusterId: 'c',
    members: endpoints.map((address, at) => ({ id: at + 1, address })),
    directory: join(project.path, `n${id}`),
    tickMs: 100,
    limits: { auditTicks: 20 },
  });
  const arm = spawn('/opt/kvorum-emulators/node-arm64', ['member.mjs', JSON.stringify(settingsOf(3))], {
    cwd: project.path,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => void arm.kill('SIGKILL'));
  expect(String(await Promise.race([once(arm.stdout, 'data'), once(arm, 'exit')]))).toBe('arm64\n');

  // A status shows only differences, so the test observes the hashes that the nodes exchange.
  using received = vi.spyOn(StateAudit.prototype, 'addHash');
  const { machines } = await import(pathToFileURL(join(project.path, 'stats.mjs')).href);
  const nodes = await Promise.all([1, 2].map((id) => startNode(nodeConfig({ ...settingsOf(id), machines }))));
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.stop()));
  });
  await using client = connect(endpoints.slice(0, 2), { timeoutMs: TIMEOUT_MS });
  await until({ what: 'the cluster version', timeoutMs: TIMEOUT_MS }, () =>
    nodes.every((node) => node.status().clusterVersion === PROTOCOL_VERSION),
  );
  for (const line of COMMANDS) await project.run(line);
  await writeData(client);

  const written = Math.max(...nodes.map((node) => node.status().appliedIndex));
  const hashesAt = (audit: number): ReadonlyMap<number, string> =>
    new Map(
      received.mock.calls
        .filter(([, { index }]) => index === audit)
        .map(([id, { hash }]) => [id, Buffer.from(hash).toString('latin1')]),
    );
  const hashes = await until({ what: 'an audit of all nodes', timeoutMs: TIMEOUT_MS }, async () => {
    await client.kv.put('audit', 'due');
    const later = received.mock.calls.map(([, { index }]) => index).filter((index) => index > written);
    return later.map(hashesAt).find(({ size }) => size === 3);
  });
  expect([hashes.get(2), hashes.get(3)]).toEqual([hashes.get(1), hashes.get(1)]);
  // The hash names each record space that it covers. Transactions have no records of their own, and the leader
  // withdraws the spare at some time, since it is no learner.
  const transient = ['kvorum-txn', 'kvorum-spare'];
  const missing = [...BUILT_IN_REQUESTS.keys(), 'stats'].filter((name) => !hashes.get(3)!.includes(name));
  expect(missing.filter((name) => !transient.includes(name))).toEqual([]);
});
