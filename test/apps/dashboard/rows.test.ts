import { expect, test } from 'vitest';
import { DASHBOARD_LIMITS } from '../../../src/apps/dashboard/dashboard-limits.ts';
import { nodeRows } from '../../../src/apps/dashboard/view/node-rows.ts';
import { ServiceTable } from '../../../src/apps/dashboard/view/service-table.ts';
import { summarize } from '../../../src/apps/dashboard/view/summarize.ts';
import type { NodeReport } from '../../../src/client/client.ts';
import type { ClusterState } from '../../../src/client/cluster/cluster-state.ts';
import { evaluateCluster } from '../../../src/client/cluster/evaluate-cluster.ts';
import type { ServiceInstance } from '../../../src/core/machine/features/registry/registry-types.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';

function responsive(nodeId: number, more: object = {}): NodeReport {
  const status = {
    nodeId,
    clusterId: 'a',
    role: 'follower',
    term: 1,
    commitIndex: 9,
    appliedIndex: 9,
    counts: {},
  };
  const other = { alarms: [], stateBytes: 1, version: '1', uptimeMs: 7_200_000 };
  return { endpoint: `h${nodeId}:1`, status: { ...status, ...other, ...more } } as unknown as NodeReport;
}

function unresponsive(nodeId: number, code: 'UNREACHABLE' | 'DENIED' = 'UNREACHABLE'): NodeReport {
  return { endpoint: `h${nodeId}:1`, error: new StoreError(code, 'refused') };
}

const members = [1, 2, 3].map((id) => ({
  id,
  address: `h${id}:1`,
  incarnation: 'x',
  role: 'voter' as const,
  progress: undefined,
}));

function instance(service: string, id: string, more: Partial<ServiceInstance> = {}): ServiceInstance {
  const fields = {
    address: '10.0.0.1',
    port: 80,
    tags: [],
    meta: {},
    ttlMs: 1_000,
    deregisterAfterMs: 1_000,
  };
  return { service, id, ...fields, status: 'passing', registerRevision: 1, modRevision: 1, ...more };
}

function sentence(reports: readonly NodeReport[], table = new ServiceTable()): string {
  table.update();
  const state = evaluateCluster({ reports, members });
  return summarize({ state, nodes: nodeRows(state, []), services: table.rows, others: [] }).text;
}

const leader = (id: number): object => ({ role: 'leader', leader: id });
const alarm = { alarms: [{ code: 'DISK_FULL', message: 'the disk is full' }] };

test.each([
  [
    [responsive(1, leader(1)), responsive(2, { leader: 1 }), responsive(3, { leader: 1 })],
    'n1 is the leader, 3 of 3 nodes respond, and nothing is wrong.',
  ],
  [
    [unresponsive(1), responsive(2, leader(2)), responsive(3, { leader: 2 })],
    'n2 is the leader, 2 of 3 nodes respond, and n1 does not respond.',
  ],
  [
    [unresponsive(1), unresponsive(2), responsive(3)],
    'There is no leader, 1 of 3 nodes respond, and n1 does not respond; n2 does not respond.',
  ],
  [
    [responsive(1, { ...leader(1), ...alarm })],
    'n1 is the leader, 1 of 1 nodes respond, and n1 reports: the disk is full.',
  ],
  [
    [
      responsive(1, {
        ...leader(1),
        alarms: [{ code: 'A', message: 'peers reach 10.0.0.2:7401. Set a CA.' }],
      }),
    ],
    'n1 is the leader, 1 of 1 nodes respond, and n1 reports: peers reach 10.0.0.2:7401.',
  ],
  [
    [responsive(1, leader(1)), unresponsive(2, 'DENIED')],
    'n1 is the leader, 1 of 2 nodes respond, and n2 refuses to report its status.',
  ],
  [[unresponsive(1), unresponsive(2)], 'No node responds at h1:1, h2:1.'],
  [
    [responsive(1, { role: 'pre-candidate' }), responsive(2, leader(2))],
    'n2 is the leader, 2 of 2 nodes respond, and n1 cannot reach the leader.',
  ],
  // A partitioned leader may not know yet that it has been replaced.
  [
    [
      responsive(1, leader(1)),
      responsive(2, { ...leader(2), term: 2 }),
      responsive(3, { leader: 2, term: 2 }),
    ],
    'n2 is the leader, 3 of 3 nodes respond, and nothing is wrong.',
  ],
  [
    [responsive(1, leader(1)), responsive(2, { clusterId: 'b' })],
    'n1 is the leader, 2 of 2 nodes respond, and the nodes belong to 2 clusters.',
  ],
])('the summary names the leader, the responding nodes, and each problem: %#', (reports, text) => {
  expect(sentence(reports)).toBe(text);
});

