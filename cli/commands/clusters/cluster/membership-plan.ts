/**
 * Changes the members of a local cluster. The plan is stored before the cluster hears of it, so that the next command
 * can finish an interrupted one. Callers hold the lock `command`.
 */

import { join } from 'node:path';
import { ClusterError } from '../../../../cluster/cluster-error.ts';
import { RESERVED_PORTS } from '../../../../cluster/cluster-setup.ts';
import { connectLocal } from '../../../../cluster/connect-local.ts';
import { dirFlag } from '../../../../cluster/dir-flag.ts';
import { joinNode, type JoinOptions } from '../../../../cluster/join-node.ts';
import { readJson, writeJson } from '../../../../cluster/json-file.ts';
import type { LocalCluster } from '../../../../cluster/local-cluster.ts';
import { isFree } from '../../../../cluster/ports.ts';
import { waitUntil } from '../../../../cluster/wait-until.ts';
import type { Client } from '../../../../src/client/client.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { removeFileSync } from '../../../../src/lib/files/persist-file.ts';
import { plural } from '../../../../src/lib/text/plural.ts';
import { generateIncarnation } from '../../../../src/node/storage/identity.ts';
import { CatchUpTracker } from '../../../../src/operations/node/catch-up-tracker.ts';
import type { MemberReport } from '../../../../src/wire/admin-frames.ts';
import { note } from '../../../output/output.ts';
import { notRunningError } from './find-part.ts';
import type { OpenFlags } from './start-options.ts';

/** The new node of `cluster add` or `cluster replace`. */
export interface Join {
  readonly wantsVote: boolean;
  /** For a spare: how long a voter must be unresponsive before the node replaces it, in ms. */
  readonly spareAfterMs?: number;
  /** For a spare: whether it only reports what it would do. */
  readonly spareDryRun?: boolean;
  readonly replaces?: NodeId;
  /** The user's name for the replaced node. By the next command, `leader` may be another one. */
  readonly word?: string;
}

/** The contents of `growth.json`. */
interface MembershipPlan {
  /** The number of members to grow to; 0 for no growth. */
  readonly size: number;
  /** Incarnation of the node that joins next, or is joining. */
  readonly incarnation: string;
  /** Undefined if that node is a voter of the growth. */
  readonly join?: Join | undefined;
  /** The node that `cluster delete` is removing, and the user's name for it. */
  readonly deletion?: { readonly id: NodeId; readonly word: string } | undefined;
}

export interface ChangeOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
}

const PROGRESS_INTERVAL_MS = 1_000;
/** Timeouts in ms of a membership change, and for a new node to catch up. */
const TIMEOUT_MS = { change: 60_000, catchUp: 600_000 } as const;

/** Stores the size that the flags ask for. Throws ClusterError `bad-request` if the cluster cannot grow to it. */
export function planGrowth(cluster: LocalCluster, { nodes: size, dir }: OpenFlags): void {
  const { ids } = cluster;
  if (size === undefined || (size === ids.length && readPlan(cluster).size === 0)) return;
  const command = (words: string): string => `\`npx kvorum cluster ${words}${dirFlag({ dir })}\``;
  const holds = `${dir} holds a cluster of ${plural(ids.length, 'node')}, not ${size}`;
  if (size < ids.length) {
    const replaced = readPlan(cluster).join?.replaces;
    if (replaced !== undefined && ids.includes(replaced)) {
      const advice = `start it without --nodes, and run ${command(`replace ${replaced}`)}`;
      throw new ClusterError('bad-request', `${holds}; to finish its interrupted replacement, ${advice}`);
    }
    const deletion = command(`delete ${ids.slice(size).join(' ')}`);
    throw new ClusterError(
      'bad-request',
      `${holds}; to shrink it, start it without --nodes, and run ${deletion}`,
    );
  }
  if (size > ids.length && cluster.network.partitioned !== undefined)
    throw new ClusterError(
      'bad-request',
      `${holds}, which cannot grow during a partition; run ${command('heal')} first`,
    );
  updatePlan(cluster, { size });
}

/** Adds voters one at a time, until the cluster has the planned number of members. */
export async function finishGrowth(cluster: LocalCluster, signal: AbortSignal): Promise<void> {
  const { size } = readPlan(cluster);
  if (size === 0) return;
  const options = { timeoutMs: TIMEOUT_MS.change, signal };
  await settleJoin(cluster, options);
  while ((await listMembers(cluster, options)).length < size) await completeAndNote(cluster, options);
  updatePlan(cluster, { size: 0 });
}

/** Completes the join of an interrupted command if the cluster has its member, and otherwise drops it. */
export async function settleJoin(cluster: LocalCluster, options: ChangeOptions): Promise<void> {
  const { join: planned } = readPlan(cluster);
  const member = await findJoining(cluster, options);
  if (member === undefined) return updatePlan(cluster, { join: undefined });
  if (member.role !== 'voter') return completeAndNote(cluster, options);
  // The join has finished without its command, and the node need not be running any more.
  if (planned?.replaces !== undefined) await stopFormerMember(cluster, planned.replaces);
  forgetJoin(cluster);
}

async function completeAndNote(cluster: LocalCluster, options: ChangeOptions): Promise<void> {
  const id = await completeJoin(cluster, options);
  note(`added node ${id} at ${cluster.addressOf(id)}`);
  forgetJoin(cluster);
}

