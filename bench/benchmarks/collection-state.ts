import { setTimeout as sleep } from 'node:timers/promises';
import { fetchStatus } from '../../cluster/node-http.ts';
import { waitUntil } from '../../cluster/wait-until.ts';
import { present } from '../../src/lib/base/assert.ts';
import type { Benchmark, Measurements } from '../benchmark.ts';
import { replaceFollower } from '../measure/replace-follower.ts';
import { exactCpuSeconds } from '../measure/usage.ts';
import type { KvorumTarget } from '../targets/kvorum.ts';
import { load, startKvorum, TICKETS_QUICK } from './collections.ts';

const TICKETS = 500_000;
const TIMEOUT_MS = 300_000;
/** The state's size counts as final when it has not changed for this long, since compaction works in steps. */
const SETTLED_MS = 1_000;

/** Sizes are those that the nodes account against `stateBytesMax`, with a document's two index entries. */
export const COLLECTION_STATE_BENCHMARK: Benchmark = {
  name: 'collection-state',
  asks: "a document's memory, and the CPU time of an empty follower's catch-up and of its restart, with 500,000 documents",
  bars: [{ figure: 'catchUpOverStart', wants: 'at most', bar: 3.3 }],
  rounds: 3,
  begin: async (bench) => {
    const store = await startKvorum(bench);
    const { servers } = store;
    const count = bench.isQuick ? TICKETS_QUICK : TICKETS;
    // At its default size limit, the history would not hold the events of all documents.
    await servers.client.past.keep({ bytesMax: 1024 * TICKETS });
    await load(store, count, bench);
    const bytesWithHistory = (await settledStateBytes(servers)) / count;
    await servers.client.past.compact((await servers.client.kv.put('last', '')).revision);
    const bytesWithoutHistory = (await settledStateBytes(servers)) / count;
    const measure = async (): Promise<Measurements> => ({
      ...(await measureCatchUp(servers)),
      bytesWithHistory,
      bytesWithoutHistory,
    });
    return [{ name: 'kvorum', measure }];
  },
};

async function settledStateBytes(target: KvorumTarget): Promise<number> {
  const address = target.cluster.addressOf((await target.roles()).leader);
  const read = async (): Promise<number | undefined> => (await fetchStatus(address))?.stateBytes;
  return waitUntil({ what: 'the size of the state is constant', timeoutMs: TIMEOUT_MS }, async () => {
    const before = await read();
    await sleep(SETTLED_MS);
    return before === (await read()) ? before : undefined;
  });
}

/** Measures the CPU time of a new node until it is a voter, and after its restart until it is ready. */
async function measureCatchUp(target: KvorumTarget): Promise<Measurements> {
  const { fresh, installed } = await replaceFollower(target, (isDone) =>
    waitUntil(
      { what: 'the new node has caught up', timeoutMs: TIMEOUT_MS },
      async () => (await isDone()) || undefined,
    ),
  );
  const cpuSeconds = (): number => exactCpuSeconds([present(target.pidOf(fresh), 'the new node runs')]);
  const catchUpSeconds = cpuSeconds();
  await target.restartFollower(fresh);
  const startSeconds = cpuSeconds();
  return {
    catchUpSeconds,
    startSeconds,
    catchUpOverStart: catchUpSeconds / startSeconds,
    snapshots: installed ? 1 : 0,
  };
}
