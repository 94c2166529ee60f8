import type { AnnouncedCluster } from './compare-clusters.ts';

/** Passes a `KnownCluster` to a started program. */
export const KNOWN_CLUSTER_VARIABLE = 'KVORUM_KNOWN_CLUSTER';

/** A cluster's identity, and addresses that a client tries beside its endpoints, and checks like any learned ones. */
export interface KnownCluster extends AnnouncedCluster {
  readonly unverified?: readonly string[] | undefined;
}

/** Returns the variable's value for a program that gets these endpoints. It needs no quotes in a shell or an env file. */
export function formatKnownCluster(
  { clusterId = '', clusterNumber = 0, unverified = [] }: KnownCluster,
  endpoints: string,
): string {
  const fields = new URLSearchParams({ endpoints, id: clusterId, number: String(clusterNumber) });
  for (const address of unverified) fields.append('unverified', address);
  return fields.toString().replaceAll('&', ',');
}

/** Reads the variable, which applies only to the endpoints that came with it: other endpoints may mean another cluster. */
export function readKnownCluster(env: NodeJS.ProcessEnv, endpoints: string): KnownCluster | undefined {
  const fields = new URLSearchParams(env[KNOWN_CLUSTER_VARIABLE]?.replaceAll(',', '&'));
  const clusterId = fields.get('id');
  if (fields.get('endpoints') !== endpoints || !clusterId) return undefined;
  return {
    clusterId,
    clusterNumber: Number(fields.get('number')) || undefined,
    unverified: fields.getAll('unverified'),
  };
}
