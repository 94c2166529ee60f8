import { expect, test } from 'vitest';
import type { ReplicaStatus } from '../../../src/core/replica/shared/status.ts';
import type { NodeConfig } from '../../../src/node/config.ts';
import type { EventLog } from '../../../src/node/event-log.ts';
import { nodeStatus, StatusMonitor } from '../../../src/node/node-status.ts';

const NONE = { encrypted: 0, plain: 0 };

const QUIET = {
  stateShare: 0,
  missingMemoryBytes: 0,
  budgetShares: new Map(),
  queuesOverBudget: [],
  stateLimit: { bytes: 1 },
  divergences: [],
  timerFailures: [],
  machines: [],
} as unknown as ReplicaStatus;

test('the leader raises an alarm for a follower that cannot catch up', () => {
  const replica = { ...QUIET, stragglers: [{ node: 3, behind: 'lacks 89500 entries' }] };
  const config = { id: 1, listen: { host: '127.0.0.1', port: 1 } } as NodeConfig;
  expect(nodeStatus(config, replica, { clients: NONE, peers: NONE }, 0, [], {}).alarms).toEqual([
    {
      code: 'LEARNER_BEHIND',
      kind: 'node-behind',
      subject: 3,
      message: 'node 3 is not catching up: it lacks 89500 entries',
    },
  ]);
});

test('a refused snapshot is logged with its reason, and raises an alarm if it repeats', () => {
  const lines: unknown[] = [];
  const log = {
    info: () => undefined,
    warn: (...line: unknown[]) => lines.push(line),
  } as unknown as EventLog;
  const monitor = new StatusMonitor(log, 10);
  const config = { id: 3, listen: { host: '127.0.0.1', port: 1 } } as NodeConfig;
  const alarms = [1, 1, 2, 3, 4].map((count) => {
    const replica = { ...QUIET, id: 3, snapshotRefusal: { index: 9, reason: 'it is too large', count } };
    monitor.tick(replica, 0, replica.snapshotRefusal);
    return nodeStatus(config, replica, { clients: NONE, peers: NONE }, 0, [], {}).alarms;
  });
  expect(lines).toEqual(
    [1, 2, 4].map((count) => ['snapshot refused', { index: 9, reason: 'it is too large', count }]),
  );
  expect(alarms.map(({ length }) => length)).toEqual([0, 0, 0, 1, 1]);
  expect(alarms[3]).toEqual([
    {
      code: 'LEARNER_BEHIND',
      kind: 'node-behind',
      message: "node 3 has refused the leader's snapshot 3 times: it is too large",
    },
  ]);
});
