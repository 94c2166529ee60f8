import { expect, test } from 'vitest';
import { batchLimitsOf } from '../../../src/node/clients/batch-limits.ts';
import { nodeConfig } from '../../../src/node/config.ts';

test.each([
  { limits: {}, batchMax: 128, largeBatchMax: 1_024, getsMax: 128 },
  { limits: { commandsPerTurnMax: 16 }, batchMax: 16, largeBatchMax: 128, getsMax: 128 },
  {
    limits: { commandsPerTurnMax: 512, pendingQueriesMax: 9 },
    batchMax: 128,
    largeBatchMax: 1_024,
    getsMax: 9,
  },
  { limits: { requestsInFlightMax: 50 }, batchMax: 50, largeBatchMax: 50, getsMax: 50 },
])('the limits $limits allow $batchMax and $largeBatchMax writes, and $getsMax gets', (row) => {
  const { limits, ...offered } = row;
  const members = [{ id: 1, address: '127.0.0.1:1' }];
  const config = nodeConfig({ id: 1, clusterId: 'test', directory: 'unused', members, limits });
  expect(batchLimitsOf(config.limits, { hasGets: true })).toEqual(offered);
});
