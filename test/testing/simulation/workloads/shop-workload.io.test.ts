import { expect, test } from 'vitest';
import { jobQueues } from '../../../../src/core/machine/features/queue/job-queues.ts';
import type { ShopCommand, ShopResult } from '../../../../src/core/machine/features/shop/shop-types.ts';
import { createShop } from '../../../../src/core/machine/features/shop/shop.ts';
import { SeededRandom } from '../../../../src/lib/base/seeded-random.ts';
import { ShopWorkload } from '../../../../src/testing/simulation/workloads/shop-workload.ts';
import { cases } from '../../../support/cases.ts';
import { PlainLog } from '../checkers/plain-log.ts';

const BASE = Number(process.env['SEED']);
const RUNS = cases(100);
/** Three times the number of runs needed to use every command. */
const FIXED_RUNS = 36;
const CALLS = 300;

interface Played {
  readonly log: PlainLog;
  readonly check: () => void;
}

/** Runs the workload, advancing log time between calls. */
function play(seed: number): Played {
  const random = new SeededRandom(seed);
  const workload = new ShopWorkload();
  const log = new PlainLog([createShop(jobQueues)]);
  for (let call = 0; call < CALLS; call++) {
    if (random.chance(0.3)) log.timeMs += random.pick([10, 500, 3000]);
    workload.next(random, (each, done) => {
      const response = log.submit(each);
      done?.(response);
    });
  }
  log.pass(1);
  log.pass(1);
  return { log, check: () => workload.check({ calls: log.calls, reference: log }) };
}

test(`the shop upholds its guarantees under random commands`, () => {
  for (let seed = BASE; seed < BASE + RUNS; seed++) {
    const { check } = play(seed);
    expect(check, `seed ${seed}`).not.toThrow();
  }
});

test('the workload uses every command, and causes every possible rejection', () => {
  const seen = new Set<string>();
  for (let seed = 0; seed < FIXED_RUNS; seed++) {
    for (const { call, answer } of play(seed).log.calls) {
      if (call.kind !== 'command' || answer.kind !== 'ok') continue;
      const result = answer.result as ShopResult;
      seen.add((call.body as ShopCommand).kind);
      if (result.kind === 'refused') seen.add(result.reason);
    }
  }
  expect([...seen].sort()).toMatchInlineSnapshot(`
    [
      "add-product",
      "already-cancelled",
      "already-confirmed",
      "already-paid",
      "already-received",
      "archive-orders",
      "cancel-order",
      "change-address",
      "changed",
      "checkout",
      "confirm-order",
      "confirm-receipt",
      "create-order",
      "currency-in-use",
      "delete-product",
      "delete-user",
      "email-taken",
      "empty-order",
      "end-session",
      "end-sessions",
      "ensure-cart",
      "is-a-cart",
      "issue-reset",
      "key-reused",
      "name-taken",
      "not-a-cart",
      "not-confirmed",
      "not-on-sale",
      "not-paid",
      "not-settled",
      "open-cart",
      "out-of-stock",
      "password-changed",
      "pay-order",
      "payment-state",
      "payment-taken",
      "place-order",
      "price-changed",
      "product-in-use",
      "record-payment",
      "refund-limit",
      "refund-order",
      "register-user",
      "renew-session",
      "reset-password",
      "set-currency",
      "set-line",
      "set-order-meta",
      "settle-refund",
      "sku-taken",
      "start-session",
      "subscribe",
      "unknown-order",
      "unknown-product",
      "unknown-refund",
      "unknown-session",
      "unknown-token",
      "unknown-user",
      "unsubscribe",
      "update-product",
      "update-user",
      "write-off",
    ]
  `);
});
