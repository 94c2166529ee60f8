import { AGE_SUFFIX } from '../age-stream.ts';

const STAMP = /^(?:([0-9a-f]{8})-)?(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z\.backup(?:\.age)?$/;

/** Identifies the cluster that a backup was taken from. `clusterId` alone is not unique, because users choose it. */
export interface BackupClusterIdentity {
  readonly clusterId: string;
  /** Distinguishes clusters with the same id. Undefined before cluster version 12. */
  readonly clusterNumber?: number | undefined;
}

/** Whether both are the same cluster. A restored or recovered cluster has a new id, but its predecessor's number. */
export function isSameCluster(one: BackupClusterIdentity, other: BackupClusterIdentity): boolean {
  return one.clusterId === other.clusterId && one.clusterNumber === other.clusterNumber;
}

/** Returns the start of a cluster's file names. The id is sanitized, because names are used in paths and in user commands. */
export function clusterPrefix(clusterId: string): string {
  return `kvorum-${clusterId.replaceAll(/[^A-Za-z0-9._~-]/g, '_')}-`;
}

/** Formats and parses the backup file names of one plan of one cluster. */
export class BackupNames {
  readonly cluster: BackupClusterIdentity;
  readonly #prefix: string;
  readonly #suffix: string;
  readonly #clusterNumberHex: string | undefined;

  constructor(
    cluster: BackupClusterIdentity,
    plan: string,
    { isEncrypted = false }: { readonly isEncrypted?: boolean } = {},
  ) {
    this.#suffix = isEncrypted ? `.backup${AGE_SUFFIX}` : '.backup';
    this.cluster = cluster;
    this.#prefix = `${clusterPrefix(cluster.clusterId)}${plan}-`;
    this.#clusterNumberHex = cluster.clusterNumber?.toString(16).padStart(8, '0');
  }

  /** The common start of the names of this plan's backups and log segments. */
  get prefix(): string {
    return this.#clusterNumberHex === undefined ? this.#prefix : `${this.#prefix}${this.#clusterNumberHex}-`;
  }

  /** @param slotMs - time at which the backup is due */
  nameAt(slotMs: number): string {
    const stamp = new Date(slotMs).toISOString().replaceAll(/[:-]|\.\d+/g, '');
    return `${this.prefix}${stamp}${this.#suffix}`;
  }

  /**
   * Returns the time at which the backup with this name was due, or undefined for any other file. Accepts encrypted
   * and unencrypted backups, and also names without a cluster number, as written by earlier releases, although
   * such a backup may belong to another cluster.
   */
  slotOf(name: string): number | undefined {
    if (!name.startsWith(this.#prefix)) return undefined;
    const [, mark, year, month = 0, day, hour, minute, second] =
      STAMP.exec(name.slice(this.#prefix.length)) ?? [];
    if (year === undefined || (mark !== undefined && mark !== this.#clusterNumberHex)) return undefined;
    return Date.UTC(
      Number(year),
      Number(month) - 1,
      Number(day),
      Number(hour),
      Number(minute),
      Number(second),
    );
  }

  /** Whether a backup's file name lacks this cluster's number, as the names written by earlier releases do. */
  lacksClusterNumber(name: string): boolean {
    return (
      this.#clusterNumberHex === undefined || !name.startsWith(`${this.#prefix}${this.#clusterNumberHex}-`)
    );
  }
}
