import cluster from 'node:cluster';
import { hash } from 'node:crypto';
import { hostname } from 'node:os';
import { identify } from '../../lib/platform/process-identity.ts';

/**
 * Returns what the workers of one `node:cluster` primary have in common; undefined in any other process. pm2 is the
 * primary of all its applications, so their name counts too.
 */
export function primaryIdentity(): string | undefined {
  if (!cluster.isWorker) return undefined;
  const { ppid, env } = process;
  const parts = [hostname(), ppid, identify(ppid)?.startedAt, env['pm_id'] === undefined ? '' : env['name']];
  return hash('sha256', JSON.stringify(parts)).slice(0, 16);
}
