/** A monitoring process polls the cluster's status repeatedly. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import { freePorts } from '../../support/free-ports.ts';
import { setUp } from '../fixture.ts';
import type { ScriptedCluster } from '../scripted-cluster.ts';

/** The built package, as applications import it. */
const PACKAGE = new URL('../../../dist/package/index.js', import.meta.url).href;

async function nodesOf(client: Client): Promise<readonly (number | string)[]> {
  const reports = await client.statusAll({ timeoutMs: 5_000 });
  return reports.map((report) => ('status' in report ? report.status.nodeId : 'away'));
}

function connections({ seen }: ScriptedCluster): number {
  return seen.filter(({ frame }) => frame.kind === 'hello').length;
}

test('repeated status requests use one connection to each node', async () => {
  const { cluster, client } = await setUp();
  await nodesOf(client);
  await nodesOf(client);
  const before = connections(cluster);
  for (let count = 0; count < 5; count++) expect(await nodesOf(client)).toEqual([1, 2, 3]);
  expect(connections(cluster)).toBe(before);
});

test('the status includes a node again after it restarts', async () => {
  const { cluster, client } = await setUp();
  for (let count = 0; count < 3; count++) await nodesOf(client);
  const node = cluster.node(2);
  await node.stop();
  expect(await nodesOf(client)).toEqual([1, 'away', 3]);
  await node.restart();
  expect(await nodesOf(client)).toEqual([1, 2, 3]);
});

test('a status request that is aborted and closed at once fails only once', async () => {
  const { client } = await setUp();
  for (let count = 0; count < 2; count++) await nodesOf(client);
  const stop = new AbortController();
  const reports = client.statusAll({ signal: stop.signal });
  stop.abort();
  // A second failure would be an unhandled rejection, which fails the run.
  await client.close();
  expect(await reports).toMatchObject([1, 2, 3].map(() => ({ error: { code: 'ABORTED' } })));
});

test('a pooled connection reports new members', async () => {
  const { cluster, client } = await setUp();
  for (let count = 0; count < 3; count++) await nodesOf(client);
  const [port = 0] = await freePorts(1);
  cluster.node(1).announce([...cluster.nodes, { id: 4, address: `127.0.0.1:${port}` }]);
  expect(await nodesOf(client)).toEqual([1, 2, 3, 'away']);
});

test('a pooled connection does not keep the process alive', async () => {
  const { cluster } = await setUp();
  const program = `
    import { connect } from ${JSON.stringify(PACKAGE)};
    const client = connect(${JSON.stringify(cluster.endpoints)});
    for (let count = 0; count < 3; count++) console.log((await client.statusAll()).length);`;
  const child = spawn(process.execPath, ['--input-type=module', '--eval', program]);
  onTestFinished(() => void child.kill('SIGKILL'));
  const [output, [status]] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  expect([output, status]).toEqual(['3\n3\n3\n', 0]);
});
