/** `Replica` passes each input to the components that need it. Their own tests check what they do with it. */

import { expect, onTestFinished, test, vi } from 'vitest';
import { Raft } from '../../../src/core/raft/raft.ts';
import { RecordTree } from '../../../src/core/records/record-tree.ts';
import { ApplyThrottle } from '../../../src/core/replica/apply/apply-throttle.ts';
import { Audits } from '../../../src/core/replica/audits/audits.ts';
import { ClusterMaintenance } from '../../../src/core/replica/maintenance/cluster-maintenance.ts';
import { DiskReclaimer } from '../../../src/core/replica/maintenance/disk-reclaimer.ts';
import { Versions } from '../../../src/core/replica/maintenance/versions.ts';
import { LogCompactor } from '../../../src/core/replica/persistence/log-compactor.ts';
import { Purger } from '../../../src/core/replica/persistence/purger.ts';
import { Reads } from '../../../src/core/replica/reads/reads.ts';
import { WatchHub } from '../../../src/core/replica/reads/watch-hub.ts';
import { Leadership } from '../../../src/core/replica/shared/leadership.ts';
import { Snapshots } from '../../../src/core/replica/snapshots/snapshots.ts';
import { PendingChanges } from '../../../src/core/replica/writes/pending-changes.ts';
import { Proposals } from '../../../src/core/replica/writes/proposals.ts';
import type { Untyped } from '../../support/untyped.ts';
import { TestNode } from './replica-cluster.ts';

const NOW = { monotonicMs: 0, wallMs: 0 };
const TICK = { kind: 'tick' } as const;

function spyOn({ prototype }: Untyped, member: string, accessor?: 'get'): Untyped {
  const spy = vi.spyOn(prototype, member, accessor as 'get');
  onTestFinished(() => spy.mockRestore());
  return spy;
}

test.for<readonly [string, Untyped, string]>([
  ['tick', WatchHub, 'tick'],
  ['tick', ApplyThrottle, 'tick'],
  ['tick', RecordTree, 'compact'],
  ['tick', Leadership, 'tick'],
  ['tick', RecordTree, 'requireReadable'],
  ['peer-lost', Raft, 'peerLost'],
  ['peer-unreachable', Raft, 'peerUnreachable'],
  ['peer-sending', Raft, 'peerSending'],
  ['commit-notice', Raft, 'sendCommitNotice'],
  ['health', Leadership, 'healthChanged'],
  ['disk-space', LogCompactor, 'diskSpaceChanged'],
  ['disk-space', Proposals, 'diskSpaceChanged'],
  ['free-space', DiskReclaimer, 'freeSpaceChanged'],
  ['purged', Purger, 'finished'],
])('the input %s reaches its component (%#)', ([kind, component, method]) => {
  const { replica } = new TestNode(1);
  const spy = spyOn(component, method).mockReturnValue();
  replica.turn([{ kind, peer: 2 } as Untyped], NOW);
  expect(spy).toHaveBeenCalled();
});

test('a tick reports the snapshots that have failed, and the queries and changes that have waited too long', () => {
  const { replica } = new TestNode(1);
  spyOn(Snapshots, 'tick').mockReturnValue([3]);
  spyOn(Reads, 'tick').mockReturnValue(['query']);
  spyOn(PendingChanges, 'tick').mockReturnValue(['change']);
  const snapshotFailed = spyOn(Raft, 'snapshotFailed');
  expect([replica.turn([TICK], NOW).replies, snapshotFailed.mock.calls]).toEqual([
    ['change', 'query'],
    [[3]],
  ]);
});

test('a contradiction of a peer is reported once', () => {
  const { replica } = new TestNode(1);
  spyOn(Raft, 'step').mockReturnValue({ claim: 'wrong' });
  const input: Untyped = { kind: 'message', message: { kind: 'append-accepted', from: 2 } };
  const reports = [[input], []].map((inputs) => replica.turn(inputs, NOW).contradictions);
  expect(reports).toEqual([[{ from: 2, claim: 'wrong' }], []]);
});

test.for([
  [Audits, 'isDiverged'],
  [ClusterMaintenance, 'isOutdated'],
] as const)('a node that is about to stop acknowledges no synchronous write (%#)', ([component, reason]) => {
  const { replica } = new TestNode(1);
  spyOn(Raft, 'written').mockReturnValue();
  spyOn(Raft, 'takeSendable').mockReturnValue(['acknowledgement']);
  expect(replica.written(1)).toEqual(['acknowledgement']);
  spyOn(component, reason, 'get').mockReturnValue(true);
  expect(replica.written(1)).toEqual([]);
});

test('watches get no event from a snapshot that is not stored yet', () => {
  const { replica } = new TestNode(1);
  const deliver = spyOn(WatchHub, 'deliver');
  replica.turn([], NOW);
  spyOn(Raft, 'isSnapshotUnstored', 'get').mockReturnValue(true);
  replica.turn([], NOW);
  expect(deliver.mock.calls).toEqual([[expect.anything()], [undefined]]);
});

test("a leader does not serve while the cluster's version is below its minimum", () => {
  const { replica } = new TestNode(1);
  spyOn(Leadership, 'isServing', 'get').mockReturnValue(true);
  const isBelowMinimum = spyOn(Versions, 'isBelowMinimum', 'get').mockReturnValue(false);
  expect(replica.status().serving).toBe(true);
  isBelowMinimum.mockReturnValue(true);
  expect(replica.status().serving).toBe(false);
});
