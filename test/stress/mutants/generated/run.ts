/**
 * Mutation testing of the main path, with mutants that a program generates:
 *
 * `npm run stress -- main-path [--sample N --skip N --seed N --only TEXT,TEXT --budget SECONDS --together --minutes N]`
 *
 * First, each file of `npm test` runs once with probes, which record the mutants that it reaches. Then each mutant of the
 * sample runs against the files that reach it, the most promising first, until one fails. Survivors do not fail the run.
 *
 * `--skip` omits the first mutants of the seed's order, so that two samples share none. `--only` keeps those whose name
 * contains a text. `--budget` limits the tests of each mutant, and `--minutes` the whole run; both leave mutants undecided.
 * `--together` then plants all undecided mutants at once, so that each file runs once instead of once for each survivor.
 * The same command continues from the results in `.kvorum/mutants`.
 */

import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { scriptFlags } from '../../../../bench/script-flags.ts';
import { applyEdits, type GeneratedMutant, generateMutants, withProbes } from './generate-mutants.ts';
import { mainPathFiles } from './main-path.ts';
import { type Baseline, Results } from './results.ts';
import { type RunResult, TestRunner, TIMED_OUT } from './test-runner.ts';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));
/** A test file hangs if it takes this many times as long as with the probes, and `HANG_EXTRA_MS` more. */
const HANG_FACTOR = 2;
const HANG_EXTRA_MS = 6_000;
const BASELINE_LIMIT_MS = 300_000;
/** The time to load a test file, which its duration excludes. */
const LOAD_MS = 60;

const flags = scriptFlags('stress -- main-path', {
  sample: { type: 'string', default: '10' },
  skip: { type: 'string', default: '0' },
  seed: { type: 'string', default: '1' },
  only: { type: 'string' },
  budget: { type: 'string', default: 'Infinity' },
  together: { type: 'boolean' },
  minutes: { type: 'string', default: 'Infinity' },
});

const sources = new Map(mainPathFiles(ROOT).map((file) => [file, readFileSync(join(ROOT, file), 'utf8')]));
const mutants = [...sources].flatMap(([file, source]) => generateMutants(file, source));
const idsByFile = Map.groupBy(mutants.keys(), (id) => mutants[id]!.file);
const version = hash('sha1', JSON.stringify([[...sources], mutants, process.env['SEED'] ?? '1'])).slice(
  0,
  12,
);

await using runner = new TestRunner(ROOT, hasTime);
const tests = await runner.testFiles();
const results = new Results(ROOT, join(ROOT, '.kvorum/mutants', `${version}.jsonl`), tests);
const sample = drawSample();
console.info(`${sample.length} of ${mutants.length} mutants in ${sources.size} files, seed ${flags.seed}`);
await measureBaselines();
if (results.baselines.size === tests.length) {
  for (const mutant of sample) await testAlone(mutant);
  if (flags.together === true) await testTogether();
  report();
} else console.info(`${results.baselines.size} of ${tests.length} test files measured; repeat the command`);
// Vitest sets the status when a test fails.
process.exitCode = 0;

function drawSample(): readonly GeneratedMutant[] {
  const ranks = new Map(mutants.map((mutant) => [mutant, hash('sha1', `${flags.seed} ${mutant.name}`)]));
  const texts = flags.only?.split(',') ?? [''];
  return mutants
    .filter(({ name }) => texts.some((text) => name.includes(text)))
    .toSorted((one, other) => (ranks.get(one)! < ranks.get(other)! ? -1 : 1))
    .slice(Number(flags.skip), Number(flags.skip) + Number(flags.sample));
}

function hasTime(): boolean {
  return performance.now() < Number(flags.minutes) * 60_000;
}

async function measureBaselines(): Promise<void> {
  const probed = new Map(
    Array.from(idsByFile, ([file, ids]) => {
      const own = ids.map((id) => mutants[id]!);
      return [file, withProbes(sources.get(file)!, own, ids[0]!)];
    }),
  );
  while (hasTime() && results.baselines.size < tests.length) {
    const round = tests.filter((test) => !results.baselines.has(test));
    const { passed, failure } = await runner.run(probed, round, () => BASELINE_LIMIT_MS);
    for (const { test, reached, durationMs = 0 } of passed)
      results.addBaseline({ test, reached, durationMs });
    if (failure !== undefined)
      results.addBaseline({ test: failure.test, reached: new Set(), durationMs: 0, failure: failure.reason });
  }
}

async function testAlone(mutant: GeneratedMutant): Promise<void> {
  if (!hasTime() || results.failures.has(mutant.name)) return;
  const pending = pendingTests(mutant);
  const usedMs = costMsOf(reachingTests(mutant)) - costMsOf(pending);
  const round = withinBudget(byPromise(mutant, pending), 1_000 * Number(flags.budget) - usedMs);
  if (round.length > 0) await runWith([mutant], round);
}

/** Runs the remaining tests with all undecided mutants. A mutant counts as found only if it fails a test alone. */
async function testTogether(): Promise<void> {
  while (hasTime()) {
    const group = withoutOverlaps(sample.filter(isUndecided));
    if (group.length === 0) return;
    const pending = Map.groupBy(group.flatMap(pendingTests), (baseline) => baseline);
    const promiseOf = (baseline: Baseline): number =>
      pending.get(baseline)!.length / (costMsOf([baseline]) + 500);
    const order = [...pending.keys()].toSorted((one, other) => promiseOf(other) - promiseOf(one));
    const failure = await runWith(group, withinBudget(order, Infinity));
    if (failure !== undefined && group.length > 1) await bisect(awaiting(group, failure.test), failure.test);
  }
}

