import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Measurements } from '../benchmark.ts';
import { median } from '../measure/statistics.ts';

const run = promisify(execFile);
const WRITER = fileURLToPath(new URL('../measure/synced-writer.ts', import.meta.url));

/**
 * Measures the disk that the stores use. Three processes write and fdatasync concurrently. Each measurement is the
 * median of the three.
 */
export async function measureDisk(bytes: number, durationMs: number): Promise<Measurements> {
  const directory = await mkdtemp(join(tmpdir(), 'kvorum-bench-disk-'));
  try {
    const each = await Promise.all(
      [1, 2, 3].map(async (file): Promise<Measurements> => {
        const args = [WRITER, join(directory, String(file)), String(bytes), String(durationMs)];
        const { stdout } = await run(process.execPath, args);
        return JSON.parse(stdout) as Measurements;
      }),
    );
    const names = Object.keys(each[0] ?? {});
    return Object.fromEntries(names.map((name) => [name, median(each.flatMap((one) => one[name] ?? []))]));
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
