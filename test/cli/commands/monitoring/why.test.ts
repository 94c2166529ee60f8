import { expect, test } from 'vitest';
import {
  explainRotation,
  withSilenceAdvice,
  withRestarts,
} from '../../../../cli/commands/monitoring/why/not-in-rotation.ts';
import { explainRequest } from '../../../../cli/commands/monitoring/why/refused.ts';
import { explainStages } from '../../../../cli/commands/monitoring/why/slow.ts';
import { explainReadiness } from '../../../../cli/commands/monitoring/why/unready.ts';
import { explainLeader, explainLock } from '../../../../cli/commands/monitoring/why/why.ts';
import type { Alert } from '../../../../src/client/alerts/alerts-client.ts';
import type { NodeReport } from '../../../../src/client/client.ts';
import type { EvaluatedNode } from '../../../../src/client/cluster/cluster-state.ts';
import { evaluateCluster } from '../../../../src/client/cluster/evaluate-cluster.ts';
import type { ServiceInstance } from '../../../../src/core/machine/features/registry/registry-types.ts';
import { present } from '../../../../src/lib/base/assert.ts';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { DurationHistogram } from '../../../../src/lib/metrics/duration-histogram.ts';
import type { NodeStatus } from '../../../../src/wire/client-frames.ts';

const UNREACHABLE_ERROR = new StoreError('UNREACHABLE', 'connection refused');

function node(nodeId: number, more: Partial<NodeStatus> = {}): NodeReport {
  const status = {
    nodeId,
    clusterId: 'c',
    role: 'follower',
    term: 3,
    appliedIndex: 7,
    lastIndex: 9,
    counts: {},
    alarms: [],
    ...more,
  };
  return { endpoint: `10.0.0.${nodeId}:7401`, status: status as unknown as NodeStatus };
}

const unreachableNode = (id: number): NodeReport => ({
  endpoint: `10.0.0.${id}:7401`,
  error: UNREACHABLE_ERROR,
});
const judged = (report: NodeReport): EvaluatedNode =>
  present(evaluateCluster({ reports: [report] }).nodes[0], 'a node');
const members = [1, 2, 3].map((id) => ({ id, role: 'voter', address: `10.0.0.${id}:7401` }) as const);

test('without a quorum, the nodes to start are named', () => {
  const found = explainLeader(
    evaluateCluster({ reports: [node(1), unreachableNode(2), unreachableNode(3)], members }),
  );
  expect(found.answer).toBe('The cluster has no leader.');
  expect(found.next).toContain('Start the missing nodes: n2 at 10.0.0.2:7401, n3 at 10.0.0.3:7401');
  expect(found.evidence).toContainEqual(['10.0.0.2:7401', 'no response: connection refused']);
  const reports = [node(1, { role: 'leader', leader: 1 }), node(2, { leader: 1 })];
  expect(explainLeader(evaluateCluster({ reports, members })).answer).toBe(
    'There is a leader: n1, in term 3.',
  );
});

function stage(name: string, ms: number, count = 9) {
  const durations = new DurationHistogram();
  durations.observe(ms, count);
  return { stage: name, buckets: durations.report() };
}

test('the node with the slow disk is named, rather than the quorum that waits for it', () => {
  const nodes = [
    { nodeId: 1, role: 'leader', stages: [stage('fdatasync', 0.9), stage('replicate', 60)] },
    { nodeId: 2, role: 'follower', stages: [stage('fdatasync', 44)] },
  ];
  expect(explainStages(nodes, 20)?.answer).toBe(
    'n2 is slow: its disk is slow to sync the log, with a median of about 38 ms.',
  );
  expect(explainStages([{ nodeId: 1, role: 'leader', stages: [stage('wait', 0.05)] }], 20)).toBeUndefined();
});

test('a node that was slow for a single put is not called slow, nor is the replication of a single node', () => {
  for (const slow of [stage('fdatasync', 70, 1), stage('replicate', 70)])
    expect(explainStages([{ nodeId: 1, role: 'leader', stages: [slow] }], 20)).toBeUndefined();
});