/** Takes the remaining steps of the planned join, and returns the node's id. Report it, and then call {@link forgetJoin}. */
export async function completeJoin(cluster: LocalCluster, options: ChangeOptions): Promise<NodeId> {
  const { incarnation, join: planned } = readPlan(cluster);
  const { wantsVote = true, replaces, spareAfterMs: afterMs, spareDryRun: dryRun } = planned ?? {};
  let id = (await findJoining(cluster, options))?.id;
  const part = cluster.parts.find((each) => each.id === id);
  if (id === undefined || part === undefined) {
    const reserved: Pick<JoinOptions, 'nodeAddress'> =
      planned === undefined ? { nodeAddress: { address: await nextAddress(cluster) } } : {};
    id = await joinNode(cluster, { ...options, ...reserved, wantsVote, replaces, incarnation });
  } else if (part.process.staysDown) throw notRunningError(cluster, part);
  else await cluster.startUnderLock([id]);
  const timeoutMs = planned === undefined ? TIMEOUT_MS.catchUp : options.timeoutMs;
  if (wantsVote || replaces !== undefined)
    await waitUntilReady(cluster, id, { ...options, timeoutMs, wantsVote });
  await using client = connectLocal(cluster, timeoutMs);
  if (afterMs !== undefined) await client.spares.offer(id, { ...options, afterMs, dryRun });
  if (replaces === undefined) return id;
  if (!wantsVote) await replaceLearner(client, replaces, id, options);
  await stopFormerMember(cluster, replaces);
  return id;
}

/** Removes the replaced learner, unless that is done. A spare may have become a voter meanwhile, and then passes its vote on. */
async function replaceLearner(
  client: Client,
  former: NodeId,
  id: NodeId,
  options: ChangeOptions,
): Promise<void> {
  const { members } = await client.members.list(options);
  const role = members.find((member) => member.id === former)?.role;
  if (role === 'learner') await client.members.remove(former, options);
  else if (role !== undefined) await client.members.replace(former, id, options);
}

/** Returns the join that gives a new node the role of this member: voter, learner, or spare with the same settings. */
export async function planSameRole(client: Client, former: NodeId, options: ChangeOptions): Promise<Join> {
  const { members } = await client.members.list(options);
  if (members.find(({ id }) => id === former)?.role !== 'learner') return { wantsVote: true };
  const spare = (await client.spares.list(options)).spares.find(({ id }) => id === former);
  return { wantsVote: false, ...(spare && { spareAfterMs: spare.afterMs, spareDryRun: spare.dryRun }) };
}

/** Ends the planned join, so that the next one adds another node. */
export function forgetJoin(cluster: LocalCluster): void {
  updatePlan(cluster, { join: undefined, incarnation: generateIncarnation() });
}

/** Returns the planned node, if it has become a member. */
export async function findJoining(
  cluster: LocalCluster,
  options: ChangeOptions,
): Promise<MemberReport | undefined> {
  const { incarnation } = readPlan(cluster);
  return (await listMembers(cluster, options)).find((member) => member.incarnation === incarnation);
}

export async function listMembers(
  cluster: LocalCluster,
  options: ChangeOptions,
): Promise<readonly MemberReport[]> {
  await using client = connectLocal(cluster, options.timeoutMs);
  return (await client.members.list(options)).members;
}

/** Stops a node that the cluster has removed, and drops it from the cluster file, unless that is done. */
export async function stopFormerMember(cluster: LocalCluster, id: NodeId): Promise<void> {
  if (!cluster.ids.includes(id)) return;
  await cluster.end({ process: cluster.processFor(id) });
  cluster.forget(id);
}

/** Waits until a new node is a voter or, if it wants no vote, has caught up. Prints its progress meanwhile. */
async function waitUntilReady(
  cluster: LocalCluster,
  id: number,
  { timeoutMs, signal, wantsVote }: ChangeOptions & Pick<Join, 'wantsVote'>,
): Promise<void> {
  await using client = connectLocal(cluster, timeoutMs);
  const progress = new CatchUpTracker();
  let reported = '';
  let reportedMs = performance.now();
  await waitUntil(
    { what: `node ${id} to ${wantsVote ? 'become a voter' : 'catch up'}`, timeoutMs, signal },
    async () => {
      cluster.requireLiving(id);
      const { settled, members } = await client.members.list(signal && { signal });
      const found = members.find((member) => member.id === id);
      if (settled && (wantsVote ? found?.role === 'voter' : found?.progress?.caughtUp === true)) return true;
      if (found?.progress !== undefined && performance.now() - reportedMs >= PROGRESS_INTERVAL_MS) {
        reportedMs = performance.now();
        const description = progress.describe(found.progress);
        if (description !== reported) note(`node ${id}: ${description}`);
        reported = description;
      }
      return undefined;
    },
  );
}

/** Prefers the ports that the cluster has reserved, which clients try by default. */
async function nextAddress(cluster: LocalCluster): Promise<string> {
  const { firstPort, parts } = cluster;
  for (let port = firstPort; port < firstPort + RESERVED_PORTS; port++) {
    const address = `127.0.0.1:${port}`;
    if (parts.every((part) => part.address() !== address) && (await isFree(port))) return address;
  }
  return `127.0.0.1:${await cluster.freePort()}`;
}

/** Returns the stored plan, or an empty one. */
export function readPlan(cluster: LocalCluster): MembershipPlan {
  return (
    (readJson(pathOf(cluster)) as MembershipPlan | undefined) ?? {
      size: 0,
      incarnation: generateIncarnation(),
    }
  );
}

/** Changes the stored plan. An empty plan has no file. */
export function updatePlan(cluster: LocalCluster, change: Partial<MembershipPlan>): void {
  const plan = { ...readPlan(cluster), ...change };
  if (plan.size === 0 && plan.join === undefined && plan.deletion === undefined)
    removeFileSync(pathOf(cluster));
  else writeJson(pathOf(cluster), plan);
}

function pathOf({ directory }: LocalCluster): string {
  return join(directory.path, 'growth.json');
}
