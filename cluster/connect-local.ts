import { type Client, connect } from '../src/client/client.ts';
import type { LocalCluster } from './local-cluster.ts';

/** Connects to a local cluster as its operator, who has all permissions. */
export function connectLocal(cluster: LocalCluster, timeoutMs: number): Client {
  const { endpoints, clusterId, token } = cluster;
  const current = token !== undefined && { currentToken: () => cluster.token ?? token };
  return connect(endpoints, { name: 'kvorum cluster', operator: true, clusterId, timeoutMs, ...current });
}
