import type { CertificateRequest } from '../../src/lib/x509/issue-certificate.ts';
import type { NodeLimits } from '../../src/node/config.ts';
import { InProcessCluster } from './in-process-cluster.ts';
import { requestSecurely, type TestAuthority } from './test-authority.ts';

/** Creates a cluster whose readiness is checked over TLS. */
export async function createSecured(
  authority: TestAuthority,
  count: number,
  limits: Partial<NodeLimits> = {},
): Promise<InProcessCluster> {
  const cluster = await InProcessCluster.create(count, limits);
  cluster.isReady = async (address) =>
    (await requestSecurely(address, '/ready', { ca: authority.pair.cert }))[0] === 200;
  return cluster;
}

/** Starts a cluster that accepts only encrypted connections. */
export async function startSecured(
  authority: TestAuthority,
  count: number,
  limits: Partial<NodeLimits> = {},
  wanted: CertificateRequest = {},
): Promise<InProcessCluster> {
  const cluster = await createSecured(authority, count, limits);
  await Promise.all(
    cluster.members.map(({ id }) => cluster.startNode(id, { tls: authority.node(id, 'require', wanted) })),
  );
  return cluster;
}
