import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { programPath } from '../../cluster/spawn-process.ts';
import type { Measurements, Benchmark } from '../benchmark.ts';
import { exitedChildrenCpuSeconds } from '../measure/usage.ts';
import { KvorumTarget } from '../targets/kvorum.ts';
import { keyOf, VALUE } from './keys.ts';

/** Number of process starts per measurement, because Linux reports CPU time in steps of 10 ms. */
const STARTS = 20;

const run = promisify(execFile);

/** Measures the CPU time of a short command, from start to exit. */
export const START_BENCHMARK: Benchmark = {
  name: 'start',
  asks: 'CPU time of `kvorum get`, and of an empty Node script',
  bars: [{ figure: 'cpuMs', over: 'node -e 0', wants: 'at most', bar: 1.6 }],
  begin: async (bench) => {
    const target = await bench.start(await KvorumTarget.create({ firstPort: bench.nextPort() }));
    const key = keyOf(0, 1);
    await target.put(key, VALUE);
    // The file that npm installs as `kvorum`.
    const program = join(dirname(programPath()), 'kvorum.cjs');
    const get = [program, 'get', key, '--endpoints', target.cluster.endpoints.join(',')];
    // The first start caches compiled code for the later starts.
    await run(process.execPath, get);
    const starts = bench.isQuick ? 1 : STARTS;
    return [
      { name: 'kvorum', measure: () => measureStarts(get, starts) },
      { name: 'node -e 0', measure: () => measureStarts(['-e', '0'], starts) },
    ];
  },
};

async function measureStarts(args: readonly string[], starts: number): Promise<Measurements> {
  const before = exitedChildrenCpuSeconds();
  for (let at = 0; at < starts; at++) await run(process.execPath, args);
  return { cpuMs: ((exitedChildrenCpuSeconds() - before) * 1000) / starts };
}
