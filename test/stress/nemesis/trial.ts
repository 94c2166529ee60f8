import { mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import type { LocalCluster } from '../../../cluster/local-cluster.ts';
import { SeededRandom } from '../../../src/lib/base/seeded-random.ts';
import { checkAll, readAll } from './aftermath.ts';
import { Arena, type ArenaOptions } from './arena.ts';
import { Recorder } from './history.ts';
import { checkUnchangedDocuments, storeUnchangedDocuments } from './unchanged-documents.ts';
import { appendWorkload } from './workloads/append.ts';
import { counterWorkload } from './workloads/counter.ts';
import { documentsWorkload } from './workloads/documents.ts';
import { registerWorkload } from './workloads/register.ts';
import { setWorkload } from './workloads/set.ts';
import { Watchers } from './workloads/watchers.ts';
import { startWorkloads } from './workloads/workload.ts';

export interface TrialOptions extends Omit<ArenaOptions, 'path' | 'fakes'> {
  readonly name: string;
  /** Command that repeats this run. */
  readonly again: string;
  /** Directory for the history and the logs; undefined for a new temporary directory. */
  readonly out: string | undefined;
  /** Calls per second, of all clients together. */
  readonly rate: number;
  /** Finds errors in what the nodes have logged. */
  readonly findFailures?: (cluster: LocalCluster) => readonly string[];
}

export interface Trial {
  readonly arena: Arena;
  readonly recorder: Recorder;
  readonly random: SeededRandom;
  /** Problems found so far. The first problem ends the trial. */
  readonly problems: string[];
}

/**
 * Runs a cluster under load while `harm` repeatedly damages it, then checks that every guarantee held. Returns the exit
 * status.
 */
export async function runTrial(
  options: TrialOptions,
  harm: (trial: Trial) => Promise<void>,
): Promise<number> {
  const { name, out, again } = options;
  const path = out === undefined ? mkdtempSync(join(tmpdir(), `kvorum-${name}-`)) : resolve(out);
  mkdirSync(path, { recursive: true });
  const arena = await Arena.create({ ...options, path, fakes: false });
  try {
    await arena.start();
    const problems = await runAndCheck(arena, options, path, harm);
    for (const problem of problems) console.info(`PROBLEM: ${problem}`);
    const successMessage = 'nothing that was acknowledged was lost, and no answer was wrong';
    console.info(problems.length === 0 ? successMessage : `${problems.length} problems`);
    console.info(`history and logs: ${path}; again: ${again}`);
    return problems.length === 0 ? 0 : 1;
  } finally {
    await arena.close();
  }
}

async function runAndCheck(
  arena: Arena,
  { seed, rate, findFailures = (): readonly string[] => [] }: TrialOptions,
  path: string,
  harm: (trial: Trial) => Promise<void>,
): Promise<readonly string[]> {
  const { cluster } = arena;
  const recorder = new Recorder(join(path, 'history.jsonl'));
  const watchers = new Watchers(() => cluster.endpoints, 1);
  const problems: string[] = [];
  await storeUnchangedDocuments(cluster);
  const workloads = [
    registerWorkload(5),
    appendWorkload(3),
    setWorkload(4),
    counterWorkload(4),
    documentsWorkload(2),
  ];
  const load = startWorkloads(workloads, {
    endpoints: () => cluster.endpoints,
    recorder,
    seed,
    rate,
    onFailure: (error) => problems.push(`a workload failed: ${String(error)}`),
  });
  await harm({ arena, recorder, problems, random: new SeededRandom(seed) });
  await load.stop();
  const aftermath = await readAll(cluster, recorder.operations, watchers);
  problems.push(...(await checkUnchangedDocuments(cluster)));
  await arena.close();
  problems.push(
    ...checkAll({ operations: recorder.operations, ownKeys: [] }, aftermath, watchers, (line) =>
      console.info(line),
    ),
    ...findFailures(cluster),
  );
  await recorder.close();
  const count = (outcome: string): number =>
    recorder.operations.filter((each) => each.outcome === outcome).length;
  console.info(`${count('ok')} answers, ${count('unknown')} of unknown outcome`);
  return problems;
}
