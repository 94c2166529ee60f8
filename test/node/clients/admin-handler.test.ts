import { expect, test } from 'vitest';
import {
  applyChange,
  bootstrapConfiguration,
  type Configuration,
} from '../../../src/core/raft/configuration.ts';
import type { ReplicaStatus } from '../../../src/core/replica/shared/status.ts';
import { AdminHandler, type MembershipView } from '../../../src/node/clients/admin-handler.ts';
import { joinChanges } from '../../../src/node/clients/join-change.ts';
import type { ServerFrame } from '../../../src/wire/frames.ts';

const FOUNDERS: Configuration = bootstrapConfiguration(
  [1, 2, 3].map((id) => ({ id, address: `h:${id}`, incarnation: `i${id}` })),
);
const JOIN = { kind: 'join', request: 7, address: 'h:4', incarnation: 'i4', replaces: undefined } as const;

function joined(configuration: Configuration): Configuration {
  const next = applyChange(configuration, { changes: joinChanges(configuration, JOIN), transition: 'auto' });
  if ('refused' in next) throw new Error(next.message);
  return next;
}

/** Returns a leader's response to a join request. Rejects if the leader makes a proposal to the replica. */
function respond(view: Pick<MembershipView, 'active' | 'committed'>, protocol = 7): Promise<ServerFrame> {
  const known = { id: 1, role: 'leader', leader: 1, members: [], clusterVersion: 7 };
  const status = known as unknown as ReplicaStatus;
  const handler = new AdminHandler({
    clusterId: 'c',
    self: 1,
    cluster: () => ({ status, members: [], ...view }),
    ask: () => Promise.reject(new Error('proposed')),
  });
  return handler.serve(JOIN, { protocol, principal: {} });
}

test('a joining node that repeats its request too early is asked to wait', async () => {
  const next = joined(FOUNDERS);
  const early = await respond({ active: next, committed: FOUNDERS });
  expect(early).toMatchObject({ kind: 'error', request: 7, code: 'TOO_BUSY', outcome: 'not-applied' });
  expect(await respond({ active: next, committed: next })).toMatchObject({ kind: 'placed', nodeId: 4 });
  await expect(respond({ active: FOUNDERS, committed: FOUNDERS })).rejects.toThrow('proposed');
});

test('a node of an earlier release cannot join a cluster whose log it does not understand', async () => {
  const refused = await respond({ active: FOUNDERS, committed: FOUNDERS }, 6);
  expect(refused).toMatchObject({ kind: 'error', request: 7, code: 'VERSION_UNSUPPORTED' });
});
