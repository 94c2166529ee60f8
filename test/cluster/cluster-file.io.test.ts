import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { ClusterError } from '../../cluster/cluster-error.ts';
import { ClusterDirectory } from '../../cluster/cluster-file.ts';
import { ClusterRun } from '../../cluster/cluster-run.ts';
import { LocalCluster } from '../../cluster/local-cluster.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { addNodeFlag, relocateNode } from './edit-cluster.ts';

let path = '';

beforeEach(() => {
  path = temporaryDirectory();
});

test('a directory without a cluster is reported', () => {
  expect(new ClusterDirectory(path).read()).toBeUndefined();
  expect(() => LocalCluster.open({ path })).toThrow(ClusterError);
  expect(() => LocalCluster.open({ path })).toThrow(/kvorum cluster start/);
});

test('a cluster can be reopened from its directory', async () => {
  const made = await LocalCluster.create({ path, size: 5, firstPort: 21_000 });
  const found = LocalCluster.open({ path });
  expect(found.clusterId).toBe(made.clusterId);
  expect(found.endpoints).toEqual(made.endpoints);
  expect(found.ids).toEqual([1, 2, 3, 4, 5]);
  expect(found.firstPort).toBeGreaterThanOrEqual(21_000);
  expect(found.living).toEqual([]);
});

test("a node's changed address and an added flag are persisted", async () => {
  const cluster = await LocalCluster.create({ path, size: 3, firstPort: 21_000, nodeFlags: ['--log=text'] });
  const [first, second, third] = cluster.nodes;
  const address = { id: 2, address: '127.0.0.1:20998', listen: '127.0.0.1:20999' };
  relocateNode(cluster, address);
  addNodeFlag(cluster, '--machine=/counter.js');
  const found = LocalCluster.open({ path });
  expect(found.nodes).toEqual([first, { ...address, former: second?.address }, third]);
  expect(found.nodeFlags).toEqual(['--log=text', '--machine=/counter.js']);
});

test.each([
  ['--log=text --limit=stateChangesMax=9', '--log=text'],
  ['--limit stateChangesMax=9 --log text', '--log text'],
  ['--limit=newsDelayMs=20,stateChangesMax=9,watchesMax=5', '--limit=commitNoticeDelayMs=20,watchesMax=5'],
  ['--limit commitNoticeDelayMs=7 --limit newsDelayMs=20', '--limit=commitNoticeDelayMs=7'],
  ['--limit watchesMax=5', '--limit watchesMax=5'],
])('the saved flags %s are read as %s', async (saved, read) => {
  await LocalCluster.create({ path, size: 1, firstPort: 21_000, nodeFlags: saved.split(' ') });
  expect(LocalCluster.open({ path }).nodeFlags).toEqual(read.split(' '));
  expect(ClusterRun.begin(path, saved.split(' ')).startingFlags).toEqual(read.split(' '));
});

test('a directory holds only one cluster', async () => {
  await LocalCluster.create({ path, size: 3, firstPort: 21_000 });
  await expect(LocalCluster.create({ path, size: 3, firstPort: 21_000 })).rejects.toThrow(/already/);
});

test.each(['', '{', '[]', '{"version":2}', '{"version":1,"clusterId":"a","nodes":[],"nodeFlags":[]}'])(
  'a cluster file that contains %j is rejected, and the error names the file',
  (text) => {
    writeFileSync(join(path, 'cluster.json'), text);
    expect(() => LocalCluster.open({ path })).toThrow(join(path, 'cluster.json'));
  },
);

test('a partition is persisted until it is healed', async () => {
  const cluster = await LocalCluster.create({ path, size: 3, firstPort: 21_000 });
  await cluster.network.partition([[1], [2, 3]]);
  expect(LocalCluster.open({ path }).network.partitioned).toEqual([[1], [2, 3]]);
  await cluster.network.heal();
  expect(cluster.network.partitioned).toBeUndefined();
});

test('an unknown node is reported with the list of existing nodes', async () => {
  const cluster = await LocalCluster.create({ path, size: 3, firstPort: 21_000 });
  await expect(cluster.kill(4)).rejects.toThrow('no node 4 in this cluster; it has 1, 2, 3');
});
