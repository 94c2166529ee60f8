/**
 * `npm run stress -- workflows [--workflows N] [--seconds S] [--port P]`: lets N workflows wait for a signal on three real
 * nodes, measures the CPU time of the nodes and the worker meanwhile, and then signals them all.
 * Exits with 1 if a waiting workflow holds a worker, if waiting costs CPU time, or if a step does not run exactly once.
 */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { exactCpuSeconds } from '../../../bench/measure/usage.ts';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { LocalCluster } from '../../../cluster/local-cluster.ts';
import { connect } from '../../../src/client/client.ts';
import { defineWorkflow } from '../../../src/client/workflows/define-workflow.ts';
import { DAY_MS } from '../../../src/lib/base/time-units.ts';
import { clusterPort } from '../../support/worker-ports.ts';

const IN_FLIGHT = 500;
const TIMEOUT_MS = 120_000;
/** CPU time that all waiting workflows may add to that of the idle processes, as a share of one core. It is about the noise. */
const EXTRA_CORES_MAX = 0.02;
const flags = scriptFlags('stress -- workflows', {
  workflows: { type: 'string', default: '100000' },
  seconds: { type: 'string', default: '20' },
  port: { type: 'string', default: String(clusterPort()) },
});
const count = Number(flags.workflows);
const seconds = Number(flags.seconds);

const path = mkdtempSync(join(tmpdir(), 'kvorum-workflows-'));
const cluster = await LocalCluster.create({ path, size: 3, firstPort: Number(flags.port) });
const cleanUp = async (): Promise<void> => {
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
  const order = client.workflow(defineWorkflow('order', { signals: { paid: true } }));
  const queue = client.queue('order');
  const calls = { handler: 0, charge: 0, ship: 0 };
  order.work(
    async (_, each) => {
      calls.handler++;
      await each.step('charge', () => {
        calls.charge++;
      });
      await each.waitFor('paid', { timeoutMs: 3 * DAY_MS });
      await each.step('ship', () => {
        calls.ship++;
      });
    },
    { concurrency: IN_FLIGHT, signals: false },
  );
  const untilWaiting = async (wanted: number): Promise<void> => {
    for (let isBusy = true; isBusy; await pause(1_000)) {
      const { ready, received, delayed } = await queue.counts();
      console.info(`  ${ready} ready, ${received} running, ${delayed} waiting`);
      isBusy = ready + received > 0 || delayed !== wanted;
    }
  };
  // The baseline has one waiting workflow, since any pending deadline makes an idle cluster record its time.
  const ids = [await order.start({})];
  await untilWaiting(1);
  const idle = await measureCores();
  while (ids.length < count) {
    const length = Math.min(IN_FLIGHT, count - ids.length);
    ids.push(...(await Promise.all(Array.from({ length }, () => order.start({})))));
  }
  await untilWaiting(count);
  const before = calls.handler;
  const waiting = await measureCores();
  const woken = calls.handler - before;
  console.info(`${count} workflows wait, and their handler was called ${woken} times meanwhile`);
  console.info(
    `CPU of three nodes and the worker: ${percent(waiting)} of a core, ${percent(idle)} with one workflow`,
  );
  while (ids.length > 0) await Promise.all(ids.splice(0, IN_FLIGHT).map((id) => order.signal(id, 'paid')));
  await untilWaiting(0);
  console.info(`after the signals: ${calls.charge} charged, ${calls.ship} shipped`);
  return woken === 0 && waiting - idle <= EXTRA_CORES_MAX && calls.charge === count && calls.ship === count;
}

/** Returns the cores that the nodes and this process use, after a pause for pending disk writes and garbage collection. */
async function measureCores(): Promise<number> {
  const pids = [process.pid, ...(await cluster.report()).flatMap(({ pid }) => pid ?? [])];
  await pause(seconds * 1_000);
  const before = exactCpuSeconds(pids);
  await pause(seconds * 1_000);
  return (exactCpuSeconds(pids) - before) / seconds;
}

function percent(cores: number): string {
  return `${(100 * cores).toFixed(2)} %`;
}
