import { expect, test } from 'vitest';
import { until } from '../../support/until.ts';
import { InProcessCluster, TestSession } from '../in-process-cluster.ts';

const PLAN = { plan: 'main', everyMs: 60_000, lateMs: 0, schedule: 'every 1m at 03:00 UTC' };
const RUN = { plan: 'main', slotMs: 1, host: 'h', place: '/b', file: 'f', bytes: 1, revision: 1 };

test('late backups raise an alarm, and every node reports the age of the last successful backup', async () => {
  await using cluster = await InProcessCluster.start(3);
  const leader = await cluster.leader();
  const node = cluster.nodes.get(leader);
  const codes = (): readonly string[] => node?.status().alarms.map(({ code }) => code) ?? [];
  expect(node?.status()).toMatchObject({ alarms: [] });
  expect(node?.status().counts).not.toHaveProperty('backupAgeMs');

  const session = await TestSession.open(await cluster.client(leader));
  await session.run('kvorum-backup', { kind: 'plan', ...PLAN });
  await until('the alarm', () => codes().includes('BACKUP_LATE'));
  const text = await (await fetch(`http://${cluster.address(leader)}/metrics`)).text();
  expect(text).toContain('kvorum_alarms{code="BACKUP_LATE"} 1');

  await session.run('kvorum-backup', { kind: 'plan', ...PLAN, lateMs: 3_600_000 });
  await session.run('kvorum-backup', { kind: 'report', ...RUN, tookMs: 5_000 });
  expect(codes()).toEqual([]);
  for (const { id, address } of cluster.members) {
    await until(`the age at node ${id}`, () => cluster.nodes.get(id)?.status().counts['backupAgeMs']);
    const metrics = await (await fetch(`http://${address}/metrics`)).text();
    expect(Number(/^kvorum_backup_age_seconds (.+)$/m.exec(metrics)?.[1])).toBeGreaterThanOrEqual(5);
  }
});
