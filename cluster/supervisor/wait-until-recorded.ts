import { readFileSync } from 'node:fs';
import { tryOr } from '../../src/lib/base/try-or.ts';
import { isPidUnused } from '../../src/lib/platform/process-identity.ts';

/** Passes a {@link ProcessLaunch} to a process of a local cluster, as JSON. */
export const LAUNCH_VARIABLE = 'KVORUM_LAUNCH';

export interface ProcessLaunch {
  readonly parentPid: number;
  /** The PID file of the new process. */
  readonly path: string;
  /** Random ID that the PID file will contain. An outdated file may have the same pid. */
  readonly launchId: string;
}

const POLL_INTERVAL_MS = 10;

/** Blocks until the PID file names this process. Exits if the parent dies first, since no command could find this process. */
export function waitUntilRecorded(): void {
  const launch = process.env[LAUNCH_VARIABLE];
  if (launch === undefined) return;
  delete process.env[LAUNCH_VARIABLE];
  const { parentPid, path, launchId } = JSON.parse(launch) as ProcessLaunch;
  for (;;) {
    // Both checks are needed: Windows never changes `ppid`, and elsewhere a dead parent keeps its pid until it is
    // reaped.
    const isOrphan = process.ppid !== parentPid || isPidUnused(parentPid);
    if (tryOr(() => readFileSync(path, 'utf8'), '').includes(launchId)) return;
    if (isOrphan) process.exit(1);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, POLL_INTERVAL_MS);
  }
}
