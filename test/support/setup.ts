import { flushCompileCache } from 'node:module';
import * as fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, expect } from 'vitest';
import { forgetFailures } from '../../src/client/jobs/job-failure.ts';
import { forgetWarnings } from '../../src/lib/process/warn-once.ts';
import { equalBytes } from './equal-bytes.ts';
import { directoryCleanup } from './temporary-directory.ts';
import { watchLeaks } from './watch-leaks.ts';

fc.configureGlobal({ seed: Number(process.env['SEED']) });
forgetWarnings();
forgetFailures();
// Node.js would write the cache only at the worker's exit, too late for the other workers and for child processes.
beforeAll(() => flushCompileCache());

// All files in a worker share `expect`, and each file runs this setup, so the tester is added only once.
const worker = globalThis as { expectsEqualBytes?: true };
if (worker.expectsEqualBytes === undefined) {
  expect.addEqualityTesters([equalBytes]);
  worker.expectsEqualBytes = true;
}

// Cleanup hooks run in reverse order, so these run last. Concurrent tests keep their directories until the file is done.
afterAll(watchLeaks());
afterAll(directoryCleanup());
beforeEach(({ task, onTestFinished }) => {
  if (task.concurrent !== true) onTestFinished(directoryCleanup());
});
