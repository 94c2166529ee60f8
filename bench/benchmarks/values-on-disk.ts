import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { present } from '../../src/lib/base/assert.ts';
import type { Bench, Benchmark, Measurements } from '../benchmark.ts';
import { runAll } from '../measure/closed-load.ts';
import { exactCpuSeconds, numberIn, usageOf } from '../measure/usage.ts';
import { KvorumTarget } from '../targets/kvorum.ts';
import { insertOrders, orderAt } from './large-store.ts';

const DOCUMENTS = Number(process.env['DOCUMENTS'] ?? 100_000);
const DOCUMENTS_QUICK = 1_000;
/** Makes a document about 2 KB. */
const NOTE_LENGTH = 1_900;
const PAGE_DOCUMENTS = 50;
const NODE = 1;
const over = 'in memory';

export const VALUES_ON_DISK_BENCHMARK: Benchmark = {
  name: 'values-on-disk',
  asks: `a node with --values-on-disk and without, with ${DOCUMENTS.toLocaleString('en')} documents of 2 KB and three indexes`,
  bars: [
    { figure: 'residentMib', over, wants: 'at most', bar: 0.27 },
    { figure: 'getMicros', over, wants: 'at most', bar: 1.5 },
    { figure: 'pageMicros', over, wants: 'at most', bar: 2 },
    { figure: 'insertMicros', over, wants: 'at most', bar: 1.15 },
    { figure: 'writtenBytes', over, wants: 'at most', bar: 1 },
  ],
  rounds: 1,
  begin: (bench) =>
    Promise.resolve([
      { name: 'kvorum', measure: () => measure(bench, ['--values-on-disk']) },
      { name: over, measure: () => measure(bench, []) },
    ]),
};

/** Measures the node's CPU time and written bytes for each operation, and its memory after a restart. */
async function measure(bench: Bench, nodeFlags: readonly string[]): Promise<Measurements> {
  const target = await bench.start(
    await KvorumTarget.create({ firstPort: bench.nextPort(), size: 1, nodeFlags }),
  );
  const count = bench.isQuick ? DOCUMENTS_QUICK : DOCUMENTS;
  const pid = (): number => present(target.pidOf(NODE), 'the node runs');
  const microsEach = async (times: number, run: () => Promise<unknown>): Promise<number> => {
    const before = exactCpuSeconds([pid()]);
    await run();
    return (1e6 * (exactCpuSeconds([pid()]) - before)) / times;
  };
  const readMicros = async (times: number, read: (at: number) => Promise<unknown>): Promise<number> => {
    const reading = (from: number) => (): Promise<void> =>
      runAll(
        async (at) => {
          await read(((from + at) * 7_919) % count);
        },
        { inFlight: 32, count: times },
      );
    await reading(0)();
    return microsEach(times, reading(times));
  };

  const insertMicros = await microsEach(count, () => insertOrders(target, count, NOTE_LENGTH));
  const orders = await target.client.collections.open('orders');
  const writtenBytes = numberIn(readFileSync(`/proc/${pid()}/io`, 'utf8'), 'write_bytes') / count;
  // Compact the history: it holds a copy of the latest documents, with or without `--values-on-disk`.
  await target.client.past.compact((await target.client.kv.put('mark', '')).revision);
  await sleep(bench.isQuick ? 0 : 5_000);
  await target.cluster.stop([NODE]);
  const startMs = performance.now();
  await target.cluster.start([NODE]);
  await orders.count('byTime', { timeoutMs: 900_000 });
  const startSeconds = (performance.now() - startMs) / 1_000;
  const residentMib = present(usageOf([pid()]), 'the system reports memory').rssMib;
  const getMicros = await readMicros(count / 20, (at) => orders.get(orderAt(at, 0).id));
  const pageMicros = await readMicros(count / 500, (at) =>
    orders.query('byCustomer', { gte: at % 90_000, limit: PAGE_DOCUMENTS }),
  );
  await target.cluster.stop([NODE]);
  return { residentMib, getMicros, pageMicros, insertMicros, writtenBytes, startSeconds };
}
