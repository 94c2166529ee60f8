import { deepStrictEqual, ok, strictEqual } from 'node:assert';
import { setTimeout } from 'node:timers/promises';
import { type Client, connect } from '../../../src/client/client.ts';
import type { HistoryOperation } from '../../../src/testing/simulation/checkers/history.ts';
import { checkLinearizable } from '../../../src/testing/simulation/checkers/linearizability.ts';

/** Calls outlast every fault, so each must succeed. */
const PATIENT = { timeoutMs: 120_000 };
const PAUSE_MS = 15;
const READS = [{}, { from: 'any' }, { from: 'nearest', consistency: 'lease' }] as const;

/**
 * Lets clients increment a counter, order, put, get and watch while `faults` runs. Throws on a violation.
 *
 * @param name - distinguishes the keys, the customer and the product from those of earlier runs
 * @returns the number of calls
 */
export async function checkClientLoad(
  endpoints: readonly string[],
  name: string,
  faults: () => Promise<void>,
): Promise<number> {
  await using writer = connect(endpoints, PATIENT);
  await using reader = connect(endpoints, PATIENT);
  await using watcher = connect(endpoints, PATIENT);
  const order = await openShop(writer, name);
  const [counter, key] = [`${name}/counter`, `${name}/register`];
  const increments = [await writer.kv.put(counter, '')];
  const watch = watcher.watch({ key: counter, fromRevision: increments[0]!.revision });
  const events = [(await watch.next()).value?.revision];
  const history: HistoryOperation[] = [];
  const record = async (
    call: Pick<HistoryOperation, 'op' | 'value'>,
    run: () => Promise<string | undefined>,
  ): Promise<void> => {
    const callNs = performance.now();
    const output = await run();
    history.push({ ...call, client: name, key, output, callNs, returnNs: performance.now(), outcome: 'ok' });
  };
  const [orders = 0] = await repeatDuring(faults, [
    order,
    ...[writer, writer, reader].map(
      ({ kv }) =>
        async () =>
          increments.push(await kv.put(counter, '')),
    ),
    (nth) =>
      record({ op: 'put', value: `${nth}` }, async () => {
        await writer.kv.put(key, `${nth}`);
      }),
    ...READS.map((how) => () => record({ op: 'get' }, async () => (await reader.kv.get(key, how))?.text())),
  ]);

  const { version } = (await reader.kv.get(counter))!;
  strictEqual(version, increments.length, `exactly once: ${increments.length} increments counted ${version}`);
  const { reserved } = (await reader.shop.products.find(name))!;
  strictEqual(reserved, orders, `exactly once: ${orders} orders reserved ${reserved} units`);
  const { violations, undecided } = checkLinearizable(history);
  ok(violations.length + undecided.length === 0, `linearizability: no order explains the calls on ${key}`);
  const revisions = increments.map(({ revision }) => revision).toSorted((a, b) => a - b);
  while (events.at(-1)! < revisions.at(-1)!) events.push((await watch.next()).value?.revision);
  deepStrictEqual(events, revisions);
  return orders + increments.length + history.length;
}

/** Returns a function that orders one unit. */
async function openShop({ shop }: Client, name: string): Promise<() => Promise<void>> {
  const reply = await shop.users.register({ name, email: `${name}@example.org`, password: name });
  ok(reply.kind === 'user');
  await shop.products.add({ sku: name, name, priceMinor: 1, stock: 1_000_000 });
  const order = { userId: reply.user.userId, lines: [{ sku: name, quantity: 1 }] };
  return async () => strictEqual((await shop.orders.place(order)).kind, 'order');
}

/** Returns how often each call was made. */
async function repeatDuring(
  work: () => Promise<void>,
  calls: readonly ((nth: number) => Promise<unknown>)[],
): Promise<readonly number[]> {
  const end = new AbortController();
  const working = work().finally(() => end.abort());
  const loops = calls.map(async (call) => {
    let count = 0;
    for (; !end.signal.aborted; await setTimeout(PAUSE_MS)) await call(count++);
    return count;
  });
  await Promise.allSettled([working, ...loops]);
  await working;
  return Promise.all(loops);
}
