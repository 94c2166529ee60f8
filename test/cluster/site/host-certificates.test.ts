import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  programFile,
  renewCertificates,
  serverFile,
  trustedFile,
} from '../../../cluster/site/host-certificates.ts';
import { hostsOf } from '../../../src/lib/tls/certificate-problem.ts';
import { readCertificates } from '../../../src/lib/tls/read-pem.ts';
import { createAuthority } from '../../../src/lib/x509/issue-certificate.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

test('a host issues its certificates, and renews those that are old, corrupt or for other names', async () => {
  const directory = temporaryDirectory();
  const { cert, key } = createAuthority({ name: 'site' });
  const [ca, caKey] = [join(directory, 'ca.pem'), join(directory, 'ca-key.pem')];
  // During a CA rotation, the file also holds the next CA.
  writeFileSync(ca, `${createAuthority({ name: 'next' }).cert}${cert}`);
  writeFileSync(caKey, key);
  const files = [serverFile(directory), programFile(directory)];
  /** Returns the files that have changed. */
  const renew = async (hosts: readonly string[], nowMs?: number): Promise<readonly string[]> => {
    const before = files.map(textOf);
    await renewCertificates({ ca, caKey, directory, hosts }, nowMs);
    return files.filter((file, at) => textOf(file) !== before[at]);
  };
  const [server = '', programs = ''] = files;
  expect(await renew(['kv1'])).toEqual(files);
  expect(await renew(['kv1'])).toEqual([]);
  expect(await renew(['kv1', 'shop.example.org'])).toEqual([server]);
  expect(hostsOf(new X509Certificate(readFileSync(server)))).toEqual(['kv1', 'shop.example.org']);
  writeFileSync(programs, 'damaged');
  expect(await renew(['kv1'])).toEqual([programs]);
  const { validTo } = new X509Certificate(readFileSync(server));
  expect(await renew(['kv1'], Date.parse(validTo) - 86_400_000)).toEqual(files);
  // The host may already trust the CA of a proxy.
  const proxy = join(directory, 'proxy.pem');
  writeFileSync(proxy, createAuthority({ name: 'proxy' }).cert);
  await renewCertificates({ ca, caKey, directory, hosts: ['kv1'], trusted: proxy });
  const trusted = readCertificates(readFileSync(trustedFile(directory)), 'trusted.pem');
  expect(trusted.map(({ subject }) => subject)).toEqual(['CN=next', 'CN=site', 'CN=proxy']);
  writeFileSync(ca, createAuthority({ name: 'another' }).cert);
  await expect(renew(['kv1'])).rejects.toThrow(`the key in ${caKey} matches no certificate in ${ca}`);
});

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
