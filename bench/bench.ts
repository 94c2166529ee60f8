/**
 * `npm run bench [-- --only NAME,… --peers NAME,… --rounds N --seconds S --rtt MS --quick --json --out DIR]` measures Kvorum's
 * performance against the peers that are installed. In one run, all stores do the same work on the same host. They take
 * turns, so a slowdown of the host affects all of them. Each threshold is evaluated against the median of the rounds.
 */

import { mkdir, writeFile } from 'node:fs/promises';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { readRelease } from '../src/lib/process/release.ts';
import { BenchRun } from './bench-run.ts';
import type { Measurements, Benchmark } from './benchmark.ts';
import { benchmarksAgainst } from './benchmarks/against.ts';
import { BENCHMARKS } from './benchmarks/all.ts';
import { overloadAgainst } from './benchmarks/overload.ts';
import { reconnectBenchmark } from './benchmarks/reconnect.ts';
import { STORE_LOAD_NAMES, storesBenchmark, type StoresOptions } from './benchmarks/stores.ts';
import { measureRounds } from './measure/turns.ts';
import { parseRtt } from './network/parse-rtt.ts';
import { onInterrupt } from './on-interrupt.ts';
import { type BenchmarkResult, meetsThresholds, evaluateBenchmark } from './report/benchmark-result.ts';
import { charts } from './report/charts.ts';
import { formatNumber } from './report/format-number.ts';
import { markdown } from './report/markdown.ts';
import { noisyHostWarning } from './report/noisy-host-warning.ts';
import { ratioTable } from './report/ratio-table.ts';
import { storeTable } from './report/store-table.ts';
import { table } from './report/table.ts';
import { scriptFlags } from './script-flags.ts';
import { builtCommit } from './targets/built-commit.ts';
import { PEER_NAMES } from './targets/peers.ts';

const ROUNDS = 5;
const SECONDS = 3;
const QUICK_MS = 300;
/** The benchmark fails if the CPU time exceeds that of the other build by more than this ratio. */
const COST_MAX = 1.1;

const flags = scriptFlags('bench', {
  only: { type: 'string' },
  peers: { type: 'string', default: PEER_NAMES.join(',') },
  /** Rounds per benchmark; by default five, or the number that the benchmark sets. */
  rounds: { type: 'string' },
  seconds: { type: 'string', default: String(SECONDS) },
  /** Round trip between the nodes of each store, in ms. */
  rtt: { type: 'string', default: '0' },
  quick: { type: 'boolean', default: false },
  out: { type: 'string', default: '.kvorum/bench' },
  json: { type: 'boolean', default: false },
  /** Commit to compare this build with, instead of other stores. In `stores`, it takes part beside them. */
  against: { type: 'string' },
  /** Overrides the highest ratio to that commit at which the benchmark still passes. */
  limit: { type: 'string' },
  /** Loads of `stores` to run; all by default. */
  loads: { type: 'string' },
  /** Whether the builds in `stores` have TLS and RBAC. */
  secured: { type: 'boolean', default: false },
});

const rttMs = parseRtt(flags.rtt);
const benchmarks = selectBenchmarks(await benchmarksFor(flags.against));
const bench = new BenchRun({
  durationMs: flags.quick ? QUICK_MS : Number(flags.seconds) * 1000,
  isQuick: flags.quick,
  rttMs,
  peers: PEER_NAMES.filter((name) => flags.peers.split(',').includes(name)),
  note,
});
onInterrupt(() => bench.stopAll());
const machine = describeHost();
note(machine);
try {
  const results: BenchmarkResult[] = [];
  for (const benchmark of benchmarks) results.push(await runBenchmark(benchmark));
  await report(results);
  if (flags.against !== undefined && !meetsThresholds(results)) process.exitCode = 1;
} finally {
  await bench.stopAll();
}

