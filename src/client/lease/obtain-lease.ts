import { StoreError } from '../../lib/base/errors.ts';
import { performance } from '../../lib/process/node-globals.ts';
import type { LeaseId } from './lease-id.ts';
import { RENEWAL_SHARE } from './lease-renewer.ts';
import { CLOCK_DRIFT_SHARE } from './lease.ts';

/** The requests of one call of `grant`, which share its deadline. */
interface GrantRequests {
  grant(): Promise<ObtainedLease>;
  /** Resolves to whether the lease still exists. */
  renew(id: LeaseId): Promise<boolean>;
}

export interface ObtainedLease {
  readonly id: LeaseId;
  /** Start of the TTL: no later than the first attempt of the last acknowledged request, since that may have applied. */
  readonly sentMs: number;
}

/** Limits the renewals of a lease whose TTL is so short that every response is late. */
const RENEWALS_MAX = 3;

/** Grants a lease. If its renewal is already due on arrival, as after an outage, renews it, or replaces it if it has expired. */
export async function obtainLease(ttlMs: number, requests: GrantRequests): Promise<ObtainedLease> {
  let lease = await requests.grant();
  const elapsedShare = (): number => (performance.now() - lease.sentMs) / ttlMs;
  for (let renewals = 0; renewals < RENEWALS_MAX && elapsedShare() > RENEWAL_SHARE; renewals++) {
    const renewed = { id: lease.id, sentMs: performance.now() };
    let exists: boolean;
    try {
      exists = await requests.renew(lease.id);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      if (error.code !== 'CLOSED' && elapsedShare() < 1 - CLOCK_DRIFT_SHARE) return lease;
      const message = `the lease was granted, but not renewed in time: ${error.message}`;
      throw new StoreError(error.code, message, { outcome: 'unknown', cause: error });
    }
    lease = exists ? renewed : await requests.grant();
  }
  return lease;
}
