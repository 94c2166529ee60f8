/**
 * `npm run stress -- orders [--orders N] [--port P]`: runs orders with two children each on three real nodes, while leaders
 * are killed, and workers get SIGKILL and SIGTERM. A job worker of the previous release shares their queues. Exits with 1 if a run
 * does not end, the bank's ledger does not balance, or the old worker gets a run or spins.
 */

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { runAll } from '../../../bench/measure/closed-load.ts';
import { exactCpuSeconds } from '../../../bench/measure/usage.ts';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { LocalCluster } from '../../../cluster/local-cluster.ts';
import { waitUntil } from '../../../cluster/wait-until.ts';
import { connect } from '../../../src/client/client.ts';
import { clusterPort } from '../../support/worker-ports.ts';
import { RELEASES } from '../../system/releases/releases.ts';
import { ORDER, PARCEL, POSTAGE } from './order-workflows.ts';

const TIMEOUT_MS = 300_000;
const FAULTS = ['SIGKILL', 'leader', 'SIGTERM', 'SIGKILL', 'leader', 'SIGTERM'] as const;
const IDLE_SECONDS = 2;
/** Share of a core above which the old worker counts as spinning. */
const IDLE_CORES_MAX = 0.05;
const flags = scriptFlags('stress -- orders', {
  orders: { type: 'string', default: '2000' },
  port: { type: 'string', default: String(clusterPort()) },
});
const count = Number(flags.orders);
const { library } = await builtCommit(RELEASES.at(-1)!.commit);

/** The bank books each idempotency key once. */
const ledger = { keys: new Set<string>(), balances: new Map<number, number>(), repeated: 0 };
const bank = createServer(({ url = '' }, response) => {
  const [, order, cents, key = ''] = url.split('/');
  if (ledger.keys.has(key)) ledger.repeated++;
  else ledger.balances.set(Number(order), (ledger.balances.get(Number(order)) ?? 0) + Number(cents));
  ledger.keys.add(key);
  response.end();
});
await once(bank.listen(0, '127.0.0.1'), 'listening');
const path = mkdtempSync(join(tmpdir(), 'kvorum-orders-'));
const cluster = await LocalCluster.create({ path, size: 3, firstPort: Number(flags.port) });
const processes: ChildProcess[] = [];
const cleanUp = async (): Promise<void> => {
  for (const each of processes) each.kill('SIGKILL');
  bank.close();
  await cluster.killAll();
  rmSync(path, { recursive: true, force: true, maxRetries: 5 });
};
process.once('SIGINT', () => void cleanUp().then(() => process.exit(130)));
try {
  await cluster.start();
  await cluster.readiness.waitUntilLed(TIMEOUT_MS);
  if (!(await run())) process.exitCode = 1;
} finally {
  await cleanUp();
}

async function run(): Promise<boolean> {
  await using client = connect(cluster.endpoints, { timeoutMs: TIMEOUT_MS });
  const old = startWorker(library);
  const start = async (order: number): Promise<void> => {
    await client.workflow(ORDER).start({ order, cents: centsOf(order), isDeclined: isDeclined(order) });
  };
  await runAll(start, { inFlight: 100, count });
  // All runs are now held back from the only worker.
  await pause(IDLE_SECONDS * 1_000);
  const before = exactCpuSeconds([old.pid ?? 0]);
  await pause(IDLE_SECONDS * 1_000);
  const cores = (exactCpuSeconds([old.pid ?? 0]) - before) / IDLE_SECONDS;
  console.info(`the job worker uses ${(100 * cores).toFixed(2)} % of a core beside ${count} held runs`);
  await injectFaults([startWorker(), startWorker()]);
  const failed = await waitUntil({ what: 'the end of all runs', timeoutMs: TIMEOUT_MS }, async () => {
    const counts = await Promise.all([ORDER, PARCEL].map(({ name }) => client.queue(name).counts()));
    if (counts.some(({ ready, received, delayed }) => ready + received + delayed > 0)) return undefined;
    return counts.reduce((sum, each) => sum + each.failed, 0);
  });
  const wrong = Array.from({ length: count }, (_, order) => order).filter(
    (order) => ledger.balances.get(order) !== (isDeclined(order) ? 0 : centsOf(order) + 2 * POSTAGE),
  );
  console.info(`${ledger.keys.size} bookings, and ${ledger.repeated} repeated under their keys`);
  console.info(`${wrong.length} wrong balances, ${failed} dead letters`);
  if (old.exitCode !== null) console.error('the job worker has exited');
  return wrong.length + failed === 0 && cores <= IDLE_CORES_MAX && old.exitCode === null;
}

/** Spreads the faults over the bookings, of which each order has at least three. */
async function injectFaults(workers: ChildProcess[]): Promise<void> {
  for (const [at, fault] of FAULTS.entries()) {
    const due = ((at + 1) * 3 * count) / (FAULTS.length + 1);
    await waitUntil(
      { what: `${due} bookings`, timeoutMs: TIMEOUT_MS },
      () => ledger.keys.size >= due || undefined,
    );
    console.info(
      `  after ${ledger.keys.size} bookings: ${fault === 'leader' ? 'SIGKILL of the leader' : `${fault} of a worker`}`,
    );
    if (fault === 'leader') {
      const leader = await cluster.readiness.waitUntilLed(TIMEOUT_MS);
      await cluster.kill(leader);
      await cluster.start([leader]);
    } else {
      workers.shift()?.kill(fault);
      workers.push(startWorker());
    }
  }
}

function startWorker(...build: readonly string[]): ChildProcess {
  const url = `http://127.0.0.1:${(bank.address() as AddressInfo).port}`;
  const words = [join(import.meta.dirname, 'order-worker.ts'), url, cluster.endpoints.join(','), ...build];
  const worker = spawn(process.execPath, words, { stdio: ['ignore', 'ignore', 'inherit'] });
  processes.push(worker);
  return worker;
}

function centsOf(order: number): number {
  return 100 + order;
}

function isDeclined(order: number): boolean {
  return order % 5 === 0;
}
