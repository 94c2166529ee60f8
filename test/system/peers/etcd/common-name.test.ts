import { execFile, execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { EtcdFixture } from '../../../apps/etcd/etcd-fixture.ts';
import { CA, writeCertificate } from '../../../lib/tls/certificate-files.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

/** Issues a client certificate as other tools do: with a common name, and without a Kvorum identity. */
function writeByCommonName(directory: string, name: string): { readonly cert: string; readonly key: string } {
  writeFileSync(join(directory, 'ca-key.pem'), CA.key);
  const commands = [
    `req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /O=example/CN=${name} -keyout own-key.pem -out own.csr`,
    'x509 -req -in own.csr -CA ca.pem -CAkey ca-key.pem -set_serial 1 -out own.pem',
  ];
  for (const command of commands)
    execFileSync('openssl', command.split(' '), { cwd: directory, stdio: 'pipe' });
  return { cert: join(directory, 'own.pem'), key: join(directory, 'own-key.pem') };
}

test("etcdctl with a certificate from OpenSSL is the user in the certificate's common name", async () => {
  const directory = temporaryDirectory();
  const clientCa = join(directory, 'ca.pem');
  writeFileSync(clientCa, CA.cert);
  const users: (string | undefined)[] = [];
  const etcd: EtcdFixture = await EtcdFixture.start({
    certificate: writeCertificate(directory, 'server', { hosts: ['127.0.0.1'] }),
    clientCa,
    connect: ({ user }) => {
      users.push(user);
      return etcd.store;
    },
  });
  const { cert, key } = writeByCommonName(directory, 'apiserver');
  const flags = [`--endpoints=${etcd.server.url}`, `--cacert=${clientCa}`, `--cert=${cert}`, `--key=${key}`];
  await promisify(execFile)('etcdctl', [
    ...flags,
    '--dial-timeout=60s',
    '--command-timeout=60s',
    'put',
    'a',
    'b',
  ]);
  expect(users).toEqual(['apiserver']);
});
