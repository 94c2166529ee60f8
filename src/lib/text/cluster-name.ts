/** Maximum length of a cluster name, so that a cluster id with its suffix stays within 128 characters. */
const NAME_LENGTH_MAX = 119;
const SUFFIX = /~([0-9a-f]{8})$/;

/** Returns a cluster id without its suffix, which `npx kvorum recover` and a backup restore replace with a new one. */
export function clusterName(clusterId: string): string {
  return clusterId.replace(SUFFIX, '').slice(0, NAME_LENGTH_MAX);
}

/**
 * Returns a globally unique id for use outside the cluster. Users choose cluster ids, so many clusters have the same
 * id. A suffix derived from the cluster's random number distinguishes them.
 *
 * @param clusterNumber - the random number from the cluster's status; undefined in a backup from before cluster version 12
 */
export function uniqueClusterId(clusterId: string, clusterNumber: number | undefined): string {
  if (clusterNumber === undefined || SUFFIX.test(clusterId)) return clusterId;
  return `${clusterId}~${clusterNumber.toString(16).padStart(8, '0')}`;
}

/** Returns the number in the id suffix of a recovered or restored cluster; undefined if the id has no suffix. */
export function numberInId(clusterId: string): number | undefined {
  const [, digits] = SUFFIX.exec(clusterId) ?? [];
  return digits === undefined ? undefined : Number.parseInt(digits, 16);
}