const addresses = (state: ClusterState): readonly string[] =>
  nodeRows(state, []).map(({ address }) => address);

test('the dashboard does not report the old address of a replaced node as unresponsive', () => {
  const reports = [responsive(1, leader(1)), unresponsive(2), unresponsive(9), unresponsive(8, 'DENIED')];
  expect(addresses(evaluateCluster({ reports, members })).toSorted()).toEqual(['h1:1', 'h2:1', 'h8:1']);
  expect(addresses(evaluateCluster({ reports }))).toHaveLength(4);
});

test('the summary names a single failed service, and only counts several', () => {
  const table = new ServiceTable();
  const reports = [responsive(1, leader(1))];
  const unhealthy = { status: 'critical' } as const;
  table.replace([instance('a', '1', unhealthy), instance('b', '1', unhealthy), instance('b', '2')]);
  expect(sentence(reports, table)).toContain('and a has no healthy instance.');
  table.replace(['a', 'b', 'c', 'd'].map((name) => instance(name, '1', unhealthy)));
  expect(sentence(reports, table)).toContain('and 4 services have no healthy instance.');
});

test("a service's row shows why some instances get no requests, and counts the rest", () => {
  const table = new ServiceTable();
  const check = { id: 'c', name: 'disk', status: 'critical', output: 'x\n'.repeat(500) } as const;
  table.replace([
    instance('a', '1', { status: 'critical', checks: [check] }),
    ...['2', '3', '4'].map((id) => instance('a', id, { status: 'draining' })),
  ]);
  expect(table.update()).toEqual(['a']);
  const row = table.row('a');
  expect(row).toMatchObject({ health: 'sick', passing: 0, draining: 3, critical: 1 });
  expect(row?.notes.slice(1)).toEqual(['2 at 10.0.0.1:80 is draining', 'and 2 more']);
  expect(row?.notes[0]).toMatch(/^1 at 10\.0\.0\.1:80 fails a health check: disk: x x .*…$/);
  expect(row?.notes[0]).toHaveLength(DASHBOARD_LIMITS.noteLengthMax);
});

test('a change that the page does not show causes no update, and a service without instances is removed', () => {
  const table = new ServiceTable();
  table.apply({ kind: 'register', instance: instance('a', '1') });
  expect(table.update()).toEqual(['a']);
  table.apply({ kind: 'register', instance: instance('a', '1', { tags: ['new'] }) });
  expect(table.update()).toEqual([]);
  table.apply({ kind: 'deregister', instance: instance('a', '1') });
  expect([table.update(), table.row('a')]).toEqual([['a'], undefined]);
});

test('an unresponsive node in maintenance mode is shown with a warning and the reason', () => {
  const reports = [responsive(1, leader(1)), unresponsive(2)];
  const holds = [{ id: 2, reason: 'new disk', until: new Date('2030-01-02T03:04:05Z') }];
  const state = evaluateCluster({ reports, members });
  const nodes = nodeRows(state, holds);
  expect(nodes[1]).toMatchObject({
    health: 'warning',
    notes: ['in maintenance mode until 2030-01-02 03:04 UTC: new disk', 'refused'],
  });
  const text = 'n1 is the leader, 1 of 2 nodes respond, and n2 is in maintenance mode.';
  expect(summarize({ state, nodes, services: [], others: [] })).toEqual({ health: 'warning', text });
});

test('an alarm about another member marks that member, and not its reporter', () => {
  const alarms = [
    {
      code: 'UNREACHABLE',
      kind: 'node-unreachable',
      subject: 3,
      message: 'node 3 at h3:1 has not responded for 3 min: start it',
    },
    {
      code: 'LEARNER_BEHIND',
      kind: 'node-behind',
      subject: 2,
      message: 'node 2 is not catching up: it is 9 entries behind',
    },
  ];
  const reports = [
    responsive(1, { role: 'leader', leader: 1, alarms }),
    responsive(2, { leader: 1 }),
    unresponsive(3),
  ];
  expect(nodeRows(evaluateCluster({ reports, members }), []).map(({ health }) => health)).toEqual([
    'fine',
    'sick',
    'sick',
  ]);
  expect(sentence(reports).match(/n3|node 3|n\d reports: node \d/g)).toEqual(['n3', 'n1 reports: node 2']);
});
