import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Measurements, Benchmark } from '../benchmark.ts';

const run = promisify(execFile);
const SIMULATED_TIME = fileURLToPath(new URL('../measure/simulated-time.ts', import.meta.url));
const WARM_UP_MS = 10_000;
const DURATION_MS = 15_000;
/** Distance between the first seeds of two rounds, so that every round uses different seeds. */
const SEEDS_APART = 100_000;

/** Measures how fast simulated time passes. */
export const SIMULATOR_BENCHMARK: Benchmark = {
  name: 'simulator',
  asks: 'simulated time of a cluster of 5 nodes under load, with all faults and checks, on one core',
  bars: [{ figure: 'timesRealTime', wants: 'at least', bar: 600, unit: '×' }],
  begin: ({ isQuick }) => {
    let firstSeed = 1;
    const measure = async (): Promise<Measurements> => {
      const times = isQuick ? [0, 1] : [WARM_UP_MS, DURATION_MS];
      const { stdout } = await run(process.execPath, [SIMULATED_TIME, ...[firstSeed, ...times].map(String)]);
      firstSeed += SEEDS_APART;
      return JSON.parse(stdout) as Measurements;
    };
    return Promise.resolve([{ name: 'kvorum', measure }]);
  },
};
