import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ALERT_LIMITS } from '../../../src/apps/alerts/alert-limits.ts';
import { watchLeader } from '../../../src/apps/alerts/leader-watch.ts';
import type { Message } from '../../../src/apps/alerts/message.ts';
import { OutageIds } from '../../../src/apps/alerts/outage-ids.ts';
import { Reminder } from '../../../src/apps/alerts/reminder.ts';
import type { Client } from '../../../src/client/client.ts';
import type { ClusterState } from '../../../src/client/cluster/cluster-state.ts';
import { evaluateCluster } from '../../../src/client/cluster/evaluate-cluster.ts';
import type { NodeStatus } from '../../../src/wire/client-frames.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

const NODE = { nodeId: 1, clusterId: 'site', alarms: [], counts: { clusterNumber: 1 } };

/** Monitors one node that reports this status, until the returned function is called. */
function watch(
  status: Partial<NodeStatus>,
  sent: Message[],
  keep?: string,
  pollIntervalMs = 5,
): () => Promise<void> {
  const stopping = new AbortController();
  const statusAll = async (): Promise<unknown> => [{ endpoint: 'a:1', status: { ...NODE, ...status } }];
  const limits = { ...ALERT_LIMITS, pollIntervalMs, patience: 0 };
  const running = watchLeader(
    {
      client: { statusAll } as unknown as Client,
      channels: [{ name: 'list', send: async (message) => void sent.push(message) }],
      limits,
      watching: { isHeld: false },
      telling: { isHeld: true },
      onEvent: () => undefined,
      reminder: new Reminder(limits),
      keep,
    },
    stopping.signal,
  );
  return async () => {
    stopping.abort();
    await running;
  };
}

test('operators are notified that an outage is resolved, even if the process restarts in between', async () => {
  const directory = temporaryDirectory();
  const keep = join(directory, 'alerts', 'outage.json');
  const sent: Message[] = [];
  const first = watch({ term: 5 }, sent, keep);
  await until('the file', () => existsSync(keep));
  await first();
  const next = watch({ term: 6, leader: 1 }, sent, keep);
  await until('the end of the outage', () => sent.length === 2 && !existsSync(keep));
  await next();
  expect(sent.map(({ id }) => id)).toEqual(['site~00000001--5-begin', 'site~00000001--5-end']);
});

test('an outage is persisted even if the process stops right after notifying operators', async () => {
  const directory = temporaryDirectory();
  const keep = join(directory, 'outage.json');
  const sent: Message[] = [];
  const stop = watch({ term: 5 }, sent, keep, 60_000);
  await until('the message', () => sent.length === 1);
  await stop();
  expect(existsSync(keep)).toBe(true);
});

test('all hosts report an outage with the same id, even before the first leader was elected', async () => {
  const sent: Message[] = [];
  const hosts = [0, 1, 2].map(() => watch({ term: 0 }, sent));
  await until('all messages', () => sent.length === 3);
  await Promise.all(hosts.map((stop) => stop()));
  expect(new Set(sent.map(({ id }) => id)).size).toBe(1);
});

function responding(status: Partial<NodeStatus>): ClusterState {
  return evaluateCluster({ reports: [{ endpoint: 'a:1', status: { ...NODE, ...status } as NodeStatus }] });
}

function unreachable(...endpoints: readonly string[]): ClusterState {
  return evaluateCluster({
    reports: endpoints.map((endpoint) => ({ endpoint, error: new Error('refused') })),
  });
}

/** Returns the id that a newly started process gives to an outage. */
function idAfterStart(path: string | undefined, state: ClusterState, sinceWallMs = 3_600_007): string {
  const ids = new OutageIds(path);
  ids.observe(state);
  return `${ids.uniqueId} ${ids.next(sinceWallMs)}`;
}

test('a host that restarts while all nodes are down derives the id from the term that it last saw', () => {
  const path = join(temporaryDirectory(), 'cluster');
  new OutageIds(path).observe(responding({ term: 5, leader: 1 }));
  expect(idAfterStart(path, unreachable('other:1'))).toMatch(/^unknown~/);
  expect(idAfterStart(path, unreachable('a:1'))).toBe('site~00000001 -5');
  // A receiver would drop a second outage with the same id.
  expect(idAfterStart(path, unreachable('a:1'))).toBe('site~00000001 -3600007');
  expect(idAfterStart(path, responding({ term: 9 }))).toBe('site~00000001 -9');
});

test('hosts that never reached a node agree on an id, which differs between sites', () => {
  const id = idAfterStart(undefined, unreachable('a:1', 'b:1'));
  expect(idAfterStart(undefined, unreachable('b:1', 'a:1'), 3_690_000)).toBe(id);
  expect(idAfterStart(undefined, unreachable('c:1', 'd:1'))).not.toBe(id);
});
