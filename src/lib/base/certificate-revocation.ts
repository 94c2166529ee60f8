import { hashOf } from './hash.ts';
import { SECOND_MS } from './time-units.ts';

/** Whether a revocation covers a certificate, whose timestamp has a precision of one second. */
export function isIssuedBefore(madeMs: number, revokedWallMs: number | undefined): boolean {
  return revokedWallMs !== undefined && madeMs + SECOND_MS <= revokedWallMs;
}

/**
 * Identifies a holder in the list of revocations, which every user may read, without naming it. Gateways store the
 * result, so it must never change.
 *
 * @param holder - the `textKey` of a user's name, or a mapped subject's hash as a binary string
 */
export function holderFingerprint(holder: string): string {
  return `${hashOf(holder)}.${hashOf(holder, hashOf(holder))}`;
}
