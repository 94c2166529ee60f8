import { X509Certificate } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { hostsOf, certificateProblem, problemOfHost } from '../../../src/lib/tls/certificate-problem.ts';
import { type Identity, identityOf } from '../../../src/lib/tls/identity.ts';
import { loadTls } from '../../../src/lib/tls/load-tls.ts';
import { ReloadingTls } from '../../../src/lib/tls/reloading-tls.ts';
import { createAuthority, issueCertificate } from '../../../src/lib/x509/issue-certificate.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import * as der from './der.ts';
import { foreignAuthority } from './foreign-certificates.ts';

const CA = createAuthority({ name: 'Köln CA' });
const AUTHORITIES = [new X509Certificate(CA.cert)];
const DAY_MS = 86_400_000;
const longAgo = new Date(Date.now() - 10 * DAY_MS);

const problem = (of: X509Certificate, more: object = {}): string | undefined =>
  certificateProblem(of, { authorities: AUTHORITIES, ...more });
const read = ({ cert }: { readonly cert: string }): X509Certificate => new X509Certificate(cert);

test.each<Identity>([
  { kind: 'member', clusterId: 'demo', nodeId: 3 },
  { kind: 'member', clusterId: 'a/b ü, DNS:x"~', nodeId: 2 ** 40 },
  { kind: 'user', name: 'Jörg Müller, URI:kvorum:///user/root' },
  { kind: 'user', name: '../member/1' },
])('a certificate names its holder: %o', (identity) => {
  expect(identityOf(read(issueCertificate(CA, { identity })))).toEqual(identity);
});

test('both Unicode normalization forms of an ö name the same user', () => {
  const identity = { kind: 'user', name: 'Jo\u0308rg' } as const;
  expect(identityOf(read(issueCertificate(CA, { identity })))).toEqual({ kind: 'user', name: 'Jörg' });
});

test('a member keeps its identity after its cluster was recovered', () => {
  const identity = { kind: 'member', clusterId: 'demo~0123abcd', nodeId: 1 } as const;
  const certificate = read(issueCertificate(CA, { identity }));
  expect(identityOf(certificate)).toEqual({ ...identity, clusterId: 'demo' });
  expect(certificateProblem(certificate, { authorities: AUTHORITIES, identity })).toBeUndefined();
});

test('a certificate without a URI has no identity', () => {
  expect(identityOf(read(issueCertificate(CA, { hosts: ['demo.example'] })))).toBeUndefined();
});

test('a certificate with malformed alternative names is for no host', () => {
  const bytes = Buffer.from(read(issueCertificate(CA, { hosts: ['demo.example'] })).raw);
  // The length of the name now exceeds its extension.
  bytes[bytes.lastIndexOf('demo.example') - 1] = 0x7f;
  expect(problemOfHost(new X509Certificate(bytes), 'demo.example')).toContain('no host at all');
});

test('host names and addresses are accepted in all their forms', () => {
  const hosts = ['bücher.example', '*.example.com', '127.0.0.1', '::1', '2001:db8::ff:1', '::ffff:1.2.3.4'];
  const certificate = read(issueCertificate(CA, { hosts }));
  expect(hostsOf(certificate)).toHaveLength(hosts.length);
  for (const host of ['xn--bcher-kva.example', 'a.example.com', '127.0.0.1', '0:0::1', '2001:db8::ff:1'])
    expect([host, certificateProblem(certificate, { authorities: AUTHORITIES, host })]).toEqual([
      host,
      undefined,
    ]);
});

test.each(['', 'two words', 'a/b', 'https://a.example', '1.2.3', 'a:80'])(
  '%j is rejected as a host',
  (host) => {
    expect(() => issueCertificate(CA, { hosts: [host] })).toThrow('neither a host name nor an IP address');
  },
);

test('a certificate for a host with umlauts is valid for that host', () => {
  const certificate = new X509Certificate(issueCertificate(CA, { hosts: ['köln.example'] }).cert);
  expect(problemOfHost(certificate, 'köln.example')).toBe(undefined);
});

