import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { runIfKilled } from '../src/lib/platform/programs.ts';

export interface TemporaryDirectory extends Disposable {
  readonly path: string;
}

/** Creates a private directory for secrets. It is removed on disposal, and also if this process exits or is killed. */
export function createTemporaryDirectory(prefix: string): TemporaryDirectory {
  const path = mkdtempSync(resolve(tmpdir(), prefix));
  const stopWatcher = runIfKilled('command -p rm -rf -- "$1"', [path]);
  const remove = (): void => {
    rmSync(path, { recursive: true, force: true });
    stopWatcher();
    process.off('exit', remove);
  };
  process.on('exit', remove);
  return { path, [Symbol.dispose]: remove };
}
