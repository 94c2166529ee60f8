/** Nodes renew the certificates that the cluster has signed. */

import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { TlsSettings } from '../../../src/node/tls/tls-settings.ts';
import { until } from '../../support/until.ts';
import { createSecured } from '../secured-cluster.ts';
import { TestAuthority } from '../test-authority.ts';

const DAY_MS = 86_400_000;

/** Writes a certificate and its key to one file, as nodes with automatic renewal do. */
function renewing(authority: TestAuthority, nodeId: number, daysAgo: number): TlsSettings {
  const settings = authority.node(nodeId, 'require');
  const identity = { kind: 'member', clusterId: 'test', nodeId } as const;
  const from = new Date(Date.now() - daysAgo * DAY_MS);
  const { cert, key } = authority.issue({ identity, from, days: 365 });
  writeFileSync(settings.cert, `${cert}${key}`);
  return { ...settings, key: settings.cert, renews: true };
}

const certificateIn = ({ cert }: TlsSettings): X509Certificate => new X509Certificate(readFileSync(cert));

test('a cluster restarts even though all its certificates have expired', async () => {
  using authority = new TestAuthority();
  await using cluster = await createSecured(authority, 3);
  const settings = cluster.members.map(({ id }) => authority.node(id, 'require'));
  await Promise.all(cluster.members.map(({ id }, at) => cluster.startNode(id, { tls: settings[at]! })));
  await cluster.leader();
  // Two nodes suffice for a leader. A node that has not met the others yet could not do so with an expired certificate.
  await until('all nodes are formed', () => cluster.logged('formed').length === 3 || undefined);
  await Promise.all(cluster.members.map(({ id }) => cluster.stop(id)));

  const expired = cluster.members.map(({ id }) => renewing(authority, id, 400));
  const caKey = authority.keyFile();
  await Promise.all(
    cluster.members.map(({ id }, at) =>
      cluster.startNode(id, { tls: id === 2 ? { ...expired[at]!, caKey } : expired[at]! }),
    ),
  );
  await cluster.leader();
  await until(
    'all links are up',
    () =>
      [...cluster.nodes.values()].every((node) => node.status().counts['encryptedPeers'] === 4) || undefined,
  );
  for (const each of expired) expect(Date.parse(certificateIn(each).validTo)).toBeGreaterThan(Date.now());
});

test('a node gets a certificate from the new CA as soon as another node signs with it', async () => {
  using former = new TestAuthority('former');
  using present = new TestAuthority('present');
  await using cluster = await createSecured(former, 2);
  const signing = { ...renewing(former, 1, 0), caKey: present.keyFile() };
  const other = renewing(former, 2, 0);
  for (const { ca } of [signing, other]) writeFileSync(ca, `${former.pair.cert}${present.pair.cert}`);
  await Promise.all([cluster.startNode(1, { tls: signing }), cluster.startNode(2, { tls: other })]);
  const ca = new X509Certificate(present.pair.cert);
  for (const each of [signing, other])
    await until('the certificate is of the new CA', () => certificateIn(each).checkIssued(ca) || undefined);
  // The nodes switch to the new certificates without dropping a connection.
  await until('both use it', () => cluster.logged('certificates changed').length === 2 || undefined);
  expect(cluster.logged('peer down')).toEqual([]);
  expect(cluster.logged('certificate not renewed')).toEqual([]);
});
