import { waitUntil } from '../../cluster/wait-until.ts';
import { type Client, connect } from '../../src/client/client.ts';
import type { Measurements, Benchmark } from '../benchmark.ts';
import { Latencies } from '../measure/latencies.ts';
import { runPaced } from '../measure/paced-load.ts';
import { KvorumTarget } from '../targets/kvorum.ts';

const KEYS = 1_000;
/** Each client watches every key once. */
const CLIENTS = 10;
const PUTS_PER_SECOND = 1_000;
const DRAIN_MS = 60_000;

/** Measures how quickly each of 10,000 watchers receives the events of its key, exactly once and in order. */
export const WATCHED_KEYS_BENCHMARK: Benchmark = {
  name: 'watched-keys',
  asks: `${CLIENTS} watchers on each of ${KEYS} keys, and ${PUTS_PER_SECOND} puts per second`,
  bars: [{ figure: 'p99Ms', wants: 'at most', bar: 100, unit: ' ms' }],
  begin: async (bench) => {
    const [store] = await bench.stores([]);
    if (!(store instanceof KvorumTarget)) throw new TypeError('the first store is Kvorum');
    return [{ name: store.name, measure: () => measure(store.client, bench.durationMs) }];
  },
};

async function measure(writer: Client, durationMs: number): Promise<Measurements> {
  const readers = Array.from({ length: CLIENTS }, () => connect(writer.endpoints));
  const latencies = new Latencies();
  const sentMs: number[] = [];
  const { revision } = await writer.kv.put('each/begin', '');
  let events = 0;
  const watch = async (reader: Client, key: number): Promise<void> => {
    let next = key;
    for await (const event of reader.watch({ key: `each/${key}`, fromRevision: revision + 1 })) {
      const sequence = Number(event.text());
      if (sequence !== next) throw new Error(`put ${sequence} of key ${key} came instead of put ${next}`);
      next += KEYS;
      events++;
      if (sequence >= KEYS) latencies.record(performance.now() - (sentMs[sequence] ?? 0));
    }
  };
  const watches = readers.flatMap((reader) => Array.from({ length: KEYS }, (_, key) => watch(reader, key)));
  const failed = Promise.all(watches);
  try {
    const put = async (sequence: number): Promise<void> => {
      sentMs[sequence] = performance.now();
      await writer.kv.put(`each/${sequence % KEYS}`, String(sequence));
    };
    const arrived = (puts: number): Promise<unknown> => {
      const all = waitUntil(
        { what: 'all events', timeoutMs: DRAIN_MS },
        () => events >= puts * CLIENTS || undefined,
      );
      return Promise.race([all, failed]);
    };
    // The first put of each key confirms that its watches are open.
    await Promise.all(Array.from({ length: KEYS }, (_, sequence) => put(sequence)));
    await arrived(KEYS);
    const endMs = performance.now() + durationMs;
    const isFinished = (): boolean => performance.now() >= endMs;
    const { operations } = await runPaced((sequence) => put(sequence + KEYS), PUTS_PER_SECOND, isFinished);
    await arrived(operations + KEYS);
    return { events, heapMiB: process.memoryUsage().heapUsed / 2 ** 20, ...latencies.percentiles };
  } finally {
    await Promise.all(readers.map((reader) => reader.close()));
  }
}
