import { expect, test } from 'vitest';
import { STAGES } from '../../../src/lib/metrics/stages.ts';
import { StageHistograms, type StageReport } from '../../../src/node/metrics/stage-histograms.ts';
import { InProcessCluster, TestSession } from '../in-process-cluster.ts';

test('a stage is reported with its count, percentiles and maximum in microseconds', () => {
  const histograms = new StageHistograms();
  for (let ms = 1; ms <= 100; ms++) histograms.took('apply', ms);
  const found = histograms.report().find(({ stage }) => stage === 'apply');
  expect(found?.count).toBe(100);
  expect(found?.p50Us).toBeGreaterThan(49_000);
  expect(found?.p50Us).toBeLessThan(52_000);
  expect(found?.p99Us).toBeGreaterThan(97_000);
  expect(found?.maxUs).toBeLessThan(102_000);
});

test('an unused stage is reported with zeros', () => {
  const report = new StageHistograms().report();
  expect(report.map(({ stage }) => stage)).toEqual([...STAGES]);
  for (const { count, p50Us, p99Us, maxUs } of report)
    expect([count, p50Us, p99Us, maxUs]).toEqual([0, 0, 0, 0]);
});

test('every stage of a put is measured, and reported over HTTP', async () => {
  await using cluster = await InProcessCluster.start(3);
  const leader = await cluster.leader();
  const session = await TestSession.open(await cluster.client(leader));
  for (let at = 0; at < 5; at++) await session.put(`k${at}`, 'v');
  const response = await fetch(`http://${cluster.nodes.get(leader)?.address}/stages`);
  const report = (await response.json()) as readonly StageReport[];
  const measured = report.filter(({ count }) => count > 0).map(({ stage }) => stage);
  // The disks of these nodes are in memory, so these two stages never happen.
  expect(measured).toEqual(STAGES.filter((stage) => stage !== 'log-write' && stage !== 'fdatasync'));
});

test('a stage that spans a pause of 115 days is counted', () => {
  const stages = new StageHistograms();
  stages.took('fdatasync', 115 * 86_400_000);
  expect(stages.diskCounts).toEqual({ logSyncs: 1, slowLogSyncs: 1 });
  expect(stages.report().find(({ stage }) => stage === 'fdatasync')?.count).toBe(1);
});
