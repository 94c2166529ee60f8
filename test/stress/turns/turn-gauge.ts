import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * Measures the most CPU time that the main thread of other processes spends without running a timer, by the scheduler of
 * Linux. That is independent of the node's own budgets, and of other load on the host.
 */
export class TurnGauge {
  readonly #directory = mkdtempSync(join(tmpdir(), 'kvorum-turns-'));
  readonly #file = join(this.#directory, 'turns');
  /** Start the processes with these variables. */
  readonly environment: Readonly<Record<string, string>>;

  constructor() {
    const preload = join(this.#directory, 'preload.cjs');
    writeFileSync(this.#file, '');
    writeFileSync(
      preload,
      `if (require('worker_threads').isMainThread) {
        const [fs, bytes] = [require('fs'), Buffer.alloc(64)];
        const schedstat = fs.openSync('/proc/thread-self/schedstat');
        let lastMs = 0;
        setInterval(() => {
          const nowMs = parseInt(bytes.toString('latin1', 0, fs.readSync(schedstat, bytes, 0, 64, 0))) / 1e6;
          if (nowMs - lastMs > 5) fs.appendFileSync(__dirname + '/turns', Math.round(nowMs - lastMs) + ' ');
          lastMs = nowMs;
        }, 2).unref();
      }`,
    );
    this.environment = {
      NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} --require ${JSON.stringify(preload)}`,
    };
  }

  /** Returns the longest turn since the last call; 0 if none took more than 5 ms. */
  takeLongestMs(): number {
    const turns = readFileSync(this.#file, 'utf8').split(' ');
    writeFileSync(this.#file, '');
    return turns.reduce((longest, ms) => Math.max(longest, Number(ms)), 0);
  }

  close(): void {
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
