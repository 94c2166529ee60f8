import { certificateStatus } from '../../core/machine/store/auth/auth-records.ts';
import { AUTH } from '../../core/machine/store/auth/auth-requests.ts';
import type { CertificateStatus } from '../../core/machine/store/auth/auth-types.ts';
import type { RecordTree } from '../../core/records/record-tree.ts';
import { REVOKED } from '../../lib/tls/presented-certificate.ts';
import type { CheckedCertificate } from './authenticator.ts';

/**
 * Extends a certificate with live data from the store: which user an external CA's certificate is mapped to, and
 * whether that user's certificates have been revoked.
 */
export function knownCertificate(
  checked: CheckedCertificate,
  records: () => RecordTree | undefined,
): CheckedCertificate {
  const { presented } = checked;
  if (presented === undefined) return checked;
  const { madeMs, subjectHash } = presented;
  const { identity } = checked;
  const statusNow = (): CertificateStatus => {
    const space = records()?.space(AUTH);
    if (space === undefined || identity?.kind === 'member') return { isRevoked: false };
    return certificateStatus(space, { ...(identity && { user: identity.name }), subjectHash, madeMs });
  };
  return {
    get identity() {
      if (identity !== undefined) return identity;
      const { user } = statusNow();
      return user === undefined ? undefined : ({ kind: 'user', name: user } as const);
    },
    get problem() {
      return checked.problem ?? (statusNow().isRevoked ? REVOKED : undefined);
    },
  };
}
