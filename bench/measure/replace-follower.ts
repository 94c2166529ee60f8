/** Replaces a follower with a node whose disk is empty. */

import { readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { joinNode } from '../../cluster/join-node.ts';
import { fetchStatus } from '../../cluster/node-http.ts';
import { waitUntil } from '../../cluster/wait-until.ts';
import type { NodeId } from '../../src/lib/base/flavor.ts';
import type { KvorumTarget } from '../targets/kvorum.ts';

const JOIN_MS = 30_000;
/** A follower has caught up when it lacks at most this many entries of the leader's log. */
const BEHIND_MAX = 100;

export interface Replacement<Result> {
  readonly fresh: NodeId;
  /** Whether the new node received a snapshot instead of the log. */
  readonly installed: boolean;
  /** Time from the new node's `node started` to its `snapshot installed`; NaN without a snapshot. */
  readonly installSeconds: number;
  /** The result of `whileCatchingUp`. */
  readonly result: Result;
}

export async function replaceFollower<Result>(
  target: KvorumTarget,
  whileCatchingUp: (isDone: () => Promise<boolean>) => Promise<Result>,
): Promise<Replacement<Result>> {
  const { cluster } = target;
  const { leader, follower: lost } = await target.roles();
  await cluster.stop([lost]);
  const nodeAddress = await target.allocateAddress();
  const fresh = await joinNode(cluster, {
    wantsVote: true,
    replaces: lost,
    nodeAddress,
    timeoutMs: JOIN_MS,
  });
  const result = await whileCatchingUp(() => hasCaughtUp(target, leader, fresh));
  const log = readFileSync(cluster.directory.logPath(fresh), 'utf8');
  const installed = log.includes('snapshot installed');
  const installSeconds = (loggedMs(log, 'snapshot installed') - loggedMs(log, 'node started')) / 1000;
  await untilReplaced(target, lost);
  await rm(cluster.directory.dataPath(lost), { recursive: true, force: true });
  cluster.forget(lost);
  return { fresh, installed, installSeconds, result };
}

/** Returns the time of an event in a node's log; NaN if it is missing. */
function loggedMs(log: string, event: string): number {
  return Date.parse(new RegExp(`"time":"([^"]+)".*"event":"${event}"`).exec(log)?.[1] ?? '');
}

async function hasCaughtUp({ cluster }: KvorumTarget, leader: NodeId, follower: NodeId): Promise<boolean> {
  const [ahead, behind] = await Promise.all(
    [leader, follower].map((id) => fetchStatus(cluster.addressOf(id))),
  );
  if (ahead === undefined || behind === undefined) return false;
  return behind.stateBytes > 0 && behind.appliedIndex >= ahead.commitIndex - BEHIND_MAX;
}

/** Waits until the new node is a voter and the lost node is no longer a member. */
async function untilReplaced({ client }: KvorumTarget, lost: NodeId): Promise<void> {
  await waitUntil({ what: `node ${lost} is no longer a member`, timeoutMs: JOIN_MS }, async () => {
    const list = await client.members.list();
    const isDone = list.settled && list.members.every(({ id, role }) => id !== lost && role === 'voter');
    return isDone || undefined;
  });
}
