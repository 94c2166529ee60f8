import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect } from '../../../src/client/client.ts';
import { BackupsClient } from '../../../src/operations/backup/backups-client.ts';
import { InProcessCluster } from '../../node/in-process-cluster.ts';
import { runAtTerminal } from '../at-terminal.ts';

const LONG = 'No instance takes requests, since all of them have refused the last ten in a row.';
const SUBJECT = 'a-service-with-a-rather-long-name-of-its-own';

let cluster: InProcessCluster;

beforeAll(async () => {
  cluster = await InProcessCluster.start(1);
  await using client = connect([cluster.address(1)], { timeoutMs: 60_000 });
  const trouble = { name: 'not-enough-instances-in-rotation', subject: SUBJECT, text: LONG } as const;
  await client.alerts.report('billing', [{ ...trouble, severity: 'critical', waitMs: 0 }]);
  await client.alerts.note({ name: 'restarted', subject: SUBJECT, reason: LONG });
  await new BackupsClient(client).report({
    plan: 'main',
    slotMs: 1,
    tookMs: 1,
    revision: 1,
    bytes: 123_456_789,
    host: 'backup-1.example.org',
    place: '/mnt/backups/of/the/cluster',
    file: '20260131T120000Z.backup',
    fault: LONG,
  });
});

afterAll(() => cluster[Symbol.asyncDispose]());

test.each([
  'status',
  'member list',
  'stages',
  'upgrade check',
  'why no-leader',
  'alert list',
  'events',
  'backup list',
])('%s fits into a terminal of 80 columns that shows only ASCII', async (line) => {
  const { status, stdout } = await runAtTerminal(line.split(' '), '', {
    endpoints: [cluster.address(1)],
    env: { LANG: 'C' },
  });
  expect(stdout.split('\n').filter((each) => each.length > 80)).toEqual([]);
  expect(stdout).toMatch(/^[ -~\n]+$/);
  expect(status).toBe(0);
});
