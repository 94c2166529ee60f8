/**
 * `npm run stress -- large-data [--gb 8] [--memory-gib 4] [--in-memory] [--restart-only]`: fills a node with documents of 2 KB
 * and three indexes. It restarts, serves an empty follower beside writes, and is backed up and restored. Each node sees a
 * host with that much memory. Nothing enforces it, so the run fails if a node's peak is higher.
 */

import { spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { insertOrders, orderAt } from '../../../bench/benchmarks/large-store.ts';
import { usageOf } from '../../../bench/measure/usage.ts';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { KvorumTarget } from '../../../bench/targets/kvorum.ts';
import { joinNode } from '../../../cluster/join-node.ts';
import { fetchStatus } from '../../../cluster/node-http.ts';
import { programPath } from '../../../cluster/spawn-process.ts';
import { assert, present } from '../../../src/lib/base/assert.ts';
import { sizeText } from '../../../src/lib/text/size.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const NOTE_LENGTH = 1_900;
const DOCUMENT_BYTES = JSON.stringify(orderAt(1_000_000, NOTE_LENGTH)).length;
const SAMPLES = 1_000;
const TIMEOUT_MS = 3_600_000;
/** Pause between the writes beside the catch-up. */
const WRITE_PAUSE_MS = 10;

const flags = scriptFlags('stress -- large-data', {
  gb: { type: 'string', default: '8' },
  'memory-gib': { type: 'string', default: '4' },
  'in-memory': { type: 'boolean', default: false },
  'restart-only': { type: 'boolean', default: false },
  port: { type: 'string', default: '27920' },
});
const count = 1_000 * Math.ceil((Number(flags.gb) * 1e6) / DOCUMENT_BYTES);
const memoryMib = 1_024 * Number(flags['memory-gib']);
const directory = temporaryDirectory();
const preload = join(directory, 'preload.cjs');
const environment = { NODE_OPTIONS: `--require ${JSON.stringify(preload)}` };

provideMemory(1);
const nodeFlags = flags['in-memory'] ? [] : ['--values-on-disk'];
const target = await KvorumTarget.create({ firstPort: Number(flags.port), size: 1, nodeFlags, environment });
const { cluster } = target;
try {
  await target.start();
  await step(
    `load ${count.toLocaleString('en')} documents`,
    () => insertOrders(target, count, NOTE_LENGTH),
    1,
  );
  console.info(`the records take ${sizeText((await target.client.status(cluster.addressOf(1))).stateBytes)}`);
  await cluster.stop([1]);
  provideMemory(flags['restart-only'] ? 1 : 2);
  await step('restart', () => startAndRead(1), 1);
  if (!flags['restart-only']) {
    await catchUp();
    await backUpAndRestore();
  }
} finally {
  await target.stop();
}

/** Sets the memory that processes see from their next start on, and makes commands print their peak. */
function provideMemory(members: number): void {
  const lines = [
    `process.constrainedMemory = () => ${members * memoryMib * 2 ** 20};`,
    "if (process.argv.includes('backup')) process.on('exit', () => console.info(`peak of the command: ${process.resourceUsage().maxRSS >> 10} MiB`));",
  ];
  writeFileSync(preload, lines.join('\n'));
}

async function step(name: string, run: () => Promise<unknown>, ...ids: readonly number[]): Promise<void> {
  const beganMs = performance.now();
  await run();
  const peaks = ids.map((id) =>
    Math.round(present(usageOf([target.pidOf(id) ?? 0]), 'the node runs').peakRssMib),
  );
  const memory = peaks.map((mib, at) => `, n${ids[at]} has had ${mib} MiB`).join('');
  console.info(`${name}: ${Math.round((performance.now() - beganMs) / 1_000)} s${memory}`);
  if (peaks.some((mib) => mib > memoryMib)) process.exitCode = 1;
}

async function startAndRead(id: number): Promise<void> {
  await cluster.start([id]);
  const orders = await target.client.collections.open('orders', { timeoutMs: TIMEOUT_MS });
  for (let at = 0; at < count; at += Math.ceil(count / SAMPLES)) {
    const order = orderAt(at, NOTE_LENGTH);
    assert(
      JSON.stringify(await orders.get(order.id)) === JSON.stringify(order),
      'a document is as it was written',
    );
  }
}

async function catchUp(): Promise<void> {
  const orders = await target.client.collections.open('orders');
  const { revision } = await target.client.kv.put('mark', '');
  const id = await joinNode(cluster, { wantsVote: false, timeoutMs: TIMEOUT_MS });
  const durationMs: number[] = [];
  await step(
    'catch-up',
    async () => {
      while (((await fetchStatus(cluster.addressOf(id)))?.revision ?? 0) < revision) {
        for (let left = 100; left > 0; left--) {
          const beganMs = performance.now();
          await orders.increment(orderAt((durationMs.length * 7_919) % count, 0).id, 'customer', 0);
          durationMs.push(performance.now() - beganMs);
          await sleep(WRITE_PAUSE_MS);
        }
      }
    },
    1,
    id,
  );
  console.info(
    `${durationMs.length} writes beside it, the slowest in ${Math.round(Math.max(...durationMs))} ms`,
  );
  await cluster.stop([id]);
  await target.client.members.remove(id);
  rmSync(cluster.directory.dataPath(id), { recursive: true });
}

async function backUpAndRestore(): Promise<void> {
  const file = join(directory, 'large.backup');
  const backup = (...words: readonly string[]): Promise<void> => {
    const env = { ...process.env, ...environment, KVORUM_ENDPOINTS: cluster.addressOf(1) };
    const { status } = spawnSync(process.execPath, [programPath(), 'backup', ...words], {
      env,
      stdio: 'inherit',
    });
    assert(status === 0, 'the command succeeds');
    return Promise.resolve();
  };
  await step('backup', () => backup('save', file), 1);
  await cluster.stop([1]);
  rmSync(cluster.directory.dataPath(1), { recursive: true });
  await step('restore, start and check', () => backup('drill', file, '--check'));
}
