import { afterAll } from 'vitest';
import { connect } from '../../src/client/client.ts';
import { InProcessCluster } from '../node/in-process-cluster.ts';
import { runAdapterKit } from './adapter-kit.ts';

const cluster = await InProcessCluster.start(1);
const client = connect(cluster.address(1));
afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

await runAdapterKit(client);
