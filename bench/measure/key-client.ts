/** A process with the clients of one build. It runs each `KeyLoad` that its parent sends, and responds with the result. */

import { pathToFileURL } from 'node:url';
import type { AccessOptions } from '../../src/client/access/access-options.ts';
import type { Client, connect } from '../../src/client/client.ts';
import { present } from '../../src/lib/base/assert.ts';
import { keyOf, VALUE } from '../benchmarks/keys.ts';
import type { KeyLoad, KeyLoadResult } from '../targets/target.ts';
import { Latencies } from './latencies.ts';

export interface KeyClientOptions {
  /** Path of the module that an application imports as `kvorum`. */
  readonly library: string;
  readonly endpoints: readonly string[];
  readonly access: AccessOptions;
  /** Number of clients; at least two, since the last one watches the puts of the first. */
  readonly connections: number;
  /** Number of keys that the loads use. */
  readonly keys: number;
}

const WATCHED_KEY = 'bench/watched';

const options = JSON.parse(process.argv[2] ?? '') as KeyClientOptions;
process.once('disconnect', () => process.exit());
const exported = (await import(pathToFileURL(options.library).href)) as { readonly connect: typeof connect };
const clients = Array.from({ length: options.connections }, () =>
  exported.connect(options.endpoints, options.access),
);
await Promise.all(clients.map((client) => client.ready()));
const writer = present(clients[0], 'there are clients');
const watcher = present(clients.at(-1), 'there are clients');
const keys = Array.from({ length: options.keys }, (_, at) => keyOf(at, options.keys));
const progress = { sequence: 0 };
process.on('message', (load: KeyLoad) => {
  void (load.kind === 'watch' ? runWatchedPuts(load) : runCalls(load)).then((result) =>
    process.send?.(result),
  );
});
process.send?.('ready');

/** The counterpart of `load` in ZooKeeperDriver.java. */
function runCalls({ kind, connections, inFlight, durationMs }: KeyLoad): Promise<KeyLoadResult> {
  const isPut = kind === 'put' || kind === 'multi';
  const read = { consistency: kind === 'get' ? 'linearizable' : 'stale' } as const;
  return measure(durationMs, (endMs, record) => {
    const runWorker = async ({ kv }: Client): Promise<void> => {
      for (let startMs = performance.now(); startMs < endMs;) {
        const key = keys[progress.sequence++ % keys.length] ?? '';
        await (isPut ? kv.put(key, VALUE) : kv.get(key, read));
        startMs = record(startMs);
      }
    };
    const workers = (client: Client): Promise<void>[] =>
      Array.from({ length: inFlight / connections }, () => runWorker(client));
    return Promise.all(clients.slice(0, connections).flatMap(workers));
  });
}

/** Measures the time from a put to its event at another client. The watch exists only during this load. */
async function runWatchedPuts({ durationMs }: KeyLoad): Promise<KeyLoadResult> {
  const { revision } = await writer.kv.put(WATCHED_KEY, VALUE);
  const watch = watcher.watch({ prefix: WATCHED_KEY, fromRevision: revision });
  await watch.next();
  const result = await measure(durationMs, async (endMs, record) => {
    for (let startMs = performance.now(); startMs < endMs; startMs = performance.now())
      await Promise.all([writer.kv.put(WATCHED_KEY, VALUE), watch.next().then(() => record(startMs))]);
  });
  await watch.return();
  return result;
}

/** @param run - calls `record` with the start of each operation that has completed, and gets the current time back */
async function measure(
  durationMs: number,
  run: (endMs: number, record: (startMs: number) => number) => Promise<unknown>,
): Promise<KeyLoadResult> {
  const latencies = new Latencies();
  const beginMs = performance.now();
  let operations = 0;
  await run(beginMs + durationMs, (startMs) => {
    const nowMs = performance.now();
    latencies.record(nowMs - startMs);
    operations++;
    return nowMs;
  });
  const perSecond = (operations * 1000) / (performance.now() - beginMs);
  const { p50Ms, p99Ms } = latencies.percentiles;
  return { perSecond, p50Ms, p99Ms };
}
