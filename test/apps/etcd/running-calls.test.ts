import { Socket } from 'node:net';
import { expect, test } from 'vitest';
import { etcdErrorOf } from '../../../src/apps/etcd/calls/store-errors.ts';
import { Callers } from '../../../src/apps/etcd/server/callers.ts';
import { ETCD_LIMITS } from '../../../src/apps/etcd/server/etcd-limits.ts';
import { NodeView } from '../../../src/apps/etcd/server/node-view.ts';
import type { CallMetadata } from '../../../src/apps/etcd/server/running-call.ts';
import { NO_TIMEOUT, RunningCalls } from '../../../src/apps/etcd/server/running-calls.ts';
import { CallerGuard } from '../../../src/apps/shared/caller-guard.ts';
import type { Client } from '../../../src/client/client.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';

const METADATA: CallMetadata = {
  token: '',
  timeoutMs: undefined,
  wantsLeader: false,
  socket: new Socket(),
  headers: {},
};

test("a server that starts before its node finds the node's id in the member list", async () => {
  const client = {
    status: () => Promise.reject(new Error('the node is down')),
    statusAll: async () => [
      { endpoint: 'kv1:7401', status: { nodeId: 1, clusterId: 'one', leader: 1, term: 5, revision: 9 } },
    ],
    members: { list: async () => ({ members: [{ id: 2, address: 'kv2:7401' }] }) },
  } as unknown as Client;
  const node = new NodeView(client, 'kv2:7401', () => Promise.reject(new Error('no one logs in')));
  await node.refresh();
  expect(node.id).toBe(2);
  expect(node.leader).toBe(1);
  expect(node.header()).toMatchObject({ member_id: 2n, raft_term: 5 });
  node.close();
});

test('a rejection does not hide an earlier attempt that may have taken effect', () => {
  const refusal = new StoreError('DISK_FULL', 'no space');
  const { code, message, outcome } = refusal;
  expect(outcome).toBe('not-applied');
  expect(etcdErrorOf(refusal, false)?.code).toBe('resource-exhausted');
  const unsure = new StoreError(code, message, { outcome: 'unknown', cause: refusal });
  expect(etcdErrorOf(unsure, false)).toMatchObject({
    code: 'unavailable',
    message: 'etcdserver: request timed out',
  });
});

test('calls that require a leader are rejected without one, and their streams are closed', async () => {
  let leader: number | undefined = 1;
  let term = 5;
  const client = {
    status: async () => ({ nodeId: 2, clusterId: 'one', leader, term, revision: 9 }),
    statusAll: async () => [],
    close: async () => undefined,
  } as unknown as Client;
  const node = new NodeView(client, 'kv2:7401', () => Promise.reject(new Error('no one logs in')));
  const calls = new RunningCalls(
    new Callers(() => client, new CallerGuard({ trustedNetwork: true }), ETCD_LIMITS),
    node,
    { ...ETCD_LIMITS, leaderlessMs: 0 },
    () => undefined,
  );
  expect(() => calls.begin(METADATA, { refuse: () => undefined }, {})).toThrow('etcdserver: no leader');
  await node.refresh();
  const ended: string[] = [];
  const begin = (name: string, wantsLeader: boolean): unknown =>
    calls.begin(
      { ...METADATA, wantsLeader },
      { refuse: ({ message }) => ended.push(`${name}: ${message}`) },
      NO_TIMEOUT,
    );
  begin('one', true);
  begin('two', false);
  leader = undefined;
  term = 4;
  await node.refresh();
  expect(ended).toEqual(['one: etcdserver: no leader']);
  expect(() => begin('three', true)).toThrow('etcdserver: no leader');
  expect(() => begin('four', false)).not.toThrow();
  expect(node.header(3)).toMatchObject({ member_id: 2n, revision: 3, raft_term: 5 });
  expect(node.header()).toMatchObject({ revision: 9 });
  calls.close();
  expect(ended.slice(1)).toEqual(['two: etcdserver: server stopped', 'four: etcdserver: server stopped']);
  node.close();
});

test.each([
  ['TIMEOUT', 1],
  ['UNREACHABLE', undefined],
] as const)('if the only node fails a poll with %s, the leader is %s', async (code, leader) => {
  const statuses = [{ nodeId: 1, clusterId: 'one', leader: 1, term: 5, revision: 9 }];
  const client = {
    status: async () => statuses.pop() ?? Promise.reject(new StoreError(code, 'no response')),
    statusAll: async () => [],
  } as unknown as Client;
  const node = new NodeView(client, 'kv1:7401', () => Promise.reject(new Error('no one logs in')));
  await node.refresh();
  await node.refresh();
  expect(node.leader).toBe(leader);
  node.close();
});
