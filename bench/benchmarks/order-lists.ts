import { randomBytes } from 'node:crypto';
import type { MachineClient } from '../../src/client/machine-client.ts';
import { DAY_MS, HOUR_MS } from '../../src/lib/base/time-units.ts';
import type { Bench, Measurements, Benchmark } from '../benchmark.ts';
import { runLoad } from '../measure/closed-load.ts';
import { HttpCaller } from '../measure/http-caller.ts';
import { HttpFront } from '../targets/http-front.ts';

const ORDERS = 1_000_000;
const ORDERS_OF_USER = 10;
const CLERKS = 10;
const IN_FLIGHT = 1_024;
/** Longer than any run, so that no reservation expires. */
const RESERVE_MS = 30 * DAY_MS;
const KEY = randomBytes(32).toString('hex');
const PASSWORD_HASH = {
  algorithm: 'scrypt',
  cost: 1_024,
  blockSize: 8,
  parallelization: 1,
  salt: new Uint8Array(16),
  hash: new Uint8Array(32),
};

/** Measures the latency of the lists that staff use, in a shop with many orders. */
export const ORDER_LISTS_BENCHMARK: Benchmark = {
  name: 'order-lists',
  asks: 'lists of a shop with 1,000,000 orders of 100,000 users over HTTP, for ten clerks at once',
  bars: [{ figure: 'slowestP99Ms', wants: 'at most', bar: 50, unit: 'ms' }],
  rounds: 3,
  begin: async (bench) => {
    const environment = { KVORUM_SHOP_KEY: KEY };
    // A single node suffices, because only the leader responds, and filling more nodes would take long.
    const options = { firstPort: bench.nextPort(), size: 1 };
    const target = await bench.start(await HttpFront.create(options, ['shop', 'serve'], environment));
    const startMs = performance.now();
    const userIds = await fill(target.store.client.machine('shop'), bench.isQuick ? 1_000 : ORDERS);
    const seconds = (performance.now() - startMs) / 1_000;
    bench.note(`  filled the shop with orders of ${userIds.length} users in ${seconds.toFixed(0)} s`);
    const caller = new HttpCaller(target.url, CLERKS);
    return [{ name: 'kvorum', measure: () => measure(caller, userIds, bench) }];
  },
};

/** Adds users and their orders. Some are paid, and some of these cancelled. Returns the ids of the users. */
async function fill(shop: MachineClient, orders: number): Promise<readonly number[]> {
  await shop.command({ kind: 'add-product', sku: 'mug', name: 'Mug', priceMinor: 900, stock: orders });
  const userIds: number[] = [];
  await all(orders / ORDERS_OF_USER, async (at) => {
    const user = { name: `user-${at}`, email: `user-${at}@example.org`, passwordHash: PASSWORD_HASH };
    const { result } = await shop.command({ kind: 'register-user', ...user });
    userIds.push((result as { readonly user: { readonly userId: number } }).user.userId);
  });
  await all(orders, async (at) => {
    const lines = [{ sku: 'mug', quantity: 1 }];
    const userId = userIds[at % userIds.length];
    const { result } = await shop.command({ kind: 'place-order', userId, lines, reserveMs: RESERVE_MS });
    const { orderId } = (result as { readonly order: { readonly orderId: number } }).order;
    if (at % 4 === 0) await shop.command({ kind: 'pay-order', orderId });
    if (at % 40 === 0) await shop.command({ kind: 'cancel-order', orderId });
  });
  return userIds;
}

async function all(count: number, action: (at: number) => Promise<void>): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < count) await action(next++);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, worker));
}

/** Reads each list for a while. Returns the p99 of each, and the highest of them. */
async function measure(
  caller: HttpCaller,
  userIds: readonly number[],
  { durationMs, warmUpMs }: Bench,
): Promise<Measurements> {
  const headers = { authorization: `Bearer ${KEY}` };
  const measurements: Record<string, number> = {};
  for (const [name, query] of Object.entries(LISTS)) {
    const read = async (sequence: number): Promise<void> => {
      const userId = userIds[(sequence * 7_919) % userIds.length] ?? 0;
      await caller.get(`/v1/${query(userId)}`, headers);
    };
    const { p99Ms } = await runLoad(read, { inFlight: CLERKS, warmUpMs, durationMs });
    measurements[name] = p99Ms;
  }
  return { slowestP99Ms: Math.max(...Object.values(measurements)), ...measurements };
}

const LISTS: Readonly<Record<string, (userId: number) => string>> = {
  oldest: () => 'orders',
  newest: () => 'orders?newest=true',
  lastHour: () => `orders?from=${new Date(Date.now() - HOUR_MS).toISOString()}&limit=100`,
  lastMinute: () => `orders?newest=true&from=${new Date(Date.now() - HOUR_MS / 60).toISOString()}`,
  before: () => 'orders?until=2020-01-01',
  paid: () => 'orders?state=paid&newest=true',
  cancelled: () => 'orders?state=cancelled&from=2020-01-01',
  refundDue: () => 'orders?refundDue=true',
  ofUser: (userId) => `orders?userId=${userId}&newest=true`,
  paidOfUser: (userId) => `orders?userId=${userId}&state=paid`,
  products: () => 'products?active=true',
  user: () => 'users?name=user-7',
};
