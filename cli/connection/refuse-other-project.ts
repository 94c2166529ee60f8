import { StoreError } from '../../src/lib/base/errors.ts';
import { accessOf } from './access-flags.ts';
import { connectTo } from './connect-to.ts';
import type { DataFlags } from './data-command.ts';

/** Timeout in ms of the check of a cluster that was running, whose nodes may be paused. They are on this host. */
const TIMEOUT_MS = 1_000;

/**
 * Checks whose cluster responds at a project's endpoints. Call it before passing them to another process or to an HTTP
 * client, which cannot check them.
 *
 * @throws StoreError CONFIG_INVALID; CLUSTER_MISMATCH or UNREACHABLE if something else has the project's ports
 */
export async function refuseOtherProject(flags: DataFlags): Promise<void> {
  if (flags.target.project === undefined) return;
  const options = { ...accessOf(flags), onConnection: () => undefined };
  await using client = await connectTo(flags.target, options);
  const reports = await client.statusAll({
    timeoutMs: flags.target.project.isRunning ? TIMEOUT_MS : flags.timeout,
  });
  if (reports.some((report) => 'status' in report)) return;
  for (const report of reports)
    if ('error' in report && report.error instanceof StoreError && report.error.reason === 'other-project')
      throw report.error;
}
