import { createHash } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { joinNode } from '../../cluster/join-node.ts';
import { fetchStatus } from '../../cluster/node-http.ts';
import { waitUntil } from '../../cluster/wait-until.ts';
import { defineCollection } from '../../src/client/collection/define-collection.ts';
import type { Operation } from '../../src/client/txn/operations.ts';
import { present } from '../../src/lib/base/assert.ts';
import type { NodeId } from '../../src/lib/base/flavor.ts';
import type { NodeStatus } from '../../src/wire/client-frames.ts';
import type { Bench, Benchmark, Measurements } from '../benchmark.ts';
import { runAll } from '../measure/closed-load.ts';
import { type Usage, usageOf } from '../measure/usage.ts';
import { KvorumTarget } from '../targets/kvorum.ts';

const DOCUMENTS = Number(process.env['DOCUMENTS'] ?? 500_000);
const DOCUMENTS_QUICK = 5_000;
const TXN_DOCUMENTS = 250;
const TIMEOUT_MS = 900_000;
/** Resident memory counts as final once it has fallen by less than 1 % in this time. */
const SETTLED_MS = 10_000;
const LEADER = 1;

const ORDERS = defineCollection('orders', {
  schema: z.object({
    id: z.string(),
    customer: z.number(),
    status: z.string(),
    at: z.number(),
    note: z.string(),
  }),
  key: 'id',
  indexes: { byCustomer: { on: ['customer'] }, byStatus: { on: ['status', 'at'] }, byTime: { on: ['at'] } },
});

/** Runs in each node, and appends each new maximum of the main thread's CPU time between two timers to a file. */
const PAUSE_PROBE = `if (require('worker_threads').isMainThread) {
  const fs = require('fs');
  const cpuMs = () => parseInt(fs.readFileSync('/proc/self/task/' + process.pid + '/schedstat', 'latin1')) / 1e6;
  let last;
  let longest = 0;
  setInterval(() => {
    const now = cpuMs();
    if (!fs.existsSync(__dirname + '/' + process.pid)) return;
    if (now - last > longest) fs.appendFileSync(__dirname + '/' + process.pid, (longest = now - last) + '\\n');
    last = now;
  }, 5).unref();
}`;

export const LARGE_STORE_BENCHMARK: Benchmark = {
  name: 'large-store',
  asks: `pauses and memory of a node with ${DOCUMENTS.toLocaleString('en')} documents of 300 bytes and three indexes`,
  bars: [
    { figure: 'longestPauseMs', wants: 'at most', bar: 200, unit: ' ms' },
    { figure: 'residentAfterDeleting', wants: 'at most', bar: 0.6 },
    { figure: 'returningOverNew', wants: 'at most', bar: 1.15 },
    { figure: 'freedPerSecond', wants: 'at least', bar: 50_000, unit: '/s' },
  ],
  rounds: 1,
  begin: (bench) => Promise.resolve([{ name: 'kvorum', measure: () => measure(bench) }]),
};

async function measure(bench: Bench): Promise<Measurements> {
  const probes = mkdtempSync(join(tmpdir(), 'kvorum-bench-pauses-'));
  process.once('exit', () => rmSync(probes, { recursive: true, force: true }));
  writeFileSync(join(probes, 'probe.cjs'), PAUSE_PROBE);
  const environment = { NODE_OPTIONS: `--require ${JSON.stringify(join(probes, 'probe.cjs'))}` };
  const target = await bench.start(
    await KvorumTarget.create({ firstPort: bench.nextPort(), size: 1, environment }),
  );
  const pauses = join(probes, String(target.pidOf(LEADER)));
  writeFileSync(pauses, '0\n');
  const longestPauseMs = (): number => Number(readFileSync(pauses, 'utf8').trim().split('\n').at(-1));
  const count = bench.isQuick ? DOCUMENTS_QUICK : DOCUMENTS;
  const orders = target.client.collection(ORDERS);

  await insertOrders(target, count);
  const loadingPauseMs = longestPauseMs();
  const residentMib = usage(target, LEADER).rssMib;
  bench.note(`loaded ${count} documents into ${Math.round(residentMib)} MiB`);
  const returningOverNew = await measureReturn(target);
  bench.note(
    `a member has joined and returned, and the longest pause took ${Math.round(longestPauseMs())} ms`,
  );
  await inTxns(target, count, (at) => (at % 5 < 3 ? [orders.op.delete(orderAt(at).id)] : []));
  const leftMib = await settledMib(target, bench.isQuick ? 0 : SETTLED_MS);
  const records = (1 + Object.keys(ORDERS.indexes).length) * (await orders.count('byTime'));
  const freedPerSecond = records / (await dropSeconds(target));
  return {
    longestPauseMs: longestPauseMs(),
    loadingPauseMs,
    residentMib,
    residentAfterDeleting: leftMib / residentMib,
    returningOverNew,
    freedPerSecond,
  };
}

