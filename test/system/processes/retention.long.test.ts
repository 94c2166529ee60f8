import { expect, test } from 'vitest';
import { runApiRetention } from '../../stress/retention/api-retention.ts';
import { growthOf, runRetention } from '../../stress/retention/run-retention.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { clusterPort } from '../../support/worker-ports.ts';

test('three years of orders pass through a small store, and killed runs archive each order once', async () => {
  const { archived, inStore, samples, problems } = await runRetention({
    path: temporaryDirectory(),
    port: clusterPort(),
    orders: 3_600,
    days: 1_080,
    keptDays: 75,
    stepDays: 30,
    stateBytesMax: 2 * 2 ** 20,
    kills: 3,
    onSample: () => undefined,
  });
  expect({ archived, inStore, problems }).toEqual({ archived: 3_300, inStore: 300, problems: [] });
  expect(growthOf(samples, 'stateBytes')).toBeLessThan(1.2);
});

test('a month of writes through the HTTP API leaves as much behind as the manual says', async () => {
  const problems = await runApiRetention({
    path: temporaryDirectory(),
    port: clusterPort(),
    stateBytesMax: 2 ** 20,
    rounds: 20,
    onDay: () => undefined,
  });
  expect(problems).toEqual([]);
});
