import { afterAll, beforeAll } from 'vitest';
import { SocketChannel } from '../../../src/client/calls/socket-channel.ts';
import { socketSettings } from '../../../src/client/options.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import type { Site } from './fixture.ts';

/** Starts one node for all tests of a file. */
export function onNode(): Site {
  let cluster: InProcessCluster;
  let channel: SocketChannel;
  beforeAll(async () => {
    cluster = await InProcessCluster.start(1);
    channel = new SocketChannel(socketSettings({ endpoints: cluster.address(1) }));
  });
  afterAll(async () => {
    await channel.close();
    await cluster[Symbol.asyncDispose]();
  });
  return () => channel;
}
