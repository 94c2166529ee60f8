/**
 * Log time stands still in a stopped cluster, a sleeping host and a backup, so credentials also expire by the cluster's
 * wall clock. That clock only refuses them: if it deleted them, one wrong date would destroy them all.
 */

import { formatTimestamp } from '../../../lib/text/timestamp.ts';
import type { At } from './machine.ts';
import { SINCE } from './since.ts';

type Credential = 'token' | 'session';

/** Returns why a credential is refused at this time; undefined if it has not expired, or has no wall-clock expiry. */
export function describeExpiry(
  what: Credential,
  expiresWallMs: number | undefined,
  wallMs: number,
): string | undefined {
  if (expiresWallMs === undefined || expiresWallMs > wallMs) return undefined;
  return `the ${what} has expired: it was valid until ${formatTimestamp(expiresWallMs)}`;
}

/** Like `describeExpiry`, for a command, whose result depends on the cluster version. */
export function describeExpiryAt(
  what: Credential,
  expiresWallMs: number | undefined,
  at: At,
): string | undefined {
  return at.clusterVersion < SINCE.expiringCredentials
    ? undefined
    : describeExpiry(what, expiresWallMs, at.wallMs);
}
