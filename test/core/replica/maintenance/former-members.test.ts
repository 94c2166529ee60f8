import { expect, test } from 'vitest';
import { maintenanceMode } from '../../../../src/core/machine/features/maintenance/maintenance-mode.ts';
import { maintenanceModesIn } from '../../../../src/core/machine/features/maintenance/maintenance-records.ts';
import { MAINTENANCE_MODE } from '../../../../src/core/machine/features/maintenance/maintenance-requests.ts';
import { forgetFormerMembers } from '../../../../src/core/machine/root/forget-former-members.ts';
import { PROTOCOL_VERSION } from '../../../../src/lib/base/version.ts';
import { PROTOCOL_20 } from '../../../support/protocols.ts';
import { Store } from '../../machine/store.ts';
import { type ReplicaCluster, started } from '../replica-cluster.ts';

function held(cluster: ReplicaCluster): readonly number[] {
  return maintenanceModesIn(cluster.leader.replica.records.space(MAINTENANCE_MODE)).map(
    ({ member }) => member,
  );
}

/** Puts all members into maintenance mode, and removes a follower. Returns the remaining members. */
function holdAllAndRemoveOne(cluster: ReplicaCluster): readonly number[] {
  const id = cluster.open();
  for (const member of [1, 2, 3]) {
    const hold = { kind: 'hold', member, forMs: 60_000, reason: '' };
    cluster.command(MAINTENANCE_MODE, hold, { id, sequence: member, ackedBelow: member });
  }
  const removed = cluster.leader.replica.leader === 3 ? 2 : 3;
  const change = { changes: [{ kind: 'remove', id: removed }], transition: 'auto' } as const;
  cluster.ask(cluster.leader, (caller) => ({ kind: 'change-members', caller, change }));
  cluster.cut.add(removed);
  return [1, 2, 3].filter((member) => member !== removed);
}

test("a member's hold ends in the log entry that removes it", () => {
  const cluster = started();
  const rest = holdAllAndRemoveOne(cluster);
  expect(held(cluster)).toEqual(rest);
});

test('the holds of former members stay before cluster version 21, until the upgrade deletes them', () => {
  const store = new Store([maintenanceMode]);
  store.tick({ raiseTo: PROTOCOL_20 });
  for (const member of [1, 2, 3])
    store.run(MAINTENANCE_MODE, { kind: 'hold', member, forMs: 60_000, reason: '' });
  const members = (): readonly number[] =>
    maintenanceModesIn(store.tree.space(MAINTENANCE_MODE)).map(({ member }) => member);
  forgetFormerMembers(store.root.builtIn, store.tree, [1, 2]);
  expect(members()).toEqual([1, 2, 3]);
  store.tick({ raiseTo: PROTOCOL_VERSION, members: [1, 2] });
  expect(members()).toEqual([1, 2]);
});

test('a hold on an unknown ID is refused', () => {
  const cluster = started();
  const hold = { kind: 'hold', member: 22, forMs: 60_000, reason: '' };
  const session = { id: cluster.open(), sequence: 1, ackedBelow: 1 };
  expect(cluster.command(MAINTENANCE_MODE, hold, session)).toMatchObject({ code: 'MEMBER_UNKNOWN' });
});
