import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createAuthority, issueCertificate } from '../../../src/lib/x509/issue-certificate.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

test.each([
  ['sslserver', { identity: { kind: 'member', clusterId: 'Köln', nodeId: 1 }, hosts: ['::1', 'a.example'] }],
  ['sslclient', { identity: { kind: 'member', clusterId: 'Köln', nodeId: 1 } }],
  ['sslclient', { identity: { kind: 'user', name: 'Jörg' } }],
  ['sslserver', { hosts: ['*.example.com'], days: 10_000 }],
] as const)('openssl accepts a certificate as %s in strict mode', (purpose, request) => {
  const directory = temporaryDirectory();
  const [ca, cert] = [join(directory, 'ca.pem'), join(directory, 'cert.pem')];
  const authority = createAuthority({ name: 'Köln', days: 20_000 });
  writeFileSync(ca, authority.cert);
  writeFileSync(cert, issueCertificate(authority, request).cert);
  expect(openssl('verify', '-x509_strict', '-check_ss_sig', '-purpose', purpose, '-CAfile', ca, cert)).toBe(
    `${cert}: OK\n`,
  );
  expect(openssl('verify', '-x509_strict', '-check_ss_sig', '-CAfile', ca, ca)).toBe(`${ca}: OK\n`);
});

function openssl(...args: readonly string[]): string {
  const { stdout, stderr } = spawnSync('openssl', args, { encoding: 'utf8' });
  return stdout + stderr;
}
