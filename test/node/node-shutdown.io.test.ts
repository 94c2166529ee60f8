/** A shutdown finishes in time, whatever the disk does. */

import { expect, test, vi } from 'vitest';
import { StoreError } from '../../src/lib/base/errors.ts';
import { PeerGroup } from '../../src/node/peers/peer-group.ts';
import { InProcessCluster, TestSession } from './in-process-cluster.ts';
import { MemoryDirectory } from './memory-storages.ts';
import { RawClient } from './raw-client.ts';

/** Starts a node, and a put whose log write never completes. Returns the cluster. */
async function withStuckWrite(limits = {}): Promise<InProcessCluster> {
  const cluster = await InProcessCluster.start(1, { drainMs: 1, ...limits });
  await cluster.leader();
  const client = await cluster.client(1);
  const session = await TestSession.open(client);
  cluster.directories.get(1)!.log.block();
  // The node closes the connection without a response.
  session.put('k', 'v').catch(() => undefined);
  await RawClient.open(cluster.address(1)).then((later) => later.close());
  return cluster;
}

test('a node stops on request even while its disk is full', async () => {
  await using cluster = await withStuckWrite();
  const node = cluster.nodes.get(1)!;
  cluster.directories.get(1)!.log.diskLevel = 'full';
  await node.stop();
  expect(await node.stopped).toEqual({ kind: 'asked' });
  expect(cluster.logged('not all stored')).toEqual([{ reason: 'the disk is full' }]);
});

test('a node stops without its final writes if the disk takes too long', async () => {
  await using cluster = await withStuckWrite({ stopStoreMs: 20 });
  const node = cluster.nodes.get(1)!;
  await node.stop();
  expect(await node.stopped).toEqual({ kind: 'asked' });
  expect(cluster.logged('not all stored')).toEqual([{ reason: 'the disk is slow' }]);
});

test('a node whose files cannot be closed reports that its disk hangs', async () => {
  await using cluster = await InProcessCluster.start(1, { stopCloseMs: 20 });
  const node = cluster.nodes.get(1)!;
  cluster.directories.get(1)!.log.close = () => new Promise(() => undefined);
  await node.stop();
  expect(await node.stopped).toMatchObject({ kind: 'failed', code: 'DISK_FAILED', isStuck: true });
});

test('a node that cannot store its founding members does not start to dial and poll its peers', async () => {
  await using cluster = await InProcessCluster.create(1);
  const directory = new MemoryDirectory();
  const failure = new StoreError('DISK_FAILED', 'the disk has failed');
  const { open } = directory;
  vi.spyOn(directory, 'open').mockImplementation(async (config) => ({
    ...(await open(config)),
    saveIdentity: () => Promise.reject(failure),
  }));
  cluster.directories.set(1, directory);
  using start = vi.spyOn(PeerGroup.prototype, 'start');
  const node = await cluster.startNode(1);
  expect(await node.stopped).toMatchObject({ kind: 'failed', code: 'DISK_FAILED' });
  expect(start).not.toHaveBeenCalled();
});
