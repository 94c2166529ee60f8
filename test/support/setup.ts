import fc from 'fast-check';
import { afterAll, beforeEach, expect } from 'vitest';
import { forgetWarnings } from '../../src/lib/process/warn-once.ts';
import { equalBytes } from './equal-bytes.ts';
import { directoryCleanup } from './temporary-directory.ts';

fc.configureGlobal({ seed: Number(process.env['SEED']) });
forgetWarnings();

// All files in a worker share `expect`, and each file runs this setup, so the tester is added only once.
const worker = globalThis as { expectsEqualBytes?: true };
if (worker.expectsEqualBytes === undefined) {
  expect.addEqualityTesters([equalBytes]);
  worker.expectsEqualBytes = true;
}

// Cleanup hooks run in reverse order, so these run last. Concurrent tests keep their directories until the file is done.
afterAll(directoryCleanup());
beforeEach(({ task, onTestFinished }) => {
  if (task.concurrent !== true) onTestFinished(directoryCleanup());
});
