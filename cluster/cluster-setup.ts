import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { NodeId } from '../src/lib/base/flavor.ts';
import { shellQuote } from '../src/lib/text/shell-quote.ts';
import { IDENTITY_FILES, RESTORING_FILE } from '../src/node/storage/identity.ts';
import { ClusterError } from './cluster-error.ts';
import type { ClusterDirectory, ClusterFile, LocalNodeAddress } from './cluster-file.ts';
import { dirFlag } from './dir-flag.ts';
import { findFreeBlock, isFree } from './ports.ts';

/** Number of ports that even a single node reserves. Clients try three by default, and must find nothing else there. */
export const RESERVED_PORTS = 3;

export interface LocalClusterOptions {
  readonly path: string;
  /** Flags passed unchanged to every node from its next start on; undefined keeps the previous flags. */
  readonly nodeFlags?: readonly string[] | undefined;
  /** Returns additional environment variables for a node. Called at each start of the node. */
  readonly environment?: (id: NodeId) => Readonly<Record<string, string>>;
  /** Limit on open files and sockets for each node; undefined inherits the limit of this process. */
  readonly openFilesMax?: number | undefined;
}

export interface NewClusterOptions extends LocalClusterOptions {
  readonly size: number;
  readonly firstPort: number;
  /** Addresses of the nodes; by default they use consecutive free ports. */
  readonly addresses?: readonly LocalNodeAddress[];
}

/** Reads the file of an existing cluster, and stores new node flags in it. Throws ClusterError `no-cluster`. */
export function openClusterFile(directory: ClusterDirectory, options: LocalClusterOptions): ClusterFile {
  const file = directory.read();
  if (file === undefined) {
    throw new ClusterError(
      'no-cluster',
      `there is no cluster in ${options.path}; \`npx kvorum cluster start${dirFlag({ dir: options.path })}\` ` +
        'starts one, and --dir selects another directory',
    );
  }
  const { nodeFlags } = options;
  return nodeFlags === undefined ? file : directory.write({ ...file, nodeFlags });
}

/** Writes the cluster file of a new cluster. Throws ClusterError `bad-request` if the directory already has a cluster, or a node's data. */
export async function createClusterFile(
  directory: ClusterDirectory,
  options: NewClusterOptions,
): Promise<ClusterFile> {
  if (directory.read() !== undefined) {
    throw new ClusterError('bad-request', `${options.path} already contains a cluster; choose another --dir`);
  }
  if ([...IDENTITY_FILES, RESTORING_FILE].some((name) => existsSync(join(options.path, name)))) {
    throw new ClusterError(
      'bad-request',
      `${options.path} is the data directory of one node, as \`backup restore\` creates it; start it with \`npx kvorum node --dir ${shellQuote(options.path)} --address HOST:PORT\`, or choose another --dir`,
    );
  }
  const ids = Array.from({ length: options.size }, (_, at) => at + 1);
  const nodes = options.addresses ?? (await allocateAddresses(options.firstPort, ids));
  const { nodeFlags = [] } = options;
  return directory.write({ clusterId: randomUUID(), nodes, nodeFlags });
}

/** Assigns the nodes the first free consecutive ports from `firstPort` up. */
export async function allocateAddresses(
  firstPort: number,
  ids: readonly NodeId[],
): Promise<readonly LocalNodeAddress[]> {
  const isDisplaced = ids.length === 1 && !(await isFree(firstPort));
  const port = await findFreeBlock(isDisplaced ? firstPort + RESERVED_PORTS : firstPort, ids.length);
  if (port === undefined) {
    throw new ClusterError(
      'bad-request',
      `there are no ${ids.length} consecutive free ports at or above ${firstPort}; choose a lower port`,
    );
  }
  return ids.map((id, at) => ({ id, address: `127.0.0.1:${port + at}` }));
}
