import { Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { CertificateRevocations } from '../../../src/client/auth/certificate-revocations.ts';
import type { Client } from '../../../src/client/client.ts';
import type { ReadOptions } from '../../../src/client/options.ts';
import { textKey } from '../../../src/lib/base/binary-string.ts';
import { holderFingerprint } from '../../../src/lib/base/certificate-revocation.ts';
import { StoreError } from '../../../src/lib/base/errors.ts';
import { type PresentedCertificate, REVOKED, UNCHECKED } from '../../../src/lib/tls/presented-certificate.ts';
import { until } from '../../support/until.ts';

interface Situation {
  /** What the cluster reports about the certificate. */
  readonly status: 'unknown' | 'valid' | 'revoked';
  /** Who reports it: a leader, or a node without a quorum. With `pending`, the first query has not been sent yet. */
  readonly freshness: 'current' | 'stale' | 'pending';
  /** Whether the list of revocations covers the certificate. */
  readonly isListed: boolean;
  /** Whether the cluster then refuses the server's credentials. */
  readonly isDenied: boolean;
}

const ISSUED_MS = 1_000_000;

test.each([
  // The refusals are for: neither listed nor denied, only listed, only denied, and both.
  ['unknown', 'pending', [UNCHECKED, REVOKED, UNCHECKED, REVOKED]],
  ['unknown', 'stale', [UNCHECKED, REVOKED, UNCHECKED, REVOKED]],
  ['unknown', 'current', [UNCHECKED, undefined, UNCHECKED, UNCHECKED]],
  ['valid', 'stale', [undefined, REVOKED, UNCHECKED, REVOKED]],
  ['valid', 'current', [undefined, undefined, UNCHECKED, UNCHECKED]],
  ['revoked', 'stale', [REVOKED, REVOKED, REVOKED, REVOKED]],
  ['revoked', 'current', [REVOKED, REVOKED, REVOKED, REVOKED]],
] as const)(
  'the refusals of a certificate whose status is %s and %s',
  async (status, freshness, refusals) => {
    expect([
      await refusalIn({ status, freshness, isListed: false, isDenied: false }),
      await refusalIn({ status, freshness, isListed: true, isDenied: false }),
      await refusalIn({ status, freshness, isListed: false, isDenied: true }),
      await refusalIn({ status, freshness, isListed: true, isDenied: true }),
    ]).toEqual(refusals);
  },
);

test('a saved list that does not cover a certificate admits it during an outage', async () => {
  const client = scriptedClient({ status: 'unknown', freshness: 'stale', isListed: false, isDenied: false });
  const revocations = new CertificateRevocations(client, { onProblem: () => undefined });
  revocations.restore([]);
  const presented = annsCertificate();
  await revocations.track(new Socket(), presented);
  expect(presented.refusal).toBeUndefined();
});

/** Brings a server into a situation, and returns why it then refuses the certificate of a new connection. */
async function refusalIn(situation: Situation): Promise<PresentedCertificate['refusal']> {
  const problems: string[] = [];
  const onProblem = (message: string): void => void problems.push(message);
  const revocations = new CertificateRevocations(scriptedClient(situation), { onProblem });
  onTestFinished(() => revocations.close());
  if (situation.isListed) revocations.restore([[holderFingerprint(textKey('ann')), 2 * ISSUED_MS]]);
  if (situation.freshness !== 'pending') await revocations.track(new Socket(), annsCertificate());
  if (situation.isDenied) {
    revocations.start();
    await until('the refused poll', () => problems.length > 0);
  }
  const presented = annsCertificate();
  const checked = revocations.track(new Socket(), presented);
  if (situation.freshness !== 'pending') await checked;
  return presented.refusal;
}

/** Returns a client whose cluster reports the situation's status, and refuses the poll that `start` begins. */
function scriptedClient({ status, freshness }: Situation): Client {
  const statuses = status === 'unknown' ? [] : [{ user: 'ann', isRevoked: status === 'revoked' }];
  const query = async ({ kind }: { readonly kind: string }, options: ReadOptions): Promise<object> => {
    if (kind !== 'certificates') throw new StoreError('DENIED', 'the token has expired');
    if (freshness === 'stale' && options.consistency !== 'stale')
      throw new StoreError('TIMEOUT', 'no leader');
    return { result: { kind, statuses } };
  };
  return { machine: () => ({ query }) } as unknown as Client;
}

function annsCertificate(): PresentedCertificate {
  const identity = { kind: 'user', name: 'ann' };
  return { identity, subjectHash: new Uint8Array(32), madeMs: ISSUED_MS } as PresentedCertificate;
}
