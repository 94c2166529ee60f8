import * as fc from 'fast-check';
import { StoreError } from '../../../src/lib/base/errors.ts';
import type { Random } from '../../../src/lib/base/random.ts';
import * as parts from '../../../src/lib/tls/certificate-parts.ts';
import * as problems from '../../../src/lib/tls/certificate-problem.ts';
import { identityOf } from '../../../src/lib/tls/identity.ts';
import { readCertificates } from '../../../src/lib/tls/read-pem.ts';
import {
  anyProfile,
  type ForeignCertificate,
  foreignAuthority,
  foreignCertificate,
} from '../../lib/tls/foreign-certificates.ts';
import type { Target } from './fuzz.ts';
import { damage } from './mutate.ts';

const PROFILES = await fc.sample(anyProfile, { seed: 1, numRuns: 400 });
const ROOT = foreignAuthority('root');
const AUTHORITIES = readCertificates(ROOT.cert, 'ca');
const READERS = [
  identityOf,
  parts.hasHolder,
  parts.issuedAtMs,
  parts.keyIdOf,
  parts.subjectHashOf,
  problems.hostsOf,
  problems.issuerOf,
  problems.purposesOf,
  problems.subjectOf,
];

/** Kvorum's own reading of certificates. Whatever Node can parse must be described and verified without an exception. */
export const CERTIFICATE_TARGET: Target = {
  name: 'certificates',
  attack: (random) => {
    const chain = parse(damagedCertificate(ROOT, random).cert);
    const expectation = { authorities: AUTHORITIES, intermediates: chain, purpose: 'client' } as const;
    const results = chain.map((certificate) => {
      for (const read of READERS) read(certificate);
      problems.chainOf(certificate, expectation);
      problems.problemOfHost(certificate, 'a.test');
      return problems.certificateProblem(certificate, expectation);
    });
    return results.length > 0 && results[0] === undefined ? 'taken' : 'refused';
  },
};

/** Returns a chain in which some fields were corrupted before they were signed. */
export function damagedCertificate(root: ForeignCertificate, random: Random): ForeignCertificate {
  const edit = (field: Uint8Array): Uint8Array => {
    if (random.chance(0.9)) return field;
    const copy = Uint8Array.from(field);
    // A single byte mostly keeps the lengths intact, so that OpenSSL passes the field on.
    return random.chance(0.7)
      ? copy.with(random.integer(0, copy.length - 1), random.integer(0, 255))
      : damage(copy, random);
  };
  const top = random.chance(0.7) ? root : undefined;
  const issuer = random.chance(0.3)
    ? foreignCertificate({ ...random.pick(PROFILES), isCa: true, edit }, top)
    : top;
  return foreignCertificate({ ...random.pick(PROFILES), edit }, issuer);
}

function parse(pem: string): typeof AUTHORITIES {
  try {
    return readCertificates(pem, 'cert');
  } catch (error) {
    if (error instanceof StoreError) return [];
    throw error;
  }
}
