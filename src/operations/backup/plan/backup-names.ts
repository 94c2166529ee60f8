import { AGE_SUFFIX } from '../../../lib/age/age-stream.ts';
import {
  type ClusterLineage,
  clusterPrefix,
  type Generation,
  hasFileName,
  ownGeneration,
} from '../lineage/lineage.ts';

const STAMP = /^(?:([0-9a-f]{8})-)?(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z\.backup(?:\.age)?$/;

/** Formats and parses the backup file names of one plan of one cluster. */
export class BackupNames {
  readonly cluster: ClusterLineage;
  readonly plan: string;
  readonly generation: Generation;
  readonly #prefix: string;
  readonly #suffix: string;
  readonly #clusterNumberHex: string | undefined;

  constructor(
    cluster: ClusterLineage,
    plan: string,
    { isEncrypted = false }: { readonly isEncrypted?: boolean } = {},
  ) {
    this.#suffix = isEncrypted ? `.backup${AGE_SUFFIX}` : '.backup';
    this.cluster = cluster;
    this.plan = plan;
    this.generation = ownGeneration(cluster);
    this.#prefix = `${clusterPrefix(cluster.clusterId)}${plan}-`;
    this.#clusterNumberHex = cluster.clusterNumber?.toString(16).padStart(8, '0');
  }

  /** The common start of the names of this plan's backups and log segments. */
  get prefix(): string {
    return this.#clusterNumberHex === undefined ? this.#prefix : `${this.#prefix}${this.#clusterNumberHex}-`;
  }

  /** Whether `files` is the prefix of this plan's file names, under the current or a former cluster number. */
  hasPrefix(files: string): boolean {
    return files.slice(0, -'00000000-'.length) === this.#prefix && hasFileName(this.generation, files);
  }

  /**
   * Returns the file name of a backup.
   *
   * @param slotMs - time at which the backup is due
   */
  nameAt(slotMs: number): string {
    const stamp = new Date(slotMs).toISOString().replaceAll(/[:-]|\.\d+/g, '');
    return `${this.prefix}${stamp}${this.#suffix}`;
  }

  /**
   * Returns the time at which the backup with this name was due, or undefined for any other file. Accepts encrypted
   * and unencrypted backups, and also names without a cluster number, although such a backup may belong
   * to another cluster.
   */
  slotOf(name: string): number | undefined {
    if (!name.startsWith(this.#prefix)) return undefined;
    const [, clusterNumberHex, year, month = 0, day, hour, minute, second] =
      STAMP.exec(name.slice(this.#prefix.length)) ?? [];
    if (year === undefined || (clusterNumberHex !== undefined && this.lacksClusterNumber(name)))
      return undefined;
    return Date.UTC(
      Number(year),
      Number(month) - 1,
      Number(day),
      Number(hour),
      Number(minute),
      Number(second),
    );
  }

  /** Whether a backup's file name lacks a number of this cluster. */
  lacksClusterNumber(name: string): boolean {
    return this.#clusterNumberHex === undefined || !hasFileName(this.generation, name);
  }
}
