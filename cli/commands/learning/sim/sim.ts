import { randomInt } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { type Command, InvalidArgumentError, Option } from 'commander';
import {
  partialPartitions,
  runPartition,
  singleLinks,
  symmetricSplits,
} from '../../../../src/testing/simulation/faults/partitions.ts';
import { runSeed, type RunOptions, type RunResult } from '../../../../src/testing/simulation/run.ts';
import { FAULT_KINDS, type FaultKind } from '../../../../src/testing/simulation/swarm.ts';
import { simulateSale } from '../../../../src/testing/simulation/workloads/sale.ts';
import { context } from '../../../context.ts';
import { wholeParser } from '../../../input/parsers.ts';
import { EXIT } from '../../../output/exit-status.ts';
import { addExamples } from '../../../output/help-page.ts';
import { note, print, printJson, printTable } from '../../../output/output.ts';
import { drawTimeline } from './draw-timeline.ts';
import { explainFailure, replayOf } from './failure.ts';
import { replayFile } from './replay.ts';
import { printCoverage, runManySeeds } from './run-many-seeds.ts';
import { loadSubject, type SubjectOf } from './subject.ts';

interface SimFlags {
  readonly seed?: number;
  readonly seeds: number;
  readonly nodes?: number;
  readonly seconds: number;
  readonly steps?: number;
  readonly faults: readonly FaultKind[];
  readonly jobs: number;
  readonly test?: string;
  readonly shapes?: boolean;
  readonly shoppers?: number;
  readonly replay?: string;
  readonly canary?: boolean;
  readonly json?: boolean;
}

/** The flags that describe an ordinary run. The fixed scenarios use none of them. */
const RUN_FLAGS = ['nodes', 'seconds', 'steps', 'faults', 'jobs', 'test', 'canary'];

const HELP = `The seed determines everything in a run: the faults and their timing, what clients do, and how fast disks
and links are. Raft's safety properties are checked after every turn. Then the faults stop, and the
cluster must recover. Finally, the run checks linearizability, exactly-once writes, watches, the
registry and the shop's records.

With many seeds, the checks are tested first: they must detect disks that acknowledge writes before they are
durable. One seed in a hundred is run twice and must give the same result. In 1,000 runs or more, every
named situation must occur.

Faults: ${FAULT_KINDS.join(', ')}

Exit status: 0 all invariants held, 1 one was violated, 2 bad usage.`;

const NODES = 5;

const STOCK_UNITS = 100;
const KILLS = 20;

/**
 * Adds `kvorum sim`, the deterministic simulation of whole clusters under a virtual clock, with fault injection. For
 * one seed it draws a timeline; for many it prints totals.
 */
export function addSimCommand(program: Command): void {
  addExamples(
    program
      .command('sim')
      .description('Simulate clusters with faults and check invariants')
      .option(
        '--seed <n>',
        'seed of the run, or of the first of many (default: random)',
        wholeParser(0, Number.MAX_SAFE_INTEGER),
      )
      .option('--seeds <count>', 'number of runs', wholeParser(1, 1e9), 1)
      .option('--nodes <n>', '1 to 9 (default: derived from the seed, 1 to 7)', wholeParser(1, 9))
      .option('--seconds <n>', 'virtual seconds with faults', wholeParser(1, 86_400), 60)
      .option('--steps <n>', 'stop the faults after at most this many node turns', wholeParser(1, 1e9))
      .addOption(
        new Option('--faults <list>', 'only these kinds of faults, separated by commas; or none')
          .argParser(faultList)
          .default(FAULT_KINDS, 'all'),
      )
      .option('--jobs <n>', 'worker threads for multiple runs', wholeParser(1, 256), availableParallelism())
      .option(
        '--test <file>',
        'simulate a custom state machine: a module that exports `simulation` (see src/docs/guides/testing.md)',
      )
      .addOption(
        new Option(
          '--shapes',
          'instead, simulate every shape of network partition of five nodes, each with --seeds seeds',
        ).conflicts(RUN_FLAGS),
      )
      .addOption(
        new Option(
          '--shoppers <count>',
          'instead, simulate a sale of 100 units to this many shoppers, while 20 leaders are killed',
        )
          .argParser(wholeParser(100, 1e6))
          .conflicts([...RUN_FLAGS, 'seeds', 'shapes']),
      )
      .addOption(
        new Option(
          '--replay <file>',
          'instead, replay a run saved by `kvorum play`, and print what happens',
        ).conflicts([
          'seed',
          'seeds',
          'nodes',
          'seconds',
          'steps',
          'faults',
          'jobs',
          'shapes',
          'shoppers',
          'canary',
        ]),
      )
      .option('--canary', 'use disks that acknowledge writes before they are durable: the run must fail')
      .option('--json'),
    [
      'npx kvorum sim --seed 7 --nodes 5',
      'npx kvorum sim --seed 1 --seeds 10000 --nodes 5',
      'npx kvorum sim --seed 7 --faults crash,partition',
      'npx kvorum sim --shoppers 10000',
      'npx kvorum sim --replay ./run.txt',
    ],
    HELP,
  ).action(async (flags: SimFlags) => {
    if (await simulate(flags)) context().setExitStatus(EXIT.notFoundOrFalse);
  });
}