test('dates after 2049 are encoded as GeneralizedTime', () => {
  const authority = createAuthority({ name: 'long', days: 36_500 });
  const { validTo } = read(issueCertificate(authority, { days: 20_000 }));
  expect(Math.abs(Date.parse(validTo) - Date.now() - 20_000 * DAY_MS)).toBeLessThan(DAY_MS);
});

test.each(['::1', '::', '2001:db8::', '1:2:3:4:5:6:7:8', '::ffff:10.0.0.1', '64:ff9b::10.0.0.1'])(
  'a certificate names the address %s',
  (host) => {
    expect(read(issueCertificate(CA, { hosts: [host] })).checkIP(host)).toBe(host);
  },
);

test.each([
  ['UTF8String', der.text('\ufeffKöln 😀')],
  ['PrintableString', der.der(0x13, Buffer.from('Root CA'))],
  ['TeletexString', der.der(0x14, Buffer.from('Köln\x80', 'latin1'))],
  ['BMPString', der.der(0x1e, Buffer.from('Köln 株', 'utf16le').swap16())],
  ['NumericString', der.der(0x12, Buffer.from('123'))],
])('the issuer has the same bytes as the subject of a foreign CA with a %s', (_, value) => {
  const subject = der.sequence(der.setOf(der.sequence(der.objectId('2.5.4.3'), value)));
  const { subject: usual } = foreignAuthority('CA');
  const edit = (field: Uint8Array): Uint8Array => (Buffer.compare(field, usual) === 0 ? subject : field);
  const authority = foreignAuthority('CA', undefined, { edit });
  const certificate = read(issueCertificate(authority, { hosts: ['a.test'] }));
  expect(certificate.raw.includes(Buffer.from(subject))).toBe(true);
  expect(certificate.checkIssued(read(authority))).toBe(true);
});

test('no certificate outlives its CA', () => {
  expect(read(issueCertificate(CA, { days: 20_000 })).validTo).toBe(read(CA).validTo);
});

test('each rejection says what is wrong with the certificate', () => {
  const other = createAuthority({ name: 'other' });
  const same = createAuthority({ name: 'Köln CA' });
  const identity = { kind: 'user', name: 'ann' } as const;
  const user = read(issueCertificate(CA, { identity }));
  const server = read(issueCertificate(CA, { hosts: ['a.example'] }));
  expect(problem(user, { purpose: 'client', identity })).toBeUndefined();
  expect(problem(server, { purpose: 'server', host: 'a.example' })).toBeUndefined();
  expect(problem(read(issueCertificate(CA, { from: longAgo, days: 9 })))).toMatch(
    /^expired on 20..-..-.. ..:..:.. UTC$/,
  );
  expect(problem(read(issueCertificate(CA, { from: new Date(Date.now() + DAY_MS) })))).toMatch(
    /^is not valid before /,
  );
  expect(problem(read(issueCertificate(other, {})))).toBe('was signed by "other", not by "Köln CA"');
  expect(problem(read(issueCertificate(same, {})))).toBe(
    'was signed by another CA that is also called "Köln CA"',
  );
  expect(problem(read(other))).toBe('is self-signed, not signed by "Köln CA"');
  expect(problem(user, { purpose: 'server' })).toBe('is valid for a client, not for a server');
  expect(problem(server, { purpose: 'client' })).toBe('is valid for a server, not for a client');
  expect(problem(server, { host: 'b.example' })).toBe('is not for b.example, but for a.example');
  expect(problem(user, { host: 'ann' })).toBe('is not for ann, but for no host at all');
  expect(problem(user, { identity: { kind: 'member', clusterId: 'demo', nodeId: 1 } })).toBe(
    'belongs to user ann, not to node 1 of cluster demo',
  );
});