/** Searches for one of the mutants that fail a test. */
async function bisect(suspects: readonly GeneratedMutant[], test: string): Promise<void> {
  const half = suspects.slice(0, Math.ceil(suspects.length / 2));
  const hasFailed = (await runWith(half, [test])) !== undefined;
  if (suspects.length > 1 && !(hasFailed && half.length === 1))
    await bisect(hasFailed ? half : suspects.slice(half.length), test);
}

/** Runs tests with these mutants, and records what that proves. */
async function runWith(
  group: readonly GeneratedMutant[],
  round: readonly string[],
): Promise<RunResult['failure']> {
  const mutated = new Map<string, string>();
  for (const [file, own] of Map.groupBy(group, (mutant) => mutant.file)) {
    const edits = own.map(({ edit }) => edit);
    mutated.set(file, applyEdits(sources.get(file)!, edits));
  }
  const { passed, failure } = await runner.run(mutated, round, limitMsOf);
  const isShared = group.length > 1;
  for (const { name } of group)
    for (const { test } of passed)
      if (!hasPassed(name, test)) results.addRun({ mutant: name, test, isShared });
  if (failure !== undefined && !isShared) {
    results.addRun({ mutant: group[0]!.name, test: failure.test, failure: failure.reason });
    console.info(`found      ${group[0]!.name} by ${failure.test}: ${failure.reason}`);
  }
  return failure;
}

function limitMsOf(test: string): number {
  return HANG_FACTOR * results.baselines.get(test)!.durationMs + HANG_EXTRA_MS;
}

function withoutOverlaps(all: readonly GeneratedMutant[]): readonly GeneratedMutant[] {
  return all.filter((mutant, at) => !all.slice(0, at).some((earlier) => overlap(earlier, mutant)));
}

function overlap(one: GeneratedMutant, other: GeneratedMutant): boolean {
  return one.file === other.file && one.edit.start < other.edit.end && other.edit.start < one.edit.end;
}

function awaiting(group: readonly GeneratedMutant[], test: string): readonly GeneratedMutant[] {
  return group.filter((mutant) => pendingTests(mutant).some((baseline) => baseline.test === test));
}

function isUndecided(mutant: GeneratedMutant): boolean {
  return !results.failures.has(mutant.name) && pendingTests(mutant).length > 0;
}

function hasPassed(mutant: string, test: string): boolean {
  const pass = results.passOf(mutant, test);
  return pass !== undefined && (flags.together === true || pass.isShared !== true);
}

function reachingTests(mutant: GeneratedMutant): readonly Baseline[] {
  const ids = mutant.scope === undefined ? [mutants.indexOf(mutant)] : idsByFile.get(mutant.file)!;
  return [...results.baselines.values()].filter(
    ({ reached, failure }) =>
      failure === undefined && (mutant.scope === 'anywhere' || ids.some((id) => reached.has(id))),
  );
}

function pendingTests(mutant: GeneratedMutant): readonly Baseline[] {
  return reachingTests(mutant).filter(({ test }) => !hasPassed(mutant.name, test));
}

/**
 * Sorts tests by their chance to find a mutant, per second. The chance rises with a test's earlier finds, especially in
 * this file, with the share of the file that it reaches, and if its path mirrors the file's.
 */
function byPromise({ file }: GeneratedMutant, pending: readonly Baseline[]): readonly Baseline[] {
  const ids = idsByFile.get(file)!;
  const finds = Map.groupBy(results.failures, ([, { test }]) => test);
  const promiseOf = (baseline: Baseline): number => {
    const { test, reached } = baseline;
    const found = finds.get(test) ?? [];
    const foundHere = found.filter(([name]) => name.startsWith(file)).length;
    const isBeside = test.startsWith(dirname(file).replace('src', 'test'));
    const isNamesake = basename(test).startsWith(`${basename(file, '.ts')}.`);
    const share = ids.filter((id) => reached.has(id)).length / ids.length;
    const weight = 1 + found.length + 8 * foundHere + (isBeside ? 4 : 0) + (isNamesake ? 30 : 0);
    return (weight * share ** 2) / (costMsOf([baseline]) + 200);
  };
  const promises = new Map(pending.map((baseline) => [baseline, promiseOf(baseline)]));
  return pending.toSorted((one, other) => promises.get(other)! - promises.get(one)!);
}

function withinBudget(pending: readonly Baseline[], budgetMs: number): readonly string[] {
  const round: Baseline[] = [];
  for (const baseline of pending) {
    if (costMsOf(round) >= budgetMs) break;
    round.push(baseline);
  }
  return round.map(({ test }) => test);
}

function costMsOf(baselines: readonly Baseline[]): number {
  return baselines.reduce((sum, { durationMs }) => sum + durationMs + LOAD_MS, 0);
}

function report(): void {
  for (const { test, failure } of results.baselines.values())
    if (failure !== undefined) console.info(`not used, since it fails without a mutant: ${test}: ${failure}`);
  const missed = sample.filter(({ name }) => !results.failures.has(name));
  for (const mutant of missed.toSorted((one, other) => mutants.indexOf(one) - mutants.indexOf(other))) {
    const [all, pending] = [reachingTests(mutant).length, pendingTests(mutant).length];
    const outcome = pending > 0 ? 'undecided' : 'survived ';
    const files = all === 0 ? 'no test reaches it' : `${all - pending} of ${all} files passed`;
    console.info(`${outcome}  ${mutant.name} (${files})\n    ${mutant.change}`);
  }
  const undecided = missed.filter(isUndecided).length;
  const timeouts = sample.filter(({ name }) => results.failures.get(name)?.reason === TIMED_OUT).length;
  const found = `${sample.length - missed.length} found (${timeouts} by a timeout)`;
  console.info(`${found}, ${missed.length - undecided} survived, ${undecided} undecided`);
}
