import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../client/client.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { NodeId } from '../../lib/base/flavor.ts';
import type { EventLog } from '../../node/event-log.ts';
import type { RunningNode } from '../../node/running-node.ts';
import type { MemberReport } from '../../wire/admin-frames.ts';
import { CatchUpTracker } from './catch-up-tracker.ts';
import { InternalClient, type InternalClientOptions } from './internal-client.ts';
import { warnOfMissingMember } from './replacement-warnings.ts';

const POLL_INTERVAL_MS = 200;
const PROGRESS_INTERVAL_MS = 2_000;

/**
 * Requests the promotion of a joined node to voter, and logs its catch-up progress. Resolves when the node is a voter,
 * no longer wants to be one, or has stopped.
 */
export async function seekPromotion(
  node: RunningNode,
  log: EventLog,
  options: InternalClientOptions,
): Promise<void> {
  await using own = new InternalClient(node, options);
  const stopped = node.stopped.then(() => 'stopped' as const);
  const progress = new CatchUpTracker();
  let reportedMs = -Infinity;
  let trouble: string | undefined;
  let replaces = node.wish?.replaces;
  while (node.wish !== undefined) {
    const client = await own.current();
    const { nodeId } = node.status();
    const members = await listMembers(client);
    const report = members.find(({ id }) => id === nodeId);
    if (report?.role === 'learner' && replaces !== undefined && members.every(({ id }) => id !== replaces)) {
      // Another node, or an operator, has removed that member since this node joined.
      warnOfMissingMember(
        log,
        replaces,
        members.filter((member) => member !== report),
      );
      replaces = undefined;
    }
    const isDue = performance.now() - reportedMs >= PROGRESS_INTERVAL_MS;
    if (report?.progress !== undefined && isDue) {
      reportedMs = performance.now();
      log.info('catching up', progress.fields(report.progress));
    }
    const isReady =
      report?.role === 'learner' && report.progress?.state === 'replicate' && node.wish !== undefined;
    const error = isReady ? await requestPromotion(client, nodeId, replaces) : undefined;
    if (error !== undefined && error.code !== 'LEARNER_BEHIND' && error.message !== trouble) {
      trouble = error.message;
      log.warn('no vote yet', { code: error.code, message: error.message, advice: error.advice });
    }
    if ((await Promise.race([stopped, sleep(POLL_INTERVAL_MS)])) === 'stopped') return;
  }
  log.info('voting');
}

/** Returns the members as the leader reports them; none if no leader responds. */
async function listMembers(client: Client): Promise<readonly MemberReport[]> {
  try {
    return (await client.members.list()).members;
  } catch (error) {
    if (error instanceof StoreError) return [];
    throw error;
  }
}

async function requestPromotion(
  client: Client,
  id: NodeId,
  replaces: NodeId | undefined,
): Promise<StoreError | undefined> {
  try {
    await (replaces === undefined ? client.members.promote(id) : client.members.replace(replaces, id));
    return undefined;
  } catch (error) {
    if (error instanceof StoreError) return error;
    throw error;
  }
}
