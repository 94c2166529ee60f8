import { StoreError } from '../../lib/base/errors.ts';
import { performance } from '../../lib/process/node-globals.ts';
import type { LeaseId } from './lease-id.ts';
import { RENEWAL_SHARE } from './lease-renewer.ts';
import { CLOCK_DRIFT_SHARE } from './lease.ts';

/** The requests of one call of `grant`, which share its deadline. */
interface GrantRequests {
  grant(): Promise<LeaseId>;
  /** Resolves to whether the lease still exists. */
  renew(id: LeaseId): Promise<boolean>;
}

interface ObtainedLease {
  readonly id: LeaseId;
  /** When the last acknowledged request was made. The TTL counts from here, since its first attempt may have applied. */
  readonly sentMs: number;
}

/** Limits the renewals of a lease whose TTL is so short that every response is late. */
const RENEWALS_MAX = 3;

/** Grants a lease. If its renewal is already due on arrival, as after an outage, renews it, or replaces it if it has expired. */
export async function obtainLease(ttlMs: number, requests: GrantRequests): Promise<ObtainedLease> {
  const grant = async (): Promise<ObtainedLease> => ({
    sentMs: performance.now(),
    id: await requests.grant(),
  });
  let lease = await grant();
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
    lease = exists ? renewed : await grant();
  }
  return lease;
}
