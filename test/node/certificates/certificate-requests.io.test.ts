/** Nodes renew a certificate by presenting the previous one, even after it has expired. */

import { X509Certificate } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createKey } from '../../../src/lib/tls/create-key.ts';
import { renewalOf, type SigningRequest } from '../../../src/lib/tls/signing-request.ts';
import type { CertificateRequest } from '../../../src/lib/x509/issue-certificate.ts';
import type { InProcessCluster } from '../in-process-cluster.ts';
import { createSecured } from '../secured-cluster.ts';
import { requestSecurely, TestAuthority } from '../test-authority.ts';

const DAY_MS = 86_400_000;

const authority: TestAuthority = new TestAuthority();
const other: TestAuthority = new TestAuthority('other');
let cluster: InProcessCluster;
beforeAll(async () => {
  cluster = await createSecured(authority, 1);
  await cluster.startNode(1, { tls: { ...authority.node(1, 'require'), caKey: authority.keyFile() } });
  await cluster.leader();
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  authority[Symbol.dispose]();
  other[Symbol.dispose]();
});

interface CertificateResponse {
  readonly certificate?: string;
  readonly error?: { readonly code: string; readonly message: string };
}

async function ask(body: string): Promise<CertificateResponse> {
  const options = { ca: authority.pair.cert, method: 'POST', body };
  const [, text] = await requestSecurely(cluster.address(1), '/certificate', options);
  return JSON.parse(text) as CertificateResponse;
}

function renewal(wanted: CertificateRequest, signer: TestAuthority = authority): SigningRequest {
  const { cert, key } = signer.issue({
    identity: { kind: 'member', clusterId: 'test', nodeId: 1 },
    ...wanted,
  });
  return renewalOf(new X509Certificate(cert), key, createKey().publicKey);
}

test('an expired certificate is renewed as long as its node is a member', async () => {
  const expired = { from: new Date(Date.now() - 30 * DAY_MS), days: 20 };
  const { certificate = '' } = await ask(JSON.stringify(renewal(expired)));
  const renewed = new X509Certificate(certificate);
  // Prometheus and curl check the host.
  expect(renewed.subjectAltName).toBe(
    'URI:kvorum://test/member/1, IP Address:127.0.0.1, DNS:localhost, IP Address:0:0:0:0:0:0:0:1',
  );
  expect(Date.parse(renewed.validTo)).toBeGreaterThan(Date.now() + 360 * DAY_MS);
  const unknownMember = { identity: { kind: 'member', clusterId: 'test', nodeId: 9 } } as const;
  expect(await ask(JSON.stringify(renewal(unknownMember)))).toMatchObject({
    error: { code: 'MEMBER_UNKNOWN' },
  });
});

test('a request that does not authenticate its sender is rejected with a reason', async () => {
  const good = renewal({});
  const refusals: readonly (readonly [string, string])[] = [
    ['not JSON', 'BAD_REQUEST'],
    ['null', 'BAD_REQUEST'],
    [JSON.stringify({ ...good, more: 1 }), 'BAD_REQUEST'],
    [JSON.stringify({ ...good, publicKey: 'key' }), 'BAD_REQUEST'],
    [JSON.stringify({ ...good, publicKey: authority.pair.key }), 'BAD_REQUEST'],
    [JSON.stringify({ ...good, publicKey: renewal({}).publicKey }), 'DENIED'],
    [JSON.stringify({ ...good, certificate: '' }), 'DENIED'],
    [JSON.stringify(renewal({}, other)), 'CERTIFICATE_REFUSED'],
    [JSON.stringify(renewal({ identity: { kind: 'user', name: 'ann' } })), 'CERTIFICATE_REFUSED'],
    [
      JSON.stringify(renewal({ identity: { kind: 'member', clusterId: 'others', nodeId: 1 } })),
      'CERTIFICATE_REFUSED',
    ],
    [JSON.stringify({ publicKey: good.publicKey, token: 'kvj_x', incarnation: '' }), 'DENIED'],
  ];
  for (const [body, code] of refusals) expect([body, (await ask(body)).error?.code]).toEqual([body, code]);
});