/** Returns the benchmarks that compare this build with other stores, or with the build of a commit. */
async function benchmarksFor(commit: string | undefined): Promise<readonly Benchmark[]> {
  const stores = parseStoresOptions();
  if (commit === undefined && flags.limit !== undefined) refuse('--limit needs --against');
  if (commit === undefined)
    return BENCHMARKS.map((each) => (each.name === 'stores' ? storesBenchmark(stores) : each));
  if (rttMs > 0) refuse('--rtt cannot be combined with --against');
  const limit = Number(flags.limit ?? COST_MAX);
  if (!(limit > 0)) refuse(`--limit must be a ratio such as ${COST_MAX}`);
  note(`building ${commit}, unless it is already built`);
  const built = await builtCommit(commit).catch((error: Error) => refuse(error.message));
  const other = { name: commit, ...built };
  // These benchmarks do not compare CPU time, so they run only if `--only` names them.
  const requested = [
    reconnectBenchmark(other),
    overloadAgainst(other),
    storesBenchmark({ ...stores, other: { ...other, limit } }),
  ].filter(({ name }) => flags.only?.includes(name));
  return [...benchmarksAgainst(other, limit), ...requested];
}

function parseStoresOptions(): StoresOptions {
  const loads = flags.loads?.split(',');
  if ((loads !== undefined || flags.secured) && flags.only !== 'stores')
    refuse('--loads and --secured need --only stores');
  const unknown = loads?.find((name) => !STORE_LOAD_NAMES.includes(name));
  if (unknown !== undefined) refuse(`no such load: ${unknown}. Available: ${STORE_LOAD_NAMES.join(', ')}`);
  return { loads, isSecured: flags.secured };
}

/** Returns the benchmarks that `--only` names. The default is all that can run with the given `--rtt`. */
function selectBenchmarks(all: readonly Benchmark[]): readonly Benchmark[] {
  const available = all.filter(({ supportsRtt = false }) => supportsRtt || rttMs === 0);
  const names = available.map(({ name }) => name);
  const only = flags.only?.split(',') ?? names;
  const unknown = only.find((name) => !names.includes(name));
  if (unknown !== undefined)
    refuse(`no such benchmark${rttMs > 0 ? ' with --rtt' : ''}: ${unknown}. Available: ${names.join(', ')}`);
  return available.filter(({ name }) => only.includes(name));
}

function refuse(why: string): never {
  note(why);
  process.exit(2);
}

async function runBenchmark(benchmark: Benchmark): Promise<BenchmarkResult> {
  note(`${benchmark.name}: ${benchmark.asks}`);
  const count = Number(flags.rounds ?? (flags.quick ? 1 : (benchmark.rounds ?? ROUNDS)));
  try {
    const subjects = await benchmark.begin(bench);
    const names = [...new Set(subjects.map(({ name }) => name))];
    const width = Math.max(16, ...names.map((name) => name.length + 2));
    const rounds = await measureRounds(subjects, {
      count,
      turns: benchmark.turns ?? 1,
      onMeasured: (round, name, measurements) =>
        note(`  ${round}/${count}  ${name.padEnd(width)}${formatMeasurements(measurements)}`),
    });
    return evaluateBenchmark(benchmark, names, rounds);
  } finally {
    await bench.stopExtras();
  }
}

function formatMeasurements(measurements: Measurements): string {
  return Object.entries(measurements)
    .map(([name, value]) => `${name} ${formatNumber(value)}`)
    .join('  ');
}

async function report(results: readonly BenchmarkResult[]): Promise<void> {
  const stores = storeTable(results, [{ name: 'kvorum', version: readRelease() }, ...bench.peers]);
  const ratios = results.filter(({ name }) => name === 'stores').map(ratioTable);
  const summary = [stores ?? [], ratios]
    .flat()
    .map((text) => `${text}\n\n`)
    .join('');
  await mkdir(flags.out, { recursive: true });
  await writeFile(
    join(flags.out, 'bench.json'),
    `${JSON.stringify({ machine, answers: results }, null, 2)}\n`,
  );
  await writeFile(join(flags.out, 'bench.md'), `${machine}\n\n${summary}${markdown(results)}\n`);
  for (const [name, svg] of charts(results)) await writeFile(join(flags.out, name), svg);
  console.log(flags.json ? JSON.stringify({ machine, answers: results }) : summary + table(results));
  const warning = noisyHostWarning(results);
  if (warning !== undefined) note(warning);
  note(`results, tables and charts: ${flags.out}`);
}

function describeHost(): string {
  const processors = cpus();
  const peers = bench.peers.map(({ name, version }) => `${name} ${version}`);
  const details = [`${processors.length} × ${processors[0]?.model ?? 'unknown'}`, `Node ${process.version}`];
  if (rttMs > 0) details.push(`${rttMs} ms of round trip between nodes`);
  return [...details, ...(peers.length === 0 ? ['no peer'] : peers)].join(', ');
}

function note(text: string): void {
  console.error(text);
}
