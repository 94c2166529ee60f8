import { createPrivateKey, X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { loadTls } from '../../../src/lib/tls/load-tls.ts';
import { readCertificates, readKey } from '../../../src/lib/tls/read-pem.ts';
import { createAuthority, issueCertificate } from '../../../src/lib/x509/issue-certificate.ts';

const CA = createAuthority({ name: 'test' });
const { cert, key } = issueCertificate(CA, {});
const encrypted = createPrivateKey(key).export({
  type: 'pkcs8',
  format: 'pem',
  cipher: 'aes-256-cbc',
  passphrase: 'secret',
});

test.each([
  ['a byte-order mark', `\uFEFF${cert}`],
  ['UTF-16', Buffer.from(`\uFEFF${cert}`, 'utf16le')],
  ['lines of Windows', cert.replaceAll('\n', '\r\n')],
  ['spaces around its lines', cert.replaceAll('\n', '  \n  ')],
  ['`\\n` in place of its line ends', cert.replaceAll('\n', String.raw`\n`)],
  ['`\\r\\n` in a text of JSON', JSON.stringify({ tls: cert.replaceAll('\n', '\r\n') })],
  ['spaces in place of its line ends', cert.replaceAll('\n', ' ')],
  ['no line ends', cert.replaceAll('\n', '')],
  ['text around it', `Bag Attributes\n  friendlyName: -----x\n${cert}subject=CN = x\n`],
  ['its key before it', `${key}${cert}`],
])('a certificate is found with %s', (_, pem) => {
  expect(readCertificates(pem, 'a.pem').map(String)).toEqual([cert]);
});

test('a file may hold several certificates', () => {
  expect(readCertificates(`# old\n${CA.cert}# new\r\n${cert}`, 'ca.pem')).toHaveLength(2);
});

test.each([
  ['', 'a.pem is empty'],
  ['hello', 'a.pem is not a PEM file'],
  [cert.slice(0, -30), 'a.pem is not a PEM file'],
  [new X509Certificate(cert).raw, 'a.pem is in a binary format, not in PEM'],
  [key, 'a.pem contains no certificate, but a private key'],
  [cert.replace(/\n.{9}/, '\n'), 'a.pem contains a corrupt certificate'],
])('a file without a certificate is rejected with a clear message', (pem, message) => {
  expect(() => readCertificates(pem, 'a.pem')).toThrow(message);
});

test.each([
  [cert, 'a.pem contains no private key, but a certificate'],
  [encrypted, 'The key in a.pem is protected by a passphrase'],
  [`${key}${CA.key}`, 'a.pem contains several private keys'],
  [key.replace(/\n.{9}/, '\n'), 'a.pem contains a corrupt private key'],
])('a file without a usable key is rejected with a clear message', (pem, message) => {
  expect(() => readKey(pem, 'a.pem')).toThrow(message);
});

test.each([
  [{ cert }, 'cert was given without its private key'],
  [{ key }, 'key was given without its certificate'],
  [{ cert, key: CA.key }, 'The key in key does not match the certificate in cert'],
])('the certificate and the key must match', (pem, message) => {
  expect(() => loadTls(pem)).toThrow(message);
});

test('the leaf certificate is sent first, even if the file starts with the CA', () => {
  expect(loadTls({ cert: `${CA.cert}${cert}`, key }).options.cert).toBe(`${cert}${CA.cert}`);
  expect(() => loadTls({ cert: `${cert}${CA.cert}`, key: CA.key })).toThrow('does not match');
});
