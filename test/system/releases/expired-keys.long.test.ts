/** The kept history of a key that expired under 0.23, whose tombstones omit the lease. */

import { expect, test } from 'vitest';
import { connect } from '../../../src/index.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { startRelease, upgradeAllAtOnce } from './upgrade-steps.ts';

test('a rollback does not make a key permanent whose lease ended under 0.23', async () => {
  await using cluster = await ProcessCluster.create(3);
  const released = await startRelease(cluster, '5b8bd1399');
  await using old = released.connect(cluster.endpoints, { timeoutMs: 60_000 });
  await old.past.keepPrefix('config/', { revisionsMax: 100 });
  const lease = await old.leases.grant({ ttlMs: 600_000 });
  const { revision } = await old.kv.put('config/leased', '', { lease });
  await lease.revoke();
  await old.close();

  await upgradeAllAtOnce(cluster);
  await using client = connect(cluster.endpoints, { timeoutMs: 60_000 });
  await expect(client.past.rollback('config/leased', revision)).rejects.toThrow('has or had a TTL');
});