test('a certificate from an expired CA is rejected', () => {
  const authority = createAuthority({ name: 'old', from: longAgo, days: 9 });
  const certificate = read(issueCertificate(authority, { from: longAgo, days: 9 }));
  const nowMs = longAgo.getTime() + DAY_MS;
  expect(certificateProblem(certificate, { authorities: [read(authority)], nowMs })).toBeUndefined();
  expect(certificateProblem(certificate, { authorities: [read(authority)] })).toMatch(/^expired on /);
});

test('both ends of a connection accept the certificates', async () => {
  const identity = { kind: 'member', clusterId: 'demo', nodeId: 1 } as const;
  const { cert, key } = issueCertificate(CA, { identity, hosts: ['127.0.0.1'] });
  const { options } = loadTls({ ca: CA.cert, cert, key });
  const server = createServer({ ...options, requestCert: true, rejectUnauthorized: true });
  onTestFinished(() => void server.close());
  await new Promise<void>((listening) => void server.listen(0, '127.0.0.1', listening));
  const seen = new Promise<TLSSocket>((found) => void server.once('secureConnection', found));
  const { port } = server.address() as AddressInfo;
  const client = connect({
    port,
    host: '127.0.0.1',
    secureContext: loadTls({ ca: CA.cert, cert, key }).context,
  });
  onTestFinished(() => void client.destroy());
  await new Promise<void>(
    (connected, failed) => void client.once('secureConnect', connected).once('error', failed),
  );
  const certificate = (await seen).getPeerX509Certificate();
  expect(certificate && identityOf(certificate)).toEqual(identity);
});

test('changed certificate files are reloaded together, and an invalid file leaves the old pair in use', async () => {
  const directory = temporaryDirectory();
  const files = { cert: join(directory, 'cert.pem'), key: join(directory, 'key.pem') };
  const [first, second] = [issueCertificate(CA, {}), issueCertificate(CA, {})];
  writeFileSync(files.cert, first.cert);
  writeFileSync(files.key, first.key);
  const errors: string[] = [];
  const tls = new ReloadingTls(files, { pollIntervalMs: 5, onFault: (message) => errors.push(message) });
  onTestFinished(() => tls.close());
  let changes = 0;
  tls.onChange(() => changes++);
  writeFileSync(files.cert, second.cert);
  await expect.poll(() => errors).toHaveLength(1);
  tls.reload();
  expect(errors).toEqual([
    `The key in ${files.key} does not match the certificate in ${files.cert}. The previous certificates stay in use.`,
  ]);
  expect(tls.options.cert).toBe(first.cert);
  expect(changes).toBe(0);
  writeFileSync(files.key, second.key);
  await expect.poll(() => changes).toBe(1);
  expect(tls.options).toEqual({ cert: second.cert, key: second.key });
  writeFileSync(files.cert, issueCertificate(CA, { from: longAgo, days: 9 }).cert);
  rmSync(files.key);
  await expect.poll(() => errors).toHaveLength(2);
  expect(tls.options.cert).toBe(second.cert);
});

test('a new certificate is used as soon as it is valid, and its errors are reported once', async () => {
  const directory = temporaryDirectory();
  const files = { cert: join(directory, 'cert.pem'), key: join(directory, 'key.pem') };
  const former = issueCertificate(CA, {});
  writeFileSync(files.cert, former.cert);
  writeFileSync(files.key, former.key);
  const errors: string[] = [];
  const tls = new ReloadingTls(files, { pollIntervalMs: 5, onFault: (message) => errors.push(message) });
  onTestFinished(() => tls.close());
  const early = issueCertificate(CA, { from: new Date(Date.now() + 3_000) });
  writeFileSync(files.cert, early.cert);
  writeFileSync(files.key, early.key);
  await vi.waitFor(() => expect(tls.options.cert).toBe(early.cert), { timeout: 60_000 });
  expect(tls.reloadError).toBeUndefined();
  expect(errors.filter((problem) => problem.includes('is not valid before')).length).toBeLessThanOrEqual(1);
});
