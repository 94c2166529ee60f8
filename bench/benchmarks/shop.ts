import { randomUUID } from 'node:crypto';
import type { Bench, Measurements, Benchmark } from '../benchmark.ts';
import { runLoad } from '../measure/closed-load.ts';
import { HttpCaller } from '../measure/http-caller.ts';
import { warmUp } from '../measure/warm-up.ts';
import { HttpFront } from '../targets/http-front.ts';

const ORDERS_IN_FLIGHT = 64;
const LOGINS_IN_FLIGHT = 32;
const PRODUCT = { sku: 'BENCH-1', name: 'Teapot', priceMinor: 2_500, stock: 1_000_000_000 };
const PASSWORD = 'correct horse battery staple';

type Operation = () => Promise<unknown>;

/** Measures orders and logins over HTTP, against one shop process. */
export const SHOP_BENCHMARK: Benchmark = {
  name: 'shop',
  asks: 'orders per second over HTTP, during a storm of logins and without one',
  bars: [{ figure: 'p99Ms', over: 'without', wants: 'at most', bar: 4 }],
  begin: async (bench) => {
    const target = await bench.start(
      await HttpFront.create({ firstPort: bench.nextPort() }, ['shop', 'serve']),
    );
    const { order, login } = await open(target);
    if (!bench.isQuick)
      await warmUp(async () => {
        await order();
      }, ORDERS_IN_FLIGHT);
    return [
      { name: 'kvorum', measure: () => measureBoth(order, login, bench) },
      { name: 'without', measure: () => measure(order, ORDERS_IN_FLIGHT, bench) },
      { name: 'logins', measure: () => measure(login, LOGINS_IN_FLIGHT, bench) },
    ];
  },
};

/** Seeds the shop with a product and customers, and returns the operations that customers perform. */
async function open({
  url,
  store,
}: HttpFront): Promise<{ readonly order: Operation; readonly login: Operation }> {
  const { products, users } = store.client.shop;
  await products.add(PRODUCT);
  // A user has a limited number of sessions, and each login opens one, so the login storm uses a separate user.
  for (const name of ['buyer', 'visitor'])
    await users.register({ name, email: `${name}@example.org`, password: PASSWORD });
  const caller = new HttpCaller(url, ORDERS_IN_FLIGHT + LOGINS_IN_FLIGHT);
  const loginAs = (name: string): Promise<string> =>
    caller.post('/v1/sessions', { name, password: PASSWORD }, { accept: 'text/plain' });
  const authorization = `Bearer ${(await loginAs('buyer')).trim()}`;
  const body = { lines: [{ sku: PRODUCT.sku, quantity: 1 }] };
  const order = (): Promise<string> =>
    caller.post('/v1/orders?checkout=true', body, { authorization, 'idempotency-key': randomUUID() });
  return { order, login: () => loginAs('visitor') };
}

async function measure(
  operation: Operation,
  inFlight: number,
  { warmUpMs, durationMs }: Bench,
): Promise<Measurements> {
  const load = { inFlight, warmUpMs, durationMs };
  const { perSecond, p50Ms, p99Ms } = await runLoad(async () => {
    await operation();
  }, load);
  return { perSecond, p50Ms, p99Ms };
}

async function measureBoth(order: Operation, login: Operation, bench: Bench): Promise<Measurements> {
  const [orders, logins] = await Promise.all([
    measure(order, ORDERS_IN_FLIGHT, bench),
    measure(login, LOGINS_IN_FLIGHT, bench),
  ]);
  return { ...orders, loginsPerSecond: logins['perSecond'] ?? 0, loginP99Ms: logins['p99Ms'] ?? 0 };
}
