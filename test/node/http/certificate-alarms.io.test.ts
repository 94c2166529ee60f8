import { expect, test } from 'vitest';
import { createAuthority } from '../../../src/lib/x509/issue-certificate.ts';
import { startSecured } from '../secured-cluster.ts';
import { TestAuthority } from '../test-authority.ts';

const daysAgo = (days: number) => new Date(Date.now() - days * 86_400_000);

test('a node reports early that its certificate will expire, and counts its encrypted and plain connections', async () => {
  using authority = new TestAuthority();
  await using cluster = await startSecured(authority, 1, {}, { from: daysAgo(345), days: 365 });
  await cluster.leader();
  expect(cluster.logged('certificate')).toMatchObject([{ message: expect.stringContaining('expires on ') }]);
  const ca = authority.pair.cert;
  const client = await cluster.client(1, {}, { ca });
  client.send({ kind: 'status-request', request: 1 });
  expect((await client.next('status')).status).toMatchObject({
    alarms: [{ code: 'CERTIFICATE_REFUSED', message: expect.stringContaining('needs no restart') }],
    counts: { encryptedClients: 1, plainClients: 0, encryptedPeers: 0, plainPeers: 0 },
  });
});

test('a node reports early that its CA will expire, since a new certificate would not help', async () => {
  using authority = new TestAuthority(
    'old',
    undefined,
    createAuthority({ name: 'old', from: daysAgo(3_630), days: 3_650 }),
  );
  await using cluster = await startSecured(authority, 1);
  await cluster.leader();
  expect(cluster.logged('certificate')).toMatchObject([
    { message: expect.stringMatching(/^the CA of the cluster ends on .*`npx kvorum cert ca`/) },
  ]);
});
