import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { SocketChannel } from '../../../src/client/calls/socket-channel.ts';
import { Client, connect } from '../../../src/client/client.ts';
import { EndpointTable } from '../../../src/client/connections/endpoint-table.ts';
import { DEFAULT_ENDPOINTS } from '../../../src/client/default-endpoints.ts';
import { socketSettings } from '../../../src/client/options.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

interface LocalFiles {
  readonly clusterId: string;
  readonly endpoints: string | undefined;
}

/** Creates a project with these local clusters, and calls `action` in its subdirectory. */
function inProject<Result>(
  root: LocalFiles | undefined,
  inner: LocalFiles | undefined,
  action: () => Result,
): Result {
  const [before, project] = [process.cwd(), temporaryDirectory()];
  writeFileSync(join(project, 'package.json'), '{}');
  for (const [subdirectory, files] of [['.', root] as const, ['src', inner] as const]) {
    const directory = join(project, subdirectory, '.kvorum');
    mkdirSync(directory, { recursive: true });
    if (files !== undefined) writeFileSync(join(directory, 'cluster.json'), JSON.stringify(files));
    if (files?.endpoints !== undefined) writeFileSync(join(directory, 'endpoints'), `${files.endpoints}\n`);
  }
  process.chdir(join(project, 'src'));
  try {
    return action();
  } finally {
    process.chdir(before);
  }
}

const onConnection = (): void => undefined;
const optional = <Value>(value: fc.Arbitrary<Value>) => fc.option(value, { nil: undefined, freq: 2 });
const localFiles = (clusterId: string, endpoints: string) =>
  optional(optional(fc.constant(endpoints)).map((published) => ({ clusterId, endpoints: published })));

test('a client expects the cluster of the nearest `dev`, or else the nearest cluster, unless its caller names one', async () => {
  const options = fc.record(
    { endpoints: fc.constant('c:3'), clusterId: fc.constant('named') },
    { requiredKeys: [] },
  );
  await fc.assert(
    fc.property(localFiles('root', 'a:1'), localFiles('inner', 'b:2'), options, (root, inner, named) => {
      const dev = named.endpoints === undefined ? [inner, root].find((each) => each?.endpoints) : undefined;
      const { table, project } = inProject(root, inner, () => socketSettings({ ...named }));
      expect(table.initial.join()).toBe(named.endpoints ?? dev?.endpoints ?? DEFAULT_ENDPOINTS);
      const isNamed = (named.endpoints ?? named.clusterId) !== undefined;
      expect(project?.clusterId).toBe(isNamed ? undefined : (dev ?? inner ?? root)?.clusterId);
    }),
  );
});

test('a client refuses another cluster at the endpoints of `dev`, and at the default endpoints', async () => {
  const cluster = await InProcessCluster.start(1);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const address = cluster.address(1);
  const connectIn = (files: LocalFiles): Client => {
    const settings = inProject(files, undefined, () => socketSettings({ onConnection }));
    // The test's node stands in for one at a default port.
    return new Client({}, new SocketChannel({ ...settings, table: new EndpointTable([address], new Map()) }));
  };

  await using refusing = inProject({ clusterId: 'own', endpoints: address }, undefined, () =>
    connect(undefined, { onConnection }),
  );
  await expect(refusing.kv.put('a', '1')).rejects.toMatchObject({
    code: 'CLUSTER_MISMATCH',
    outcome: 'not-applied',
    advice: expect.stringContaining('npx kvorum dev'),
  });
  await using named = inProject({ clusterId: 'own', endpoints: address }, undefined, () => connect(address));
  const { clusterId } = await named.status(address);
  await using own = connectIn({ clusterId, endpoints: undefined });
  expect(await own.kv.get('a')).toBeUndefined();

  await using other = connectIn({ clusterId: 'own', endpoints: undefined });
  await expect(other.kv.put('a', '1')).rejects.toMatchObject({ code: 'CLUSTER_MISMATCH' });
  expect(await own.kv.get('a')).toBeUndefined();
});

test("a client accepts the project's cluster after a recovery, and one that has replaced it before the first call", async () => {
  const cluster = await InProcessCluster.start(1);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const endpoints = cluster.address(1);
  await using named = connect(endpoints);
  const { clusterId } = await named.status(endpoints);
  await using recovered = inProject({ clusterId: `${clusterId}~0123abcd`, endpoints }, undefined, () =>
    connect(),
  );
  await recovered.kv.put('a', '1');
  await using waiting = inProject({ clusterId: 'deleted', endpoints }, undefined, () => {
    const client = connect();
    writeFileSync('../.kvorum/cluster.json', JSON.stringify({ clusterId }));
    return client;
  });
  expect((await waiting.kv.get('a'))?.text()).toBe('1');
});
