import { expect, test } from 'vitest';
import { runShoppers } from '../../stress/shoppers/run-shoppers.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { clusterPort } from '../../support/worker-ports.ts';

test('competing shoppers buy each unit exactly once while leaders are killed', async () => {
  const path = temporaryDirectory();
  const result = await runShoppers({
    path,
    firstPort: clusterPort(),
    shoppers: 8,
    carts: 10,
    stock: 10,
    kills: 2,
    seed: Number(process.env['SEED']),
    say: () => undefined,
  });
  expect(result).toMatchObject({ killed: 2, sold: 10, chargedTwice: 0, problems: [] });
});
