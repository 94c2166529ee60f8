/**
 * Simulates clusters that use collections under all faults: indexes must always equal the documents, and of racing
 * inserts of one e-mail address exactly one must win.
 *
 * `npm run stress -- collections [--seeds N --seed FIRST --jobs N]`
 *
 * In some seeds a long outage prevents any backfill. They are checked too, but the run continues until
 * `--seeds` seeds have had a backfill of at least three steps that overlapped writes.
 */

import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { OVERLAPPED_BACKFILL } from '../../../src/testing/simulation/checkers/collection/backfill-coverage.ts';
import { COLLECTION_SITUATIONS } from '../../../src/testing/simulation/reports/situations.ts';
import type { RunResult } from '../../../src/testing/simulation/run.ts';
import { runCollectionSeed } from './run-collection-seed.ts';

/** Minimum number of seeds for the check that every situation has occurred. */
const COVERAGE_FROM_SEEDS = 100;
/** The run gives up after this many times the requested seeds. */
const ATTEMPTS_PER_SEED = 3;
const PROGRESS_EVERY_SEEDS = 50;

if (isMainThread) await main();
else parentPort?.on('message', (seed: number) => parentPort?.postMessage(runCollectionSeed(seed), []));

async function main(): Promise<void> {
  const flags = scriptFlags('stress -- collections', {
    seeds: { type: 'string', default: '500' },
    seed: { type: 'string', default: '1' },
    jobs: { type: 'string', default: String(availableParallelism()) },
  });
  const [wanted, first] = [Number(flags.seeds), Number(flags.seed)];
  const results: RunResult[] = [];
  const seedsWith = (name: string): number => results.filter(({ marks }) => name in marks).length;
  const failures = (): number => results.filter(({ failure }) => failure !== undefined).length;
  const summary = (): string =>
    `${results.length} seeds, ${seedsWith(OVERLAPPED_BACKFILL)} with backfills, ${failures()} failed, in ${Math.round(process.uptime())} s`;
  let next = first;
  const runWorker = async (): Promise<void> => {
    const worker = new Worker(new URL(import.meta.url), {
      resourceLimits: { maxYoungGenerationSizeMb: 192 },
    });
    while (
      seedsWith(OVERLAPPED_BACKFILL) + failures() < wanted &&
      next < first + ATTEMPTS_PER_SEED * wanted
    ) {
      worker.postMessage(next++, []);
      const [result] = (await once(worker, 'message')) as [RunResult];
      results.push(result);
      if (result.failure !== undefined) {
        console.error(result.failure.stack ?? result.failure.detail);
        console.error(`Replay: npm run stress -- collections --seed ${result.seed} --seeds 1 --jobs 1`);
      }
      if (results.length % PROGRESS_EVERY_SEEDS === 0) console.error(summary());
    }
    await worker.terminate();
  };
  await Promise.all(Array.from({ length: Number(flags.jobs) }, runWorker));
  console.info(`${'SITUATION'.padEnd(46)}${'SEEDS'.padStart(7)}${'TIMES'.padStart(9)}`);
  const faults = new Set(
    results.flatMap(({ marks }) => Object.keys(marks)).filter((name) => name.startsWith('fault: ')),
  );
  for (const name of [
    ...[...faults].sort(),
    'snapshot installed',
    'backfill stopped for lack of space',
    ...COLLECTION_SITUATIONS,
  ]) {
    const times = results.reduce((sum, { marks }) => sum + (marks[name] ?? 0), 0);
    console.info(`${name.padEnd(46)}${String(seedsWith(name)).padStart(7)}${String(times).padStart(9)}`);
  }
  console.info(summary());
  const never =
    wanted < COVERAGE_FROM_SEEDS ? [] : COLLECTION_SITUATIONS.filter((name) => seedsWith(name) === 0);
  if (never.length > 0) console.error(`Never occurred: ${never.join(', ')}`);
  if (failures() > 0 || never.length > 0 || seedsWith(OVERLAPPED_BACKFILL) < wanted) process.exitCode = 1;
}
