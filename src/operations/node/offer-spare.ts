import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from '../../client/client.ts';
import type { SpareTerms } from '../../client/spares-client.ts';
import { StoreError } from '../../lib/base/errors.ts';
import type { EventLog } from '../../node/event-log.ts';
import type { RunningNode } from '../../node/running-node.ts';
import type { AcceptedSpareTerms } from './accepted-spare-terms.ts';
import { InternalClient, type InternalClientOptions } from './internal-client.ts';

const RETRY_DELAY_MS = 1_000;
const UNCHANGED =
  'these flags were applied before; `npx kvorum member list` shows whether this node is still a spare';

export interface SpareOfferOptions extends InternalClientOptions {
  readonly terms: SpareTerms;
  readonly accepted: AcceptedSpareTerms;
}

/**
 * Registers this node as a spare of its cluster, unless it is a voter. Terms that the cluster has accepted once are not
 * offered again, because an operator may have changed or withdrawn them since. Retries until the cluster accepts or the
 * node stops, because the cluster may currently have no leader or be waiting for an upgrade.
 */
export async function offerSpare(
  node: RunningNode,
  log: EventLog,
  { terms, accepted, ...access }: SpareOfferOptions,
): Promise<void> {
  await using own = new InternalClient(node, access);
  const stopped = node.stopped.then(() => 'stopped' as const);
  const text = `${JSON.stringify({ afterMs: terms.afterMs, dryRun: terms.dryRun ?? false })}\n`;
  let isOffered = false;
  let trouble: string | undefined;
  for (;;) {
    try {
      const client = await own.current();
      const { nodeId } = node.status();
      if (!(await isLearner(client, nodeId)))
        return log.info('no spare', { message: 'this node is a voter, so it is no longer a spare' });
      if (!isOffered && (await accepted.read()) === text)
        return log.info('spare flags unchanged', { message: UNCHANGED });
      if (!isOffered) await client.spares.offer(nodeId, terms);
      isOffered = true;
      await accepted.write(text);
      log.info('spare', { ...terms });
      return;
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      const { code, message, advice } = error;
      if (message !== trouble)
        log.warn(isOffered ? 'spare flags not stored' : 'no spare yet', { code, message, advice });
      trouble = message;
    }
    if ((await Promise.race([stopped, sleep(RETRY_DELAY_MS)])) === 'stopped') return;
  }
}

async function isLearner(client: Client, id: number): Promise<boolean> {
  const { members } = await client.members.list();
  return members.find((member) => member.id === id)?.role === 'learner';
}
