import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

/** Garbage is collected, and the peak updated, whenever the memory exceeds the peak by this much. */
const RESOLUTION_MIB = 12;

/** Measures the most memory that other processes keep reachable, in the heap and in buffers. Garbage does not count. */
export class MemoryGauge {
  readonly #directory = temporaryDirectory();
  /** Start the processes with these variables. */
  readonly environment: Readonly<Record<string, string>>;

  constructor() {
    const preload = join(this.#directory, 'preload.cjs');
    writeFileSync(
      preload,
      `if (require('worker_threads').isMainThread) {
        require('v8').setFlagsFromString('--expose-gc');
        const [gc, fs, file] = [require('vm').runInNewContext('gc'), require('fs'), __dirname + '/' + process.pid];
        const used = () => { const { heapUsed, external } = process.memoryUsage(); return (heapUsed + external) / 2 ** 20; };
        let peak = 0;
        setInterval(() => {
          if (fs.existsSync(file) && used() < peak + ${RESOLUTION_MIB}) return;
          gc(), gc();
          peak = Math.max(fs.existsSync(file) ? peak : 0, used());
          fs.appendFileSync(file, Math.round(peak) + ' ');
        }, 250).unref();
      }`,
    );
    this.environment = { NODE_OPTIONS: `--require ${JSON.stringify(preload)}` };
  }

  /** Returns a process's peak in MiB since the last call. */
  async takePeak(pid: number | undefined): Promise<number> {
    const file = join(this.#directory, String(pid));
    const text = await until(
      'a measurement',
      () => (existsSync(file) && readFileSync(file, 'utf8')) || undefined,
    );
    rmSync(file);
    return Math.max(...text.split(' ').map(Number));
  }
}
