import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { text } from 'node:stream/consumers';
import { onAbort } from '../../../src/lib/process/on-abort.ts';
import { withSlashes } from '../../support/posix-paths.ts';

export interface SeedResult {
  /** The duration of each file that has finished, by its path. */
  readonly durationsMs: ReadonlyMap<string, number>;
  readonly failures: readonly Failure[];
}

interface Failure {
  readonly title: string;
  readonly message: string;
  /** The command that repeats the failure. */
  readonly replay: string;
}

/** A file's result, as test/support/file-reporter.ts writes it. */
interface FileResult {
  readonly name: string;
  readonly message?: string;
  readonly endTime: number;
  readonly assertionResults: readonly {
    readonly fullName: string;
    readonly failureMessages: readonly string[];
  }[];
}

/** Runs fast test files with one seed. Once the signal aborts, it returns the results of the files that have finished. */
export async function runWithSeed(
  root: string,
  seed: number,
  files: readonly string[],
  signal: AbortSignal,
): Promise<SeedResult> {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'kvorum-seeds-'));
  const progress = join(directory.path, 'progress');
  writeFileSync(progress, '');
  const words = ['run', '--config', 'test/vitest.config.ts', '--project', 'fast', ...files];
  const child = spawn(process.execPath, ['node_modules/vitest/vitest.mjs', ...words], {
    cwd: root,
    env: {
      ...process.env,
      SEED: String(seed),
      THOROUGH: undefined,
      TEST_PROGRESS: progress,
      TEST_REPORT: undefined,
    },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const unlisten = onAbort(signal, () => child.kill());
  const [stderr, [status]] = await Promise.all([text(child.stderr), once(child, 'exit')]);
  unlisten();

  const durationsMs = new Map<string, number>();
  const failures: Failure[] = [];
  const replayOf = (paths: readonly string[]): string => `SEED=${seed} npm test -- ${paths.join(' ')}`;
  for (const line of readFileSync(progress, 'utf8').match(/.+\n/g) ?? []) {
    const { file } = JSON.parse(line) as { readonly file?: FileResult };
    if (file === undefined) continue;
    const path = withSlashes(relative(root, file.name));
    const replay = replayOf([path]);
    durationsMs.set(path, file.endTime);
    if (file.message !== undefined) failures.push({ title: path, message: file.message, replay });
    for (const { fullName, failureMessages } of file.assertionResults)
      for (const message of failureMessages)
        failures.push({ title: `${path} > ${fullName}`, message, replay });
  }
  // An unhandled rejection or a crashed worker fails the run, but no test.
  if (status !== 0 && !child.killed && failures.length === 0)
    failures.push({ title: 'outside of the tests', message: stderr, replay: replayOf(files) });
  return { durationsMs, failures };
}
