import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { StoreError } from '../../lib/base/errors.ts';
import { tryOr } from '../../lib/base/try-or.ts';
import { type DirectoryIdentity, isCopyOf } from '../../lib/files/directory-identity.ts';
import { isKnownDead, type ProcessIdentity, stateOf } from '../../lib/platform/process-identity.ts';
import { DEFAULT_DIRECTORY } from '../default-endpoints.ts';
import { compareClusters } from './compare-clusters.ts';

/** File in a local cluster's directory that holds its endpoints, from the start of `kvorum dev` until the cluster stops. */
export const ENDPOINTS_FILE = 'endpoints';
/** File beside it that describes the cluster. */
export const CLUSTER_FILE = 'cluster.json';
/** File beside it with the ID of the latest start. */
export const RUN_FILE = 'run.json';
/** File in a node's directory that identifies its latest process. */
export const PROCESS_FILE = 'process.json';

/** Advice of the error for a node that does not belong to the project's cluster. */
const OTHER_PROJECT_ADVICE =
  "`npx kvorum dev` starts the project's cluster, on another port if necessary. If you mean this node, set KVORUM_ENDPOINTS.";

/** A local cluster of the project in which this process runs. */
export interface ProjectCluster {
  readonly directory: string;
  /** Undefined if its cluster file cannot be read. */
  readonly clusterId: string | undefined;
  /** Where its nodes listen, or last did. Once it has stopped, anything else may listen there. */
  readonly endpoints: string;
  /** Whether `kvorum dev` has published the endpoints for `connect()`. That remains so if it is killed. */
  readonly isPublished: boolean;
  readonly isRunning: boolean;
  /** Changes with each start. */
  readonly runId: string;
}

interface ClusterIdentity {
  readonly clusterId?: string;
  readonly origin?: DirectoryIdentity;
  readonly nodes?: readonly { readonly id: number; readonly address: string }[];
}

/**
 * Returns the local clusters in the working directory, the package root and the workspace root, in this order. No other
 * parent directory counts, since it may belong to another project or user.
 */
export function findProjectClusters(): readonly ProjectCluster[] {
  try {
    const directory = process.cwd();
    const parents = new Set([
      directory,
      projectRootOf(directory) ?? directory,
      workspaceRootOf(directory) ?? directory,
    ]);
    return [...parents].flatMap((parent) => readCluster(join(parent, DEFAULT_DIRECTORY)) ?? []);
  } catch {
    return []; // The runtime allows no file access.
  }
}

function readCluster(directory: string): ProjectCluster | undefined {
  if (!existsSync(directory)) return undefined;
  const path = join(directory, ENDPOINTS_FILE);
  const published = existsSync(path) ? readFileSync(path, 'utf8').trim() || undefined : undefined;
  const { clusterId, nodes = [] } = readIdentity(directory);
  if ((clusterId ?? published) === undefined) return undefined;
  const isPublished = published !== undefined;
  const states = nodes.map(({ id }) => nodeState(directory, id));
  const isUnobserved = nodes.length === 0 || states.includes('unknown');
  return {
    directory,
    clusterId,
    endpoints: published ?? nodes.map(({ address }) => address).join(','),
    isPublished,
    isRunning: states.includes('running') || (isPublished && isUnobserved),
    runId: readFields<{ id: string }>(join(directory, RUN_FILE)).id ?? clusterId ?? directory,
  };
}

function nodeState(directory: string, id: number): 'running' | 'dead' | 'unknown' {
  const { pid, startedAt, ...rest } = readFields<ProcessIdentity>(join(directory, `n${id}`, PROCESS_FILE));
  if (pid === undefined || startedAt === undefined) return 'unknown';
  const identity = { pid, startedAt, ...rest };
  if (stateOf(identity) !== 'stopped') return 'running';
  return isKnownDead(identity) ? 'dead' : 'unknown';
}

/**
 * Call it before sending credentials to an endpoint from a project's files: another process may have taken the port.
 *
 * @throws StoreError UNREACHABLE if the node is known to be dead, or no longer has that address
 */
export function requireLivingNode({ directory, endpoints }: ProjectCluster, endpoint: string): void {
  const { nodes } = readIdentity(directory);
  const node = nodes?.find(({ address }) => address === endpoint);
  const hasMoved = nodes !== undefined && endpoints.split(',').includes(endpoint);
  if (node === undefined ? !hasMoved : nodeState(directory, node.id) !== 'dead') return;
  const message = "the project's node does not run at this address, so it gets no credentials";
  throw new StoreError('UNREACHABLE', message, { advice: OTHER_PROJECT_ADVICE, reason: 'other-project' });
}

/** Throws StoreError CONFIG_INVALID for a copy of a local cluster that has not been started, and so still names the original. */
export function refuseCopiedCluster(directory: string): void {
  const { origin } = readIdentity(directory);
  if (origin === undefined || !isCopyOf(directory, origin)) return;
  throw new StoreError(
    'CONFIG_INVALID',
    `${directory} is a copy of ${origin.path}, and has no running node`,
    {
      advice:
        'Start it with `npx kvorum dev` or `npx kvorum cluster start`. For another cluster, set KVORUM_ENDPOINTS.',
    },
  );
}

/**
 * Returns the error for a node of another cluster at the endpoints from a project's files, or at the default ones.
 */
export function checkProjectNode(
  project: ProjectCluster,
  endpoint: string,
  clusterId: string,
): StoreError | undefined {
  const { directory } = project;
  // A recovered or restored cluster keeps its name.
  const isSame = (own: string | undefined): boolean =>
    own !== undefined && compareClusters({ clusterId: own }, { clusterId }) !== 'other';
  // The user may have deleted the directory and started afresh.
  if (
    project.clusterId === undefined ||
    isSame(project.clusterId) ||
    isSame(readIdentity(directory).clusterId)
  )
    return undefined;
  const message = `the node at ${endpoint} does not belong to this project's cluster in ${directory}`;
  return new StoreError('CLUSTER_MISMATCH', message, {
    advice: OTHER_PROJECT_ADVICE,
    reason: 'other-project',
  });
}

function readIdentity(directory: string): ClusterIdentity {
  return readFields<ClusterIdentity>(join(directory, CLUSTER_FILE));
}

function readFields<Fields>(path: string): Partial<Fields> {
  // A client does not need this file. The commands that do need it report its damage.
  // An editor may have saved package.json with a byte order mark, which `trim` removes.
  return tryOr(() => ({ ...(JSON.parse(readFileSync(path, 'utf8').trim()) as Partial<Fields>) }), {});
}

/** As for npm, the root is the nearest directory that has a `package.json`. */
export function projectRootOf(directory: string): string | undefined {
  return findUp(directory, (each) => existsSync(join(each, 'package.json')));
}

function workspaceRootOf(directory: string): string | undefined {
  return findUp(
    directory,
    (each) =>
      'workspaces' in readFields(join(each, 'package.json')) || existsSync(join(each, 'pnpm-workspace.yaml')),
  );
}

function findUp(directory: string, isRoot: (directory: string) => boolean): string | undefined {
  if (isRoot(directory)) return directory;
  return dirname(directory) === directory ? undefined : findUp(dirname(directory), isRoot);
}
