import { mkdtempSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** A process that was just killed may still be writing. */
const REMOVAL = { recursive: true, force: true, maxRetries: 3 };

/** Directories that await removal, oldest first. */
const directories: string[] = [];

// Stress programs run without vitest, and so without the hooks in setup.ts.
process.once('exit', () => directories.forEach(remove));

/**
 * Creates an empty directory. It is removed after the current test; after the test file if no test is running; and on
 * process exit without vitest. Removal follows all other cleanup hooks, so these can stop processes that use it.
 */
export function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'kvorum-'));
  directories.push(directory);
  return directory;
}

/** Runs `body` with a new directory and removes it immediately afterwards, for tests that need many. */
export async function inTemporaryDirectory<T>(body: (directory: string) => Promise<T>): Promise<T> {
  const directory = temporaryDirectory();
  try {
    return await body(directory);
  } finally {
    remove(directory);
  }
}

/** Returns a function that removes the directories created between this call and its own. */
export function directoryCleanup(): () => Promise<void> {
  const first = directories.length;
  return async () => {
    for (const directory of directories.splice(first)) {
      // Windows may not remove an open file, so streams must be able to finish closing meanwhile.
      if (process.platform === 'win32') await rm(directory, REMOVAL);
      else remove(directory);
    }
  };
}

function remove(directory: string): void {
  rmSync(directory, REMOVAL);
}
