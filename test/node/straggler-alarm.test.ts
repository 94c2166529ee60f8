import { expect, test } from 'vitest';
import type { ReplicaStatus } from '../../src/core/replica/shared/status.ts';
import type { NodeConfig } from '../../src/node/config.ts';
import { nodeStatus } from '../../src/node/node-status.ts';

const NONE = { encrypted: 0, plain: 0 };

test('the leader raises an alarm for a follower that cannot catch up', () => {
  const replica = {
    lastIndex: 90_000,
    stateShare: 0,
    budgetShares: new Map(),
    stateLimit: { bytes: 1 },
    divergences: [],
    timerFailures: [],
    machines: [],
    stragglers: [{ node: 3, matchIndex: 500 }],
  } as unknown as ReplicaStatus;
  const config = { id: 1, listen: { host: '127.0.0.1', port: 1 } } as NodeConfig;
  expect(nodeStatus(config, replica, { clients: NONE, peers: NONE }, 0, [], {}).alarms).toEqual([
    {
      code: 'LEARNER_BEHIND',
      message: "node 3 is not catching up: its log ends at entry 500, the leader's at entry 90000",
    },
  ]);
});
