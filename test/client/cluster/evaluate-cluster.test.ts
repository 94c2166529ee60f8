/**
 * Cluster states that real processes pass through too quickly, or reach too slowly, for a test.
 * `test/system/processes/cluster-states.long.test.ts` plays the other states on real processes.
 */

import { expect, test } from 'vitest';
import { statusJson, statusNotes, statusTable } from '../../../cli/commands/monitoring/status.ts';
import { viewOfCluster } from '../../../cli/commands/monitoring/top/cluster-tables.ts';
import { explainReadiness } from '../../../cli/commands/monitoring/why/unready.ts';
import { explainLeader } from '../../../cli/commands/monitoring/why/why.ts';
import { reportedLeader } from '../../../cluster/node-report.ts';
import { NodeConditions } from '../../../src/apps/alerts/conditions/node-conditions.ts';
import { reasonOf } from '../../../src/apps/alerts/leader-watch.ts';
import { nodeRows } from '../../../src/apps/dashboard/view/node-rows.ts';
import { summarize } from '../../../src/apps/dashboard/view/summarize.ts';
import type { NodeReport } from '../../../src/client/client.ts';
import type { ClusterObservation, Member, NodeStatus } from '../../../src/client/cluster/cluster-state.ts';
import { evaluateCluster } from '../../../src/client/cluster/evaluate-cluster.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { reportTraffic } from '../../../src/service/metrics/report-traffic.ts';

const NO_TRAFFIC = reportTraffic({ reported: [], silent: [], addresses: new Map() });

/** Returns the report of a responding node, which by default follows n1 in term 3. */
function up(nodeId: number, more: Partial<NodeStatus> = {}): NodeReport {
  const status = {
    nodeId,
    clusterId: 'a',
    role: nodeId === (more.leader ?? 1) ? 'leader' : 'follower',
    term: 3,
    leader: 1,
    commitIndex: 9,
    appliedIndex: 9,
    lastIndex: 9,
    revision: 9,
    stateBytes: 1,
    uptimeMs: 60_000,
    version: '1',
    alarms: [],
    counts: {},
    ...more,
  };
  return { endpoint: `h${nodeId}:1`, status: status as unknown as NodeStatus };
}

function down(id: number): NodeReport {
  return { endpoint: `h${id}:1`, error: new StoreError('UNREACHABLE', 'connection refused') };
}

function member(id: number, more: Partial<Member> = {}): Member {
  return { id, address: `h${id}:1`, role: 'voter', incarnation: 'x', ...more };
}

const THREE = [1, 2, 3].map((id) => member(id));
const BEHIND = [
  { code: 'LEARNER_BEHIND', kind: 'node-behind', message: 'node 3 does not catch up' },
] as const;

interface Scenario {
  readonly state: string;
  readonly look: ClusterObservation;
  readonly leader: number;
  /** Alerts that are raised if this state persists. */
  readonly alerts: readonly string[];
  /** The dashboard's first sentence, after the part about the leader. */
  readonly text: string;
}

const SCENARIOS: readonly Scenario[] = [
  {
    state: 'a node is behind',
    look: { reports: [up(1, { alarms: BEHIND }), up(2), up(3, { appliedIndex: 2 })], members: THREE },
    leader: 1,
    alerts: ['node-behind'],
    text: '3 of 3 nodes respond, and n1 reports: node 3 does not catch up',
  },
  {
    state: 'a dead node is being replaced by joint consensus',
    look: {
      reports: [up(1), up(2), down(3), up(4)],
      members: [member(1), member(2), member(3, { role: 'outgoing' }), member(4, { role: 'incoming' })],
    },
    leader: 1,
    alerts: ['majority-at-risk n3'],
    text: '3 of 4 nodes respond, and n3 does not respond',
  },
  {
    state: 'a report is older than an election',
    look: { reports: [up(1), up(2, { term: 4, leader: 2 }), up(3, { term: 4, leader: 2 })], members: THREE },
    leader: 2,
    alerts: [],
    text: '3 of 3 nodes respond, and nothing is wrong',
  },
];

test.each(SCENARIOS)('all views agree if $state', ({ look, leader, alerts, text }) => {
  const state = evaluateCluster(look);
  const name = `n${leader}`;

  expect(state.fault).toBeUndefined();
  expect(statusJson(state)).toMatchObject({ leader });
  const status = [statusTable(state).rows, statusNotes(state)].flat(2).join(' ');

  const why = explainLeader(state);
  expect(why.answer).toContain(`There is a leader: ${name}`);
  expect(why.next).toBeUndefined();

  const raised = new NodeConditions().evaluate(state).map((each) => `${each.name} ${each.subject}`.trim());
  expect([...raised, ...(reasonOf(state) === undefined ? [] : ['no-leader'])]).toEqual(alerts);

  const nodes = nodeRows(state, []);
  const summary = summarize({ state, nodes, services: [], others: [] });
  expect(summary.text).toBe(`${name} is the leader, ${text}.`);
  expect(summary.health === 'sick').toBe(alerts.length > 0);
  expect(viewOfCluster(summary.text, nodes, NO_TRAFFIC, undefined).head).toEqual([summary.text]);

  for (const node of state.nodes) {
    const row = nodes.find(({ address }) => address === node.endpoint);
    expect(explainReadiness(node, { ready: true }).answer.includes('does not respond')).toBe(
      row?.state === 'no response',
    );
    expect(status).toContain(node.endpoint);
  }
});

test.each(SCENARIOS)(
  'the local cluster reports the same leader if $state',
  ({ look: { reports }, leader }) => {
    const local = reports.map((report, at) => ({
      id: at + 1,
      address: report.endpoint,
      process: 'status' in report ? ('running' as const) : ('stopped' as const),
      pid: undefined,
      status: 'status' in report ? report.status : undefined,
    }));
    expect(reportedLeader(local)).toBe(leader);
  },
);

test('an unreachable node keeps its name, even if the member list cannot be read', () => {
  const state = evaluateCluster({ reports: [up(1), up(2), { ...down(3), nodeId: 3 }] });
  expect(statusTable(state).rows.map(([name]) => name)).toEqual(['n1', 'n2', 'n3']);
});

test('a local cluster has no leader if the leader has exited, although its followers still name it', () => {
  const reports = [down(1), up(2), up(3)];
  expect(evaluateCluster({ reports, isLocal: true }).leader).toBeUndefined();
});

test("`status` calls the quorum at risk only if the leader's member list shows that a node is down", () => {
  const reports = [up(1), up(2), down(3)];
  const listed = [1, 2, 3].map((id) => member(id, { progress: { recentlyActive: id < 3 } as never }));
  const notes = [THREE, listed].map((members) => statusNotes(evaluateCluster({ reports, members })).join());
  expect(notes.map((text) => text.includes('quorum at risk'))).toEqual([false, true]);
});