/** Returns a document whose key is a UUID: by default, one of about 300 bytes. */
export function orderAt(
  at: number,
  noteLength = 192,
): { id: string; customer: number; status: string; at: number; note: string } {
  const hex = createHash('md5').update(String(at)).digest('hex');
  const id = hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  return {
    id,
    customer: (at * 7_919) % 100_003,
    status: at % 3 === 0 ? 'open' : 'done',
    at,
    note: ''.padEnd(noteLength, hex),
  };
}

/** Fills the collection `orders`, which has three indexes. */
export function insertOrders(target: KvorumTarget, count: number, noteLength?: number): Promise<void> {
  const orders = target.client.collection(ORDERS);
  return inTxns(target, count, (at) => [orders.op.insert(orderAt(at, noteLength))]);
}

function inTxns(
  { client }: KvorumTarget,
  count: number,
  operationsAt: (at: number) => readonly Operation<unknown>[],
): Promise<void> {
  const commit = async (txn: number): Promise<void> => {
    const operations = Array.from({ length: TXN_DOCUMENTS }, (_, at) =>
      operationsAt(txn * TXN_DOCUMENTS + at),
    );
    await client
      .txn()
      .do(...operations.flat())
      .commit({ timeoutMs: TIMEOUT_MS });
  };
  return runAll(commit, { inFlight: 2, count: count / TXN_DOCUMENTS });
}

/** Returns a member's peak memory when it returns after an erasure, which forces a snapshot, over that when it joined. */
async function measureReturn(target: KvorumTarget): Promise<number> {
  const { cluster, client } = target;
  const peakMib = async (id: NodeId): Promise<number> => {
    const { revision } = await client.kv.put('mark', '');
    await untilStatus(target, id, 'the member has caught up', (status) => status.revision >= revision);
    return usage(target, id).peakRssMib;
  };
  const member = await joinNode(cluster, { wantsVote: false, timeoutMs: TIMEOUT_MS });
  const newMib = await peakMib(member);
  await cluster.stop([member]);
  const { requestIndex } = await client.past.erase();
  await untilStatus(
    target,
    LEADER,
    'the erasure is complete',
    ({ counts }) => (counts['purgedIndex'] ?? 0) >= requestIndex,
  );
  await cluster.start([member]);
  const returningMib = await peakMib(member);
  await cluster.stop([member]);
  await client.members.remove(member);
  return returningMib / newMib;
}

async function settledMib(target: KvorumTarget, settledMs: number): Promise<number> {
  for (;;) {
    const before = usage(target, LEADER).rssMib;
    await sleep(settledMs);
    const after = usage(target, LEADER).rssMib;
    if (after > 0.99 * before) return after;
  }
}

/** Returns the time from the drop until its last record is removed, at which the size of the state stops falling. */
async function dropSeconds(target: KvorumTarget): Promise<number> {
  const startMs = performance.now();
  await target.client.collections.drop(ORDERS.name);
  let least = Infinity;
  let leastMs = startMs;
  await untilStatus(target, LEADER, 'the records are freed', ({ stateBytes }) => {
    if (stateBytes < least) {
      least = stateBytes;
      leastMs = performance.now();
    }
    return performance.now() - leastMs > 1_000;
  });
  return (leastMs - startMs) / 1_000;
}

function untilStatus(
  { cluster }: KvorumTarget,
  id: NodeId,
  what: string,
  holds: (status: NodeStatus) => boolean,
): Promise<true> {
  return waitUntil({ what, timeoutMs: TIMEOUT_MS }, async () => {
    const status = await fetchStatus(cluster.addressOf(id));
    return (status !== undefined && holds(status)) || undefined;
  });
}

function usage(target: KvorumTarget, id: NodeId): Usage {
  return present(usageOf([present(target.pidOf(id), 'the node runs')]), 'the system reports memory');
}
