import { expect, test } from 'vitest';
import { jobConditions } from '../../../src/apps/alerts/conditions/job-conditions.ts';
import { NodeConditions } from '../../../src/apps/alerts/conditions/node-conditions.ts';
import { ServiceConditions } from '../../../src/apps/alerts/conditions/service-conditions.ts';
import type { ClusterState, NodeStatus } from '../../../src/client/cluster/cluster-state.ts';
import { evaluateCluster } from '../../../src/client/cluster/evaluate-cluster.ts';
import type { ServiceInstance } from '../../../src/core/machine/features/registry/registry-types.ts';
import { slowAlarm } from '../../../src/node/slow-alarm.ts';

/** Returns the result of a poll in which some nodes do not respond. */
function pollResult(
  count: number,
  downIds: readonly number[],
  more: Readonly<Record<number, Partial<NodeStatus>>> = {},
): ClusterState {
  const ids = Array.from({ length: count }, (_, at) => at + 1);
  return evaluateCluster({
    members: ids.map((id) => ({
      id,
      address: `h${id}:1`,
      incarnation: 'i',
      role: 'voter',
      progress: undefined,
    })),
    reports: ids.map((id) =>
      downIds.includes(id)
        ? { endpoint: `h${id}:1`, error: new Error('away') }
        : {
            endpoint: `h${id}:1`,
            status: {
              nodeId: id,
              clusterId: 'c',
              alarms: [],
              counts: {},
              ...more[id],
            } as unknown as NodeStatus,
          },
    ),
  });
}

const titles = (conditions: ReturnType<NodeConditions['evaluate']>): readonly string[] =>
  conditions.map(({ name, subject }) => `${name} ${subject}`.trimEnd());

test('each dead node has its own condition, whose name is stable when other nodes fail or recover', () => {
  const nodes = new NodeConditions();
  expect(titles(nodes.evaluate(pollResult(5, [])))).toEqual([]);
  expect(titles(nodes.evaluate(pollResult(5, [4])))).toEqual(['node-down n4']);
  expect(titles(nodes.evaluate(pollResult(5, [2, 4])))).toEqual(['majority-at-risk n2', 'node-down n4']);
  expect(titles(nodes.evaluate(pollResult(5, [2])))).toEqual(['majority-at-risk n2']);
  expect(titles(nodes.evaluate(pollResult(5, [2]), new Set([2])))).toEqual([]);
  expect(titles(new NodeConditions().evaluate(pollResult(3, [3])))).toEqual(['majority-at-risk n3']);
});

const raised = (...args: Parameters<typeof pollResult>): readonly string[] =>
  titles(new NodeConditions().evaluate(pollResult(...args)));

test('a partitioned node is as critical as a dead one', () => {
  const led = { leader: 1, term: 1 };
  const lost = { term: 1 };
  expect(raised(3, [], { 1: led, 2: led, 3: lost })).toEqual(['majority-at-risk n3']);
  expect(raised(5, [], { 1: led, 2: led, 3: led, 4: led, 5: lost })).toEqual(['node-cut-off n5']);
  expect(raised(5, [4], { 1: led, 2: led, 3: led, 5: lost })).toEqual([
    'majority-at-risk n4',
    'majority-at-risk n5',
  ]);
});

test('a process that takes over retains the names of the open conditions', () => {
  const open = [
    { name: 'node-down', subject: 'n4' },
    { name: 'majority-at-risk', subject: 'n2' },
    { name: 'node-slow', subject: 'n1' },
  ];
  const nodes = new NodeConditions(0, open);
  expect(
    titles(nodes.evaluate(pollResult(5, [2, 4], { 1: { counts: { logSyncs: 1, slowLogSyncs: 0 } } }))),
  ).toEqual(['majority-at-risk n2', 'node-down n4', 'node-slow n1']);
  expect(
    titles(nodes.evaluate(pollResult(5, [4], { 1: { counts: { logSyncs: 100, slowLogSyncs: 0 } } }))),
  ).toEqual(['node-down n4']);
});

test('a store-wide condition is reported once, even if several nodes report it', () => {
  const alarms = [
    { code: 'NO_SPACE', kind: 'store-full', message: 'the store is nearly full: 91 %' },
    { code: 'CERTIFICATE_REFUSED', kind: 'certificate', message: 'the certificate of this node ends soon' },
    {
      code: 'UNREACHABLE',
      kind: 'node-unreachable',
      subject: 9,
      message: 'node 9 has not answered for 3 min',
    },
  ] as const;
  const status = { alarms };
  const look = pollResult(3, [], { 1: status, 2: status });
  expect(titles(new NodeConditions().evaluate(look))).toEqual([
    'store-full',
    'certificate n1',
    'certificate n2',
  ]);
});

test("a node's problem stays open while the node is unresponsive, even for the next process", () => {
  const full = {
    3: { alarms: [{ code: 'NO_SPACE', kind: 'disk-full', message: '1 GiB is free' }] },
  } as const;
  const nodes = new NodeConditions();
  expect(titles(nodes.evaluate(pollResult(5, [], full)))).toEqual(['disk-full n3']);
  const silent = nodes.evaluate(pollResult(5, [3]));
  expect(titles(silent)).toEqual(['node-down n3', 'disk-full n3']);
  const next = new NodeConditions(1, silent);
  expect(titles(next.evaluate(pollResult(5, [3])))).toEqual(['node-down n3', 'disk-full n3']);
  expect(titles(next.evaluate(pollResult(5, [])))).toEqual([]);
});