test('an instance without requests is reported with the output of its failed check', () => {
  const instance = {
    service: 'web',
    id: 'a',
    address: '10.0.0.1',
    port: 80,
    ttlMs: 15_000,
  } as ServiceInstance;
  const check = { id: 'http', name: 'GET /health', status: 'critical', output: 'HTTP 500\n' } as const;
  const meta = {};
  const found = explainRotation('web', [
    { ...instance, status: 'passing', meta },
    { ...instance, id: 'b', status: 'critical', meta, checks: [check] },
  ]);
  expect(found.answer).toBe(
    '1 of 2 instances of web gets no requests: b fails its check GET /health: HTTP 500.',
  );
  const none = explainRotation('web', []);
  expect(none.answer).toBe('No instance of web is registered.');
  const text = 'web on one has exited 4 times in quick succession.';
  const alert = { name: 'program-restarts', subject: 'web', text } as Alert;
  expect(withRestarts('web', none, [alert]).answer).toBe(`${none.answer} ${text}`);
  expect(withRestarts('web', none, [{ ...alert, endWallMs: 1 }])).toBe(none);
  const missed = { name: 'service-down', subject: 'web' } as Alert;
  expect(withSilenceAdvice('web', none, [missed]).next).toContain(
    'alert silence service-down web --for 365d',
  );
  expect(withSilenceAdvice('api', none, [missed])).toBe(none);
});

test.each([
  [{ port: 0, meta: {} }, 'is registered without a port'],
  [{ port: 80, meta: { weight: '0' } }, 'has weight 0'],
])('a passing instance that cannot get requests is reported with the reason', (fields, reason) => {
  const instance = {
    id: 'a',
    address: '10.0.0.1',
    status: 'passing',
    ...fields,
  } as unknown as ServiceInstance;
  expect(explainRotation('web', [instance]).answer).toBe(
    `1 of 1 instances of web gets no requests: a ${reason}.`,
  );
});

test('an instance that a gateway has ejected is named with the reason', () => {
  const registration = { service: 'web', id: 'a', address: '10.0.0.1', port: 80 } as const;
  const instance = { ...registration, status: 'passing', meta: {} } as const;
  const view = { gateway: '10.0.0.9:80', instance: 'a', isUsed: false, note: 'ejected for another 9 s' };
  expect(explainRotation('web', [instance as unknown as ServiceInstance], [view])).toMatchObject({
    answer: 'The gateway 10.0.0.9:80 sends no requests to a of web: ejected for another 9 s.',
    evidence: [
      ['a at 10.0.0.1:80', 'gets requests'],
      ['a at 10.0.0.1:80, at the gateway 10.0.0.9:80', 'ejected for another 9 s'],
    ],
  });
});

test('the reasons for a held lock, a node that is not ready and a failed request are explained', () => {
  const holder = { host: 'one', program: 'backup.js', since: new Date(0), token: 5 };
  const locks = [{ name: 'nightly', holders: [holder], waiting: 2 }];
  expect(explainLock('nightly', locks as never).answer).toBe(
    'backup.js on one has held the lock nightly since 1970-01-01T00:00:00Z.',
  );
  expect(explainLock('other', locks as never).answer).toBe('No process holds the lock other.');
  expect(explainReadiness(judged(node(2)), { ready: false, reason: 'there is no leader' }).answer).toBe(
    'n2 is not ready: there is no leader.',
  );
  const hanging = { endpoint: 'h:1', error: new StoreError('TIMEOUT', 'no status') };
  expect(explainReadiness(judged(hanging), undefined).next).toContain('hangs');
  expect(explainReadiness(judged(unreachableNode(2)), undefined).next).toMatch(/^Start it/);
  const line = {
    method: 'GET',
    path: '/x',
    status: 504,
    service: 'web',
    instance: 'a',
    tries: 2,
    totalMs: 99,
  };
  expect(explainRequest('r1', line)).toMatchObject({
    answer: 'Request r1 (GET /x) got status 504 from web at a, after 2 tries and 99 ms.',
    next: expect.stringContaining('raise the timeout'),
  });
  expect(
    explainRequest('r1', { ...line, status: 503, service: 'none', instance: '', tries: 0 }),
  ).toMatchObject({
    answer: 'Request r1 (GET /x) got status 503 from the gateway itself.',
    next: expect.stringContaining('closed for maintenance'),
  });
});
