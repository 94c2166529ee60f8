import { readFileSync, writeFileSync } from 'node:fs';
import { connect, type SecureClientSessionOptions } from 'node:http2';
import { join } from 'node:path';
import { Etcd3 } from 'etcd3';
import { expect, onTestFinished, test } from 'vitest';
import { requestSecurely, CA, writeCertificate } from '../../lib/tls/certificate-files.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { TEST_CALLS } from './calls.ts';
import { EtcdFixture } from './etcd-fixture.ts';
import { RawCaller, request } from './raw-caller.ts';

const QUESTION = request('RangeRequest', { key: Buffer.from('a') });

test('with a certificate, clients are served only over TLS', async () => {
  const certificate = writeCertificate(temporaryDirectory(), 'server', { hosts: ['localhost', '127.0.0.1'] });
  const { server, address } = await EtcdFixture.start({ calls: TEST_CALLS, certificate });
  expect(server.url).toMatch(/^https:/);
  const etcd = new Etcd3({
    hosts: server.url.replace('127.0.0.1', 'localhost'),
    credentials: { rootCertificate: Buffer.from(CA.cert) },
  });
  onTestFinished(() => etcd.close());
  expect(await etcd.get('hello').string()).toBe('hello');
  const port = address.split(':')[1] ?? '';
  expect(await requestSecurely(port, 'localhost', { path: '/health' })).toMatchObject({ status: 200 });
  expect(await requestSecurely(port, 'localhost', { path: '/v3/kv/range', body: '{}' })).toMatchObject({
    status: 200,
  });
  const plain = await fetch(`http://${address}/health`);
  expect([plain.status, await plain.text()]).toEqual([
    400,
    'Client sent an HTTP request to an HTTPS server.\n',
  ]);
});

test('with a client CA, only clients with a certificate from that CA are served', async () => {
  const directory = temporaryDirectory();
  const certificate = writeCertificate(directory, 'server', { hosts: ['localhost'] });
  const own = writeCertificate(directory, 'client', { identity: { kind: 'user', name: 'ada' } });
  const clientCa = join(directory, 'ca.pem');
  writeFileSync(clientCa, CA.cert);
  const { server } = await EtcdFixture.start({ calls: TEST_CALLS, certificate, clientCa });
  const url = server.url.replace('127.0.0.1', 'localhost');
  const known = new RawCaller(url, {
    ca: CA.cert,
    cert: readFileSync(own.cert),
    key: readFileSync(own.key),
  });
  expect((await known.send('KV/Range', QUESTION)).code).toBe(0);
  const options: SecureClientSessionOptions = { ca: CA.cert };
  const untrusted = connect(url, options);
  onTestFinished(() => untrusted.destroy());
  await new Promise((resolve) => {
    untrusted.on('error', () => undefined).on('close', resolve);
  });
});
