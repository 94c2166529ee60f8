import { onTestFinished } from 'vitest';
import type { Client } from '../../src/client/client.ts';
import { PROTOCOL_VERSION } from '../../src/lib/base/version.ts';
import { clientOf } from '../client/fixture.ts';
import { until } from '../support/until.ts';
import { InProcessCluster } from './in-process-cluster.ts';

/** Like `setUp`, but with complete nodes, which also serve HTTP. They stop at the end of the test. */
export async function setUpNodes(
  count: number,
): Promise<{ readonly cluster: InProcessCluster; readonly client: Client }> {
  const cluster = await InProcessCluster.start(count);
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  await until('the latest cluster version', () =>
    cluster.nodes.values().every((node) => node.status().clusterVersion === PROTOCOL_VERSION),
  );
  return { cluster, client: clientOf(cluster.members.map(({ address }) => address)) };
}
