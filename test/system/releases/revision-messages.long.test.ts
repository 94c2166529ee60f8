/** Imports and rollbacks across the upgrade from 0.23, with that release's real nodes. */

import { expect, test } from 'vitest';
import { connect } from '../../../src/index.ts';
import { PROTOCOL_VERSION } from '../../../src/lib/base/version.ts';
import { checkoutOf } from '../../cli/commands/keys/directory-fixture.ts';
import { run } from '../../cli/run-cli.ts';
import { ProcessCluster } from '../processes/process-cluster.ts';
import { change, reach, startRelease } from './upgrade-steps.ts';

test('until all nodes are upgraded, the default message is omitted, and another is refused', async () => {
  await using cluster = await ProcessCluster.create(3);
  const { endpoints, local } = cluster;
  await startRelease(cluster, '5b8bd1399');
  await using client = connect(endpoints, { timeoutMs: 60_000, onConnection: () => undefined });
  await client.past.keepPrefix('config/', { revisionsMax: 100 });
  const { revision } = await client.kv.put('config/a', 'good');
  const lease = await client.leases.grant({ ttlMs: 600_000 });
  const leased = await client.kv.put('config/leased', '', { lease });
  await lease.revoke();
  const publish = ['import', checkoutOf({ a: 'bad' }), '--prefix', 'config/'];
  const messages = async () =>
    (await Array.fromAsync(client.past.revisions('config/'))).flatMap(({ message }) => message ?? []);
  for (const node of local.ids) {
    for (const more of [['--dry-run'], []])
      expect(await run([...publish, ...more], { endpoints })).toMatchObject({ status: 0 });
    await expect(client.past.rollback('config/a', revision, { message: 'why' })).rejects.toMatchObject({
      code: 'VERSION_UNSUPPORTED',
    });
    expect(await client.past.rollback('config/a', revision)).toMatchObject({
      differences: [{ kind: 'change' }],
    });
    expect(await messages()).toEqual([]);
    await change(cluster, node, undefined);
  }
  await reach(cluster, PROTOCOL_VERSION);
  await run(publish, { endpoints });
  await client.past.rollback('config/a', revision);
  expect(await messages()).toEqual([
    `Roll back to revision ${revision}`,
    expect.stringContaining('(Ann Li)'),
  ]);
  await expect(client.past.rollback('config/leased', leased.revision)).rejects.toThrow('has or had a TTL');
});
