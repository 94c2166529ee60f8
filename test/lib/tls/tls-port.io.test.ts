import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect as connectSecurely } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { type CertificateFiles, HostCertificates } from '../../../src/lib/tls/host-certificates.ts';
import { acceptTls } from '../../../src/lib/tls/tls-port.ts';
import { signCertificate } from '../../../src/lib/x509/issue-certificate.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { requestSecurely, CA, writeCertificate } from './certificate-files.ts';

const LARGE = 'x'.repeat(3_000_000);

/** Starts a server that responds with each request's transport and body length. Returns its port. */
async function listening(files: readonly CertificateFiles[]): Promise<{ server: Server; port: number }> {
  const certificates = new HostCertificates();
  certificates.follow(files);
  const server = createServer((incoming, response) => {
    const way = 'encrypted' in incoming.socket ? 'TLS' : 'plain';
    void text(incoming).then(({ length }) => response.end(`${way} ${length}`));
  });
  acceptTls(server, certificates);
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    certificates.close();
    server.close();
    server.closeAllConnections();
  });
  return { server, port: (server.address() as AddressInfo).port };
}

test('one port speaks HTTP and HTTPS', async () => {
  const { port } = await listening([writeCertificate(temporaryDirectory(), 'a', { hosts: ['a.example'] })]);
  const plain = await fetch(`http://127.0.0.1:${port}/`, { method: 'POST', body: LARGE });
  expect(await plain.text()).toBe(`plain ${LARGE.length}`);
  expect(await requestSecurely(port, 'a.example', { body: LARGE })).toMatchObject({
    body: `TLS ${LARGE.length}`,
  });
});

test('each host gets the certificate that names it, and other hosts get the first certificate', async () => {
  const directory = temporaryDirectory();
  const { port } = await listening([
    writeCertificate(directory, 'first', { hosts: ['first.example'] }),
    writeCertificate(directory, 'star', { hosts: ['*.shop.example'] }),
    writeCertificate(directory, 'one', { hosts: ['one.shop.example'] }),
  ]);
  const nameFor = async (servername: string): Promise<string | string[] | undefined> => {
    const socket = connectSecurely({ host: '127.0.0.1', port, servername, rejectUnauthorized: false });
    await once(socket, 'secureConnect');
    const { subject } = socket.getPeerCertificate();
    socket.destroy();
    return subject.CN;
  };
  expect(await nameFor('ONE.shop.example')).toBe('one.shop.example');
  expect(await nameFor('two.shop.example')).toBe('*.shop.example');
  expect(await nameFor('a.two.shop.example')).toBe('first.example');
  expect(await nameFor('')).toBe('first.example');
  expect(await nameFor('one.shop.example.')).toBe('one.shop.example');
});

test('each host gets its certificate even if one has an RSA key and the first has an EC key', async () => {
  const directory = temporaryDirectory();
  const bought = { cert: join(directory, 'bought.pem'), key: join(directory, 'bought-key.pem') };
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  writeFileSync(bought.cert, signCertificate(CA, { hosts: ['shop.example'] }, publicKey));
  writeFileSync(bought.key, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  const { port } = await listening([writeCertificate(directory, 'api', { hosts: ['api.example'] }), bought]);
  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const)
    for (const host of ['api.example', 'shop.example'])
      expect(await requestSecurely(port, host, { maxVersion })).toMatchObject({ body: 'TLS 0' });
});

test('a host whose own certificate has expired gets a valid wildcard certificate', async () => {
  const directory = temporaryDirectory();
  const certificates = new HostCertificates();
  onTestFinished(() => certificates.close());
  const old = { from: new Date(Date.now() - 10 * 86_400_000), days: 1 };
  const own = writeCertificate(directory, 'own', { hosts: ['one.shop.example'], ...old });
  const star = writeCertificate(directory, 'star', { hosts: ['*.shop.example'] });
  certificates.follow([own]);
  const expired = certificates.find('one.shop.example');
  expect(expired).toBeDefined();
  certificates.follow([own, star]);
  expect(certificates.find('one.shop.example')).toBe(certificates.find('two.shop.example'));
});

function daysAgo(days: number): Date {
  return new Date(Date.now() - days * 86_400_000);
}

test('a server warns about the next certificate to expire, but not about a fresh short-lived one', () => {
  const directory = temporaryDirectory();
  const certificates = new HostCertificates();
  onTestFinished(() => certificates.close());
  const short = writeCertificate(directory, 'short', { hosts: ['short.example'], days: 6 });
  const year = writeCertificate(directory, 'year', {
    hosts: ['year.example'],
    from: daysAgo(300),
    days: 365,
  });
  certificates.follow([short, year]);
  expect(certificates.expiryWarning).toBeUndefined();
  const late = writeCertificate(directory, 'late', {
    hosts: ['late.example'],
    from: daysAgo(355),
    days: 365,
  });
  certificates.follow([short, year, late]);
  expect(certificates.expiryWarning).toMatch(/^The certificate for late\.example expires on .* UTC$/);
});

test('silent connections are closed when the server closes', async () => {
  const { server, port } = await listening([
    writeCertificate(temporaryDirectory(), 'a', { hosts: ['a.example'] }),
  ]);
  const silent = connect(port, '127.0.0.1');
  const halfway = connect(port, '127.0.0.1', () => halfway.write(Buffer.of(0x16, 3, 1)));
  const secure = connectSecurely({ host: '127.0.0.1', port, servername: 'a.example', ca: CA.cert });
  const sockets = [silent, halfway, secure];
  const ends = sockets.map((socket) =>
    once(
      socket.on('error', () => undefined),
      'close',
    ),
  );
  await once(secure, 'secureConnect');
  const closed = new Promise((resolve) => server.close(resolve));
  server.closeAllConnections();
  await Promise.all([closed, ...ends]);
});
