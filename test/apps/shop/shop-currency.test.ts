import { expect, test } from 'vitest';
import { ShopCurrency } from '../../../src/apps/shop/shop-currency.ts';
import { memoryStore } from '../../../src/testing/memory/memory-store.ts';
import { StoppedClock } from '../../support/stopped-clock.ts';

test('steady requests cause two reads a second, and the first one after a pause reads again', async () => {
  await using store = memoryStore();
  using clock = StoppedClock.ofServers();
  const reads: Promise<unknown>[] = [];
  const settings = store.shop.settings.bind(store.shop);
  store.shop.settings = (options) => {
    const read = settings(options);
    reads.push(read);
    return read;
  };
  const currency = new ShopCurrency(store);
  await currency.read({});
  for (let step = 0; step < 8; step++) {
    clock.advance(250);
    await Promise.all(Array.from({ length: 100 }, () => currency.read({})));
    await Promise.all(reads);
  }
  expect(reads).toHaveLength(5);
  clock.advance(1_000);
  await expect(currency.read({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'ABORTED' });
});
