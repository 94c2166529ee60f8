import { expect, test } from 'vitest';
import { DELETED_RECORDS } from '../../../../src/core/machine/store/history/mvcc-requests.ts';
import { tombstoneBytes } from '../../../../src/core/machine/store/history/tombstones.ts';
import { orderedKey } from '../../../../src/lib/base/binary-string.ts';
import { members, started } from '../replica-cluster.ts';

test('a leader proposes no step of a compaction while its state writes are queued', () => {
  const cluster = started();
  for (const id of members) cluster.introduce(id);
  cluster.tick(20);
  const { leader } = cluster;
  for (const id of members)
    cluster
      .node(id)
      .replica.records.space(DELETED_RECORDS)
      .put(`${orderedKey(0)}key`, 1);
  const bytes = tombstoneBytes(leader.replica.records);
  cluster.give(leader, { kind: 'tick', hasStateBacklog: true });
  expect(tombstoneBytes(leader.replica.records)).toBe(bytes);
  cluster.give(leader, { kind: 'tick' });
  expect(tombstoneBytes(leader.replica.records)).toBeLessThan(bytes);
});
