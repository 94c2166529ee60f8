/**
 * Mutation testing: loads the sources with each mutant of this directory, and lets the random simulator search for
 * the bug without a hint. If the bug is in code that the simulator does not run, the mutant names unit tests to run instead:
 *
 * `npm run stress -- mutants [--only NAME,NAME --sample N --budgets CPU-SECONDS,… --seed N --jobs N]`
 *
 * Every mutant gets the first budget. Survivors get the next budget, and so on. A mutant that is never detected fails the
 * run, because a simulator that misses it proves nothing.
 *
 * `--sample N` runs N mutants that are marked as quick. The commit hash chooses them, so CI covers all of them over time.
 *
 * `--by partitions` runs only the partition properties, with `CASES` cases, and fails if they find too few mutants.
 * `--by client` does that for the mutants that are marked `# Client`. With `THOROUGH=1`, it must find them all.
 */

import { execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { scriptFlags } from '../../../bench/script-flags.ts';
import { IS_THOROUGH } from '../../support/cases.ts';
import { mutantEnvironment, mutantNames, readMutant } from './mutant.ts';
import { nodesFor, scoredMutants, seekViolation } from './partition-score.ts';
import { runTests } from './run-tests.ts';
import type { SearchResult } from './seek.ts';

interface MutantResult extends SearchResult {
  readonly name: string;
}

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
/** A seed takes about a second. A seed that takes this long is considered to hang. */
const ENDLESS_SECONDS = 30;
const PARTITION_SCORE_MIN = 0.75;

const flags = scriptFlags('stress -- mutants', {
  by: { type: 'string' },
  only: { type: 'string' },
  sample: { type: 'string' },
  // The rarest bugs appear in one of several thousand seeds.
  budgets: { type: 'string', default: '10,60,1500' },
  seed: { type: 'string', default: '1' },
  jobs: { type: 'string', default: String(availableParallelism()) },
});

/** Caches whether the correct build passes a set of tests or a seed, because many mutants are detected by the same ones. */
const passes = new Map<string, Promise<boolean>>();

if (flags.by === undefined) await main();
else if (flags.sample !== undefined) throw new Error('--by excludes --sample');
else if (flags.by === 'partitions') await scorePartitions(scoredMutants(ROOT), PARTITION_SCORE_MIN);
else if (flags.by === 'client')
  await scorePartitions(mutantNames(ROOT).filter(isForClient), IS_THOROUGH ? 1 : PARTITION_SCORE_MIN);
else throw new Error('--by takes the value partitions or client');

function isForClient(name: string): boolean {
  return nodesFor(ROOT, name) === 'virtual';
}

async function scorePartitions(scored: readonly string[], scoreMin: number): Promise<void> {
  const names = flags.only?.split(',') ?? scored;
  const survivors: string[] = [];
  await inParallel(names, async (name) => {
    const { cases, violation } = await seekViolation(nodesFor(ROOT, name), flags.seed, name);
    if (violation === undefined) survivors.push(name);
    console.info(`${name.padEnd(40)} ${String(cases).padStart(5)} cases  ${violation ?? 'NOT FOUND'}`);
  });
  for (const nodes of new Set(names.map((name) => nodesFor(ROOT, name)))) {
    console.info(`checking that ${nodes} nodes pass without a mutant`);
    const { violation } = await seekViolation(nodes, flags.seed);
    if (violation !== undefined) throw new Error(`the correct build fails too: ${violation}`);
  }
  const found = names.length - survivors.length;
  console.info(`${found} of ${names.length} mutants found`);
  if (survivors.length > 0) console.info(`not found: ${survivors.join(', ')}`);
  if (found < scoreMin * names.length) process.exitCode = 1;
}

async function main(): Promise<void> {
  const names =
    flags.only?.split(',') ??
    (flags.sample === undefined
      ? mutantNames(ROOT).filter((name) => !isForClient(name))
      : sample(Number(flags.sample)));
  if (names.some(isForClient)) throw new Error('a mutant that is marked # Client needs --by client');
  const results = new Map<string, MutantResult>();
  for (const budget of flags.budgets.split(',').map(Number)) {
    await inParallel(
      names.filter((name) => results.get(name)?.property === undefined),
      async (name) => {
        const result = await testMutant(name, budget, results.get(name));
        results.set(name, result);
        print(result);
      },
    );
    summarize([...results.values()], budget);
    if ([...results.values()].every(({ property }) => property !== undefined)) return;
  }
  process.exitCode = 1;
}

function sample(count: number): readonly string[] {
  const commit = execFileSync('git', ['rev-parse', 'HEAD'], { cwd: ROOT, encoding: 'utf8' });
  const rank = (name: string): string => createHash('sha256').update(commit).update(name).digest('hex');
  return mutantNames(ROOT)
    .filter((name) => readMutant(ROOT, name).isQuick)
    .toSorted((one, other) => rank(one).localeCompare(rank(other)))
    .slice(0, count);
}

async function inParallel(names: readonly string[], work: (name: string) => Promise<void>): Promise<void> {
  const left = [...names];
  const worker = async (): Promise<void> => {
    for (let name = left.shift(); name !== undefined; name = left.shift()) await work(name);
  };
  await Promise.all(Array.from({ length: Number(flags.jobs) }, worker));
}

function summarize(results: readonly MutantResult[], budget: number): void {
  const survivors = results.filter(({ property }) => property === undefined).map(({ name }) => name);
  const cpuSeconds = results.reduce((sum, each) => sum + each.cpuSeconds, 0);
  const found = `${results.length - survivors.length} of ${results.length} mutants found`;
  console.info(`${found}, at most ${budget} CPU seconds for each, ${Math.round(cpuSeconds)} in all`);
  if (survivors.length > 0) console.info(`not found: ${survivors.join(', ')}`);
}

/** Applies one mutant and searches for its bug. The search resumes after the seeds that were tried `before`. */
async function testMutant(
  name: string,
  budget: number,
  before: MutantResult | undefined,
): Promise<MutantResult> {
  const { tests } = readMutant(ROOT, name);
  if (tests !== undefined) {
    const ran = await runTests(ROOT, tests, name);
    const isFound = await passesOnCorrectBuild(ran, tests);
    return { name, ...ran, property: isFound ? ran.property : undefined };
  }
  const sought = await searchSeeds(Number(flags.seed) + (before?.seeds ?? 0), budget, name);
  const property = (await passesOnCorrectBuild(sought, sought.seed)) ? sought.property : undefined;
  const seeds = sought.seeds + (before?.seeds ?? 0);
  return { name, ...sought, property, seeds, cpuSeconds: sought.cpuSeconds + (before?.cpuSeconds ?? 0) };
}

/**
 * Whether the correct build passes the tests or the seed that failed. Otherwise the failure proves nothing about the mutant.
 */
async function passesOnCorrectBuild(
  { property }: SearchResult,
  by: readonly string[] | number | undefined,
): Promise<boolean> {
  if (property === undefined || by === undefined) return false;
  const known = passes.get(String(by)) ?? passesWithoutBug(by);
  passes.set(String(by), known);
  return known;
}

async function passesWithoutBug(by: readonly string[] | number): Promise<boolean> {
  const ran = typeof by === 'number' ? await searchSeeds(by, 0) : await runTests(ROOT, by);
  if (ran.property !== undefined) console.info(`the correct build fails too: ${ran.property}`);
  return ran.property === undefined;
}

/** Runs a search in a separate process. A mutant may make a run hang, which counts as detected. */
async function searchSeeds(first: number, budget: number, mutant?: string): Promise<SearchResult> {
  const file = fileURLToPath(new URL('seek.ts', import.meta.url));
  const child = spawn(process.execPath, [file, String(first), String(budget)], {
    env: { ...process.env, ...mutantEnvironment(mutant) },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  const seeds: number[] = [];
  let begunAt = 0;
  child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    seeds.push(...text.trim().split('\n').map(Number));
    begunAt = cpuSecondsOf(child.pid);
  });
  let isEndless = false;
  const watch = setInterval(() => {
    isEndless ||= cpuSecondsOf(child.pid) - begunAt > ENDLESS_SECONDS;
    if (isEndless) child.kill('SIGKILL');
  }, 1_000);
  const [code] = (await once(child, 'close')) as [number | null];
  clearInterval(watch);
  if (code === 0) return JSON.parse(output) as SearchResult;
  if (!isEndless) throw new Error(`the search ended with ${code}, at seed ${seeds.at(-1)}`);
  const cpuSeconds = begunAt + ENDLESS_SECONDS;
  return { property: 'no end', detail: undefined, seed: seeds.at(-1), seeds: seeds.length, cpuSeconds };
}

/** Returns the CPU seconds that a process has used; 0 if the OS does not report them. */
function cpuSecondsOf(pid: number | undefined): number {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
    return (Number(fields[11]) + Number(fields[12])) / 100;
  } catch {
    return 0;
  }
}

function print({ name, property, seed, seeds, cpuSeconds }: MutantResult): void {
  const by = seed === undefined ? property : `${property}, seed ${seed}`;
  const found = property === undefined ? 'NOT FOUND' : `found by ${by}`;
  const { description, tests } = readMutant(ROOT, name);
  const effort = `${seeds} ${tests === undefined ? 'seeds' : 'tests'}`;
  console.info(
    `${name.padEnd(30)} ${effort.padStart(12)} ${cpuSeconds.toFixed(1).padStart(7)} s  ${found}\n    ${description}`,
  );
}
