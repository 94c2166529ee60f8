import { expect, test } from 'vitest';
import { expectKind } from '../../../../src/client/machine-client.ts';
import type { KeyedCertificate } from '../../../../src/lib/x509/issue-certificate.ts';
import { run } from '../../../cli/run-cli.ts';
import { clientOf } from '../../../client/fixture.ts';
import { createServerToken } from './callers.ts';
import { DisturbedCluster } from './disturbed-cluster.ts';

test('a revocation ends the certificates from just before it, and none from just after it', async () => {
  const cluster = await DisturbedCluster.start(1);
  const { admin, authority, ca } = cluster;
  await createServerToken(admin);
  await cluster.enableAuth();
  const connect = (certificate: KeyedCertificate) =>
    clientOf(admin.endpoints, { tls: { ca, ...certificate }, onConnection: () => undefined });
  const check = async (name: string): Promise<void> => {
    await admin.auth.addUser(name, { roles: ['admin'] });
    const before = authority.user(name);
    await admin.auth.revokeCertificates(name);
    const holder = connect(authority.user(name));
    await expect(connect(before).kv.put('key', '')).rejects.toMatchObject({ code: 'DENIED' });
    await holder.kv.put('key', '');

    // A user may revoke the certificate with which it is connected.
    await admin.auth.revokeCertificates('other');
    expect(await holder.auth.revokeCertificates(name)).toEqual({ kind: 'done' });
    await expect(holder.kv.put('key', '')).rejects.toMatchObject({ code: 'DENIED' });
  };
  await Promise.all(['ann', 'bob'].map(check));
});

test("deleting a user ends the certificates from just before it, and none of the name's next owner", async () => {
  const cluster = await DisturbedCluster.start(1);
  const { admin, authority, ca } = cluster;
  await createServerToken(admin);
  await cluster.enableAuth();
  const put = (certificate: KeyedCertificate) =>
    clientOf(admin.endpoints, { tls: { ca, ...certificate }, onConnection: () => undefined }).kv.put(
      'key',
      '',
    );
  await admin.auth.addUser('ann', { roles: ['admin'] });
  const before = authority.user('ann');
  await admin.auth.deleteUser('ann');
  await admin.auth.addUser('ann', { roles: ['admin'] });
  await expect(put(before)).rejects.toMatchObject({ code: 'DENIED' });

  await admin.auth.addUser('boss', { roles: ['admin'] });
  const { token } = expectKind(await admin.auth.createToken('boss'), 'token');
  const options = { endpoints: admin.endpoints, env: { KVORUM_CA: ca, KVORUM_TOKEN: token } };
  expect(await run(['user', 'delete', 'ann', '--yes'], options)).toMatchObject({ status: 0 });
  const after = authority.user('ann');
  await admin.auth.addUser('ann', { roles: ['admin'] });
  await put(after);
});