const at = (wallMs: number): Partial<NodeStatus> => ({ counts: { wallMs } });

test('the condition names the node whose clock differs from the others', () => {
  const look = pollResult(3, [], { 1: at(1_000_000), 2: at(1_060_000), 3: at(1_001_000) });
  expect(new NodeConditions().evaluate(look)).toMatchObject([
    { name: 'clock', subject: 'n2', text: 'The clock of n2 is 59 s ahead of that of the other nodes.' },
  ]);
});

const instance = (service: string, fields: Partial<ServiceInstance> = {}): ServiceInstance =>
  ({ service, id: '1', address: 'h', port: 1, status: 'passing', meta: {}, ...fields }) as ServiceInstance;

test('a service is reported as down if its last instance expired, but not if it deregistered', () => {
  const services = new ServiceConditions({ namedMax: 2 });
  services.replace([instance('a'), instance('b'), instance('c', { status: 'critical' })]);
  expect(titles(services.evaluate())).toEqual(['service-down c']);
  const leave = (service: string, reason: 'requested' | 'expired'): void =>
    services.apply({ kind: 'deregister', instance: instance(service), reason, revision: 1 });
  leave('a', 'requested');
  leave('b', 'expired');
  leave('c', 'expired');
  expect(titles(services.evaluate())).toEqual(['service-down b', 'service-down c']);
  services.apply({ kind: 'register', instance: instance('b'), reason: undefined, revision: 2 });
  expect(titles(services.evaluate())).toEqual(['service-down c']);
});

test('if ten thousand services are down, a few are named and the others are counted', () => {
  const services = new ServiceConditions({ namedMax: 2 });
  services.replace(
    Array.from({ length: 10_000 }, (_, at) => instance(`s${at + 10_000}`, { status: 'critical' })),
  );
  expect(services.evaluate().map(({ text }) => text)).toEqual([
    'No instance of s10000 accepts requests: the only one sent no heartbeat.',
    'No instance of s10001 accepts requests: the only one sent no heartbeat.',
    '9998 more services have no instance that accepts requests.',
  ]);
});

test('a gateway that cannot use its configuration is reported with the reason', () => {
  const services = new ServiceConditions({ namedMax: 2 });
  services.replace([instance('kvorum-gateway', { meta: { problem: 'revision 7 has\nno route' } })]);
  expect(services.evaluate()).toMatchObject([
    {
      name: 'gateway-settings',
      subject: 'h:1',
      text: 'The gateway at h:1 cannot apply its configuration: revision 7 has no route.',
    },
  ]);
});

test('a gateway certificate that expires soon is reported', () => {
  const services = new ServiceConditions({ namedMax: 2 });
  const ending = 'The certificate for shop.example expires on 2026-01-31 12:00:00 UTC';
  services.replace([instance('kvorum-gateway', { meta: { ending } })]);
  expect(services.evaluate()).toMatchObject([
    { name: 'certificate', subject: 'h:1', text: `${ending}, at the gateway h:1.` },
  ]);
});

test('a CA that expires soon is reported once for all nodes', () => {
  const alarms = [
    { code: 'CERTIFICATE_REFUSED', kind: 'ca-expiry', message: 'the CA ends on 2026-03-31' },
  ] as const;
  const look = pollResult(3, [], { 1: { alarms }, 2: { alarms }, 3: { alarms } });
  expect(titles(new NodeConditions().evaluate(look))).toEqual(['certificate']);
});

const NO_JOBS = { ready: 0, delayed: 0, received: 0, behind: 0, failed: 0 };

test('failed jobs and missed runs are reported per queue, and queues beyond the limit are counted', () => {
  const schedule = { schedule: '0 0 * * * UTC', lastWallMs: 0 };
  const queues = [
    { queue: 'mails', counts: { ...NO_JOBS, failed: 3 } },
    { queue: 'report', counts: { ...NO_JOBS, failed: 1 }, ...schedule },
  ];
  const look = (namedMax: number, nowMs: number): readonly string[] =>
    jobConditions(queues, { namedMax, nowMs }).map(({ text }) => text);
  expect(look(2, 86_400_000)).toEqual([
    '3 jobs of mails failed, and will not be retried.',
    '1 job of report failed, and will not be retried.',
  ]);
  expect(look(1, 90_000_000)).toEqual([
    '3 jobs of mails failed, and will not be retried.',
    'Other queues with the same problem: 1.',
    'No worker has started the run of report that was due at 1970-01-02 00:00:00 UTC.',
  ]);
});

test('a slow node is the subject of one condition, which names the cause', () => {
  const alarms = [slowAlarm(2, { cause: 'disk', ms: 300 })];
  const conditions = new NodeConditions(1, [{ name: 'node-slow', subject: 'n2' }]);
  expect(
    conditions.evaluate(pollResult(3, [], { 2: { alarms, counts: { logSyncs: 9, slowLogSyncs: 9 } } })),
  ).toMatchObject([
    { name: 'node-slow', subject: 'n2', text: 'n2 is slow: its log writes wait 300 ms for the disk' },
  ]);
});
