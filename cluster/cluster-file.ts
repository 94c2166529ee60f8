import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { CLUSTER_FILE, PROCESS_FILE } from '../src/client/target/project-cluster.ts';
import type { NodeId } from '../src/lib/base/flavor.ts';
import { isObject } from '../src/lib/base/is-object.ts';
import type { DirectoryIdentity } from '../src/lib/files/directory-identity.ts';
import { removeFileSync } from '../src/lib/files/persist-file.ts';
import type { ProcessIdentity } from '../src/lib/platform/process-identity.ts';
import { OPERATOR_FILE } from '../src/node/auth/login-tokens.ts';
import { damaged, readJson, writeJson } from './json-file.ts';
import { readProcess } from './local-process.ts';
import { migrateNodeFlags } from './migrate-node-flags.ts';

const VERSION = 1;

export interface LocalNodeAddress {
  readonly id: NodeId;
  /** `host:port` at which other nodes and clients reach the node. */
  readonly address: string;
  /** `host:port` on which the node itself listens, if a proxy occupies its advertised address. */
  readonly listen?: string;
  /** Original address of a node that has since moved. The `--members` flag of all nodes still lists this address. */
  readonly former?: string;
}

export interface ClusterFile {
  readonly version: number;
  readonly clusterId: string;
  readonly nodes: readonly LocalNodeAddress[];
  /** Flags that every node gets unchanged at each start. */
  readonly nodeFlags: readonly string[];
  /** The directory in which the cluster was last started. A stored file may lack it. */
  readonly origin?: DirectoryIdentity;
}

/** Groups of nodes that can reach each other; undefined if there is no partition. */
export type Partition = readonly (readonly NodeId[])[] | undefined;

/**
 * Files in the directory of a local cluster:
 *
 *     cluster.json        the nodes and their addresses
 *     run.json            the last `cluster start`, and whether it was stopped
 *     partition.json      the groups of `partition`, until `heal`
 *     healing.json        the processes that have missed `heal`
 *     growth.json         the plan of a growth, `add`, `replace` or `delete`, until it is complete
 *     n1/process.json     the process that was last started for node 1
 *     n1/node.log         everything that node 1 has printed since it was created
 *     n1/data/            the data directory of node 1
 *     shop.json …         see {@link ShopDirectory}
 *
 * Each file is replaced as a whole, and each node's process has a file of its own. So two commands that run
 * at the same time do not undo each other's changes.
 */
export class ClusterDirectory {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  /** Reads the cluster of this directory; undefined if there is none yet. Throws `directory-damaged`. */
  read(): ClusterFile | undefined {
    const found = readJson(this.#clusterPath);
    if (found === undefined) return undefined;
    if (!isClusterFile(found)) {
      throw damaged(`${this.#clusterPath} is not a cluster file of version ${VERSION}`);
    }
    return { ...found, nodeFlags: migrateNodeFlags(found.nodeFlags) };
  }

  write(contents: Omit<ClusterFile, 'version'>): ClusterFile {
    const file = { version: VERSION, ...contents };
    writeJson(this.#clusterPath, file);
    return file;
  }

  readPartition(): Partition {
    const found = readJson(this.#partitionPath);
    return Array.isArray(found) ? found : undefined;
  }

  writePartition(partition: Partition): void {
    if (partition === undefined) removeFileSync(this.#partitionPath);
    else writeJson(this.#partitionPath, partition);
  }

  /** Reads the process that was last started for a node. It may have ended since. */
  readProcess(id: NodeId): ProcessIdentity | undefined {
    return readProcess(this.processPath(id));
  }

  processPath(id: NodeId): string {
    return join(this.#nodePath(id), PROCESS_FILE);
  }

  dataPath(id: NodeId): string {
    return join(this.#nodePath(id), 'data');
  }

  /**
   * Returns the operator token that most of these nodes' data directories have, or else the newest; undefined if there is
   * none. The newest file alone may hold a replaced token: after a crash, a node may write
   * the token of its stored state until it has caught up.
   */
  operatorToken(...ids: readonly NodeId[]): string | undefined {
    const files = ids.flatMap((id) => {
      const path = join(this.dataPath(id), OPERATOR_FILE);
      try {
        return { writtenMs: statSync(path).mtimeMs, token: readFileSync(path, 'utf8').trim() };
      } catch {
        return []; // Authentication is not enabled yet.
      }
    });
    const count = (token: string): number => files.filter((file) => file.token === token).length;
    return files.toSorted(
      (one, other) => count(other.token) - count(one.token) || other.writtenMs - one.writtenMs,
    )[0]?.token;
  }

  logPath(id: NodeId): string {
    return join(this.#nodePath(id), 'node.log');
  }

  get #clusterPath(): string {
    return join(this.path, CLUSTER_FILE);
  }

  get #partitionPath(): string {
    return join(this.path, 'partition.json');
  }

  #nodePath(id: NodeId): string {
    return join(this.path, `n${id}`);
  }
}

function isClusterFile(value: unknown): value is ClusterFile {
  if (!isObject(value) || value['version'] !== VERSION || typeof value['clusterId'] !== 'string')
    return false;
  const nodes: unknown = value['nodes'];
  const flags: unknown = value['nodeFlags'];
  if (!Array.isArray(flags) || !flags.every((flag) => typeof flag === 'string')) return false;
  return Array.isArray(nodes) && nodes.length > 0 && nodes.every(isLocalNodeAddress);
}

function isLocalNodeAddress(value: unknown): value is LocalNodeAddress {
  if (!isObject(value) || !Number.isInteger(value['id'])) return false;
  const { address, listen, former } = value;
  return typeof address === 'string' && [listen, former].every(isTextOrMissing);
}

function isTextOrMissing(value: unknown): boolean {
  return value === undefined || typeof value === 'string';
}
