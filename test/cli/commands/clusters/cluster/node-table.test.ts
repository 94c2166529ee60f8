import { expect, test } from 'vitest';
import {
  formatLine,
  formatProcesses,
  formatShopLine,
  toRow,
} from '../../../../../cli/commands/clusters/cluster/node-table.ts';
import type { ShopReport } from '../../../../../cluster/local-shop.ts';
import type { NodeReport } from '../../../../../cluster/node-report.ts';

const STATUS: NonNullable<NodeReport['status']> = {
  nodeId: 1,
  clusterId: 'c',
  version: '0',
  pid: 4_242,
  role: 'leader',
  term: 12,
  leader: 1,
  commitIndex: 1_000,
  appliedIndex: 999,
  firstIndex: 1,
  lastIndex: 1_000,
  revision: 900,
  compactedRevision: 0,
  counts: {},
  sessions: 0,
  watches: 0,
  connections: 0,
  stateBytes: 0,
  uptimeMs: 0,
  protocol: 2,
  clusterVersion: 2,
  alarms: [],
};

const REPORTS: readonly NodeReport[] = [
  { id: 1, address: '127.0.0.1:7401', process: 'running', pid: 4_242, status: STATUS },
  { id: 2, address: '127.0.0.1:7402', process: 'paused', pid: 4_243, status: undefined },
  { id: 3, address: '127.0.0.1:7403', process: 'stopped', pid: undefined, status: undefined },
  { id: 4, address: '127.0.0.1:7404', process: 'running', pid: 4_245, status: undefined },
];

const SHOP: readonly ShopReport[] = [
  { name: 'shop-1', address: '127.0.0.1:7405', process: 'running', pid: 4_246, ready: true },
  { name: 'shop-2', address: '127.0.0.1:7406', process: 'running', pid: 4_247, ready: false },
  { name: 'shop-3', address: '127.0.0.1:7407', process: 'stopped', pid: undefined, ready: false },
];

test('the table lists the processes of the shop below the nodes', () => {
  expect(formatProcesses(REPORTS.slice(0, 1), SHOP).join('\n')).toMatchInlineSnapshot(`
    "NODE    ROLE       TERM  COMMIT  APPLIED  PID   ADDRESS
    n1      leader     12    1000    999      4242  127.0.0.1:7401
    shop-1  ready      -     -       -        4246  127.0.0.1:7405
    shop-2  not ready  -     -       -        4247  127.0.0.1:7406
    shop-3  stopped    -     -       -        -     127.0.0.1:7407"
  `);
  expect(SHOP.map(formatShopLine)).toEqual([
    'shop-1 ready 127.0.0.1:7405',
    'shop-2 not ready 127.0.0.1:7406',
    'shop-3 stopped 127.0.0.1:7407',
  ]);
});

test('the table shows the role of each node, or why it has none', () => {
  expect(formatProcesses(REPORTS, []).join('\n')).toMatchInlineSnapshot(`
    "NODE  ROLE       TERM  COMMIT  APPLIED  PID   ADDRESS
    n1    leader     12    1000    999      4242  127.0.0.1:7401
    n2    paused     -     -       -        4243  127.0.0.1:7402
    n3    stopped    -     -       -        -     127.0.0.1:7403
    n4    no answer  -     -       -        4245  127.0.0.1:7404"
  `);
});

test('a line shows whether a node is a learner or was removed', () => {
  const [leader, , stopped] = REPORTS;
  if (leader === undefined || stopped === undefined) throw new Error('there are four reports');
  expect(formatLine({ ...leader, member: 'learner' })).toBe('n1 learner term 12 127.0.0.1:7401');
  expect(formatLine({ ...leader, process: 'elsewhere' })).toBe('n1 leader term 12 127.0.0.1:7401');
  expect(formatLine({ ...stopped, member: 'removed' })).toBe('n3 removed 127.0.0.1:7403');
});

test('without a terminal, each node is shown on a line', () => {
  expect(REPORTS.map(formatLine)).toEqual([
    'n1 leader term 12 127.0.0.1:7401',
    'n2 paused 127.0.0.1:7402',
    'n3 stopped 127.0.0.1:7403',
    'n4 no answer 127.0.0.1:7404',
  ]);
});

test('the field names in JSON output are stable', () => {
  expect(REPORTS.map((report) => Object.keys(toRow(report)))).toEqual(
    REPORTS.map(() => [
      'id',
      'address',
      'process',
      'pid',
      'role',
      'term',
      'leader',
      'commitIndex',
      'appliedIndex',
      'member',
    ]),
  );
});