/** Runs what the flags ask for. Resolves to whether a check failed. */
async function simulate(flags: SimFlags): Promise<boolean> {
  const { seeds, jobs, json = false, faults, test, shapes, shoppers, replay, ...others } = flags;
  const { seed = randomInt(2 ** 31), ...rest } = others;
  if (shapes === true) return simulateShapes(seed, seeds, json);
  if (shoppers !== undefined) return simulateShoppers(seed, shoppers, json);
  const subjectOf = await loadSubject(test);
  if (replay !== undefined) return replayFile(replay, subjectOf, { json });
  const chosen = faults === FAULT_KINDS ? {} : { faults };
  const options: RunOptions = { seed, ...rest, ...chosen };
  if (seeds === 1) return simulateOne(options, json, test, subjectOf);
  return runManySeeds(options, { seeds, jobs, json, test, subjectOf });
}

function simulateOne(
  options: RunOptions,
  json: boolean,
  test: string | undefined,
  subjectOf: SubjectOf,
): boolean {
  const startedMs = performance.now();
  const result = runSeed({ ...options, timeline: true }, subjectOf);
  const wallMs = performance.now() - startedMs;
  const { timeline, ...outcome } = result;
  if (json) {
    printJson({
      ...outcome,
      failure: outcome.failure ?? null,
      wallMs,
      replay: replayOf(options, test),
      samples: timeline?.samples,
    });
  } else {
    drawTimeline(result, context().stdout.columns ?? 100);
    printCoverage(result.marks);
    summary(result, wallMs);
  }
  if (result.failure !== undefined) explainFailure(options, result, test);
  return result.failure !== undefined;
}

function summary(result: RunResult, wallMs: number): void {
  const { seed, nodes, turns, events, operations, simulatedMs, trace } = result;
  const times = Math.round(simulatedMs / wallMs);
  print('');
  print(
    `seed ${seed}: ${nodes} nodes, ${(simulatedMs / 1000).toFixed(1)} virtual seconds in ${Math.round(wallMs)} ms (${times} times real time), ` +
      `${turns} turns, ${events} events, ${operations} calls, trace ${trace}`,
  );
  if (result.failure === undefined) print('All invariants held.');
}

function faultList(text: string): readonly FaultKind[] {
  if (text === 'none') return [];
  if (text === 'all') return FAULT_KINDS;
  return text.split(',').map((word) => {
    const kind = FAULT_KINDS.find((known) => known === word.trim());
    if (kind === undefined)
      throw new InvalidArgumentError(`There is no fault ${word}. Choose from ${FAULT_KINDS.join(', ')}.`);
    return kind;
  });
}

/** Simulates every network partition of five nodes, each with `seeds` seeds. Returns whether any run failed. */
function simulateShapes(firstSeed: number, seeds: number, json: boolean): boolean {
  const startedMs = performance.now();
  const shapes = [...symmetricSplits(NODES), ...singleLinks(NODES), ...partialPartitions(NODES)];
  let failed = 0;
  let simulatedMs = 0;
  for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
    for (const links of shapes) {
      const result = runPartition({ seed, nodes: NODES, links });
      simulatedMs += result.simulatedMs;
      if (result.failure === undefined) continue;
      failed++;
      note(`Seed ${seed}, cut ${links.map((link) => link.join('>')).join(' ')}: ${result.failure.detail}`);
    }
  }
  const wallMs = performance.now() - startedMs;
  const summary = {
    shapes: shapes.length,
    seeds,
    failed,
    simulatedHours: simulatedMs / 3.6e6,
    wallSeconds: wallMs / 1000,
  };
  if (json) printJson(summary);
  else {
    print(
      `${shapes.length} shapes of partitions, ${seeds} seeds of each, ${failed} runs failed: ` +
        `${summary.simulatedHours.toFixed(1)} simulated hours in ${summary.wallSeconds.toFixed(1)} s`,
    );
  }
  return failed > 0;
}

/** Simulates a sale of 100 units to the given number of shoppers. Returns whether an invariant was violated. */
function simulateShoppers(seed: number, shoppers: number, json: boolean): boolean {
  const startedMs = performance.now();
  const { failure, statistics, kills, simulatedMs, calls } = simulateSale({
    seed,
    shoppers,
    pieces: STOCK_UNITS,
    kills: KILLS,
  });
  const wallSeconds = (performance.now() - startedMs) / 1000;
  if (json)
    printJson({ seed, shoppers, pieces: STOCK_UNITS, kills, ...statistics, failure: failure ?? null, calls });
  else if (statistics !== undefined) {
    const rows: readonly (readonly [string, string])[] = [
      ['shoppers', shoppers.toLocaleString('en')],
      ['leaders killed', String(kills)],
      ['pieces sold', `${statistics.sold} of ${STOCK_UNITS}`],
      ['reservations that ended unpaid', String(statistics.expired)],
      ['payments that were paid back', String(statistics.refunded)],
      ['shoppers who paid twice', String(statistics.overcharged)],
    ];
    printTable(['SALE', ''], rows);
    print('');
    print(
      `seed ${seed}: ${(simulatedMs / 1000).toFixed(1)} virtual seconds in ${wallSeconds.toFixed(1)} s, ${calls} calls. All invariants held.`,
    );
  }
  if (failure === undefined) return false;
  note(
    `An invariant was violated after ${(failure.atMs / 1000).toFixed(1)} virtual seconds: ${failure.detail}`,
  );
  note(`Replay: npx kvorum sim --shoppers ${shoppers} --seed ${seed}`);
  return true;
}
