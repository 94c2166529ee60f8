/** Setup of each test file under `TestRunner`. It writes synchronously, since a mutant may never yield again. */

import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { beforeAll, expect } from 'vitest';
import type { Probes } from './probes.ts';
import { runQueueMs } from './process-tree.ts';
import type { JournalLine } from './test-runner.ts';

const { mutantProbes, mutantDirectory } = globalThis as unknown as {
  readonly mutantProbes: Probes;
  readonly mutantDirectory: string;
};

// Shrinking can take minutes, and the runner needs only the failure.
fc.configureGlobal({ ...fc.readConfigureGlobal(), endOnFailure: true });
mutantProbes.reset();
append({ started: expect.getState().testPath!, pid: process.pid });
beforeAll(() => {
  const startMs = ownTimeMs();
  return () => append({ durationMs: Math.round(ownTimeMs() - startMs) });
});

function ownTimeMs(): number {
  return performance.now() - runQueueMs(process.pid);
}

function append(line: JournalLine): void {
  appendFileSync(join(mutantDirectory, 'journal'), `${JSON.stringify(line)}\n`);
}
