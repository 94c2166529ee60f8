import { hostname } from 'node:os';
import { performance } from 'node:perf_hooks';
import type { ClusterState } from '../../client/cluster/cluster-state.ts';
import { evaluateCluster } from '../../client/cluster/evaluate-cluster.ts';
import { sleep } from '../../lib/process/retry.ts';
import { conditionOf } from './conditions/condition-table.ts';
import type { ElectedRole } from './elected-role.ts';
import { type Message, messageOf } from './message.ts';
import type { NotifierOptions } from './notifier.ts';
import { OutageIds } from './outage-ids.ts';
import { Outbox } from './outbox.ts';
import { endMessageId, PersistedOutage } from './persisted-outage.ts';

export interface LeaderWatchOptions extends NotifierOptions {
  /** Monitoring role. Its holder records the outage as an event. */
  readonly watching: Pick<ElectedRole, 'isHeld'>;
  /** Notifying role. A process that holds neither role waits `STANDBY_DELAY_MS` longer, then sends the same message id. */
  readonly telling: Pick<ElectedRole, 'isHeld'>;
  /** Path of the file that remembers a reported outage across restarts of this process. */
  readonly keep: string | undefined;
}

/** Extra delay in ms before a process without an elected role sends the no-leader alert itself. */
const STANDBY_DELAY_MS = 60_000;

/** Timeout in ms for recording a leader outage as an event. It is long because a new leader may be busy. */
const RECORD_TIMEOUT_MS = 30_000;

/** A period without a leader, as seen by this process. */
interface Outage {
  readonly sinceMs: number;
  readonly sinceWallMs: number;
  /** Whether this process is responsible for recording the outage as an event in the store. */
  readonly isNoted: boolean;
  /** Notification of the start of the outage, once it has been queued. */
  notification?: Message;
}

/** Notifies operators when the cluster has no leader. Notifying needs no write, since writes fail without a leader. */
export async function watchLeader(options: LeaderWatchOptions, signal: AbortSignal): Promise<void> {
  const { client, channels, limits, watching, telling: notifying, onEvent, reminder } = options;
  const outboxes = channels.map((way) => new Outbox({ channel: way, limits, signal, onEvent }));
  const notify = (message: Message): void => outboxes.forEach((outbox) => outbox.add(message));
  const outages = new OutageIds(
    channels.length === 0 ? undefined : options.keep && `${options.keep}.cluster`,
  );
  const persisted = new PersistedOutage(options.keep);
  let outage = outageOf(persisted.message);
  const keep = (): void =>
    persisted.update(
      outage?.notification,
      (id) => outboxes.filter((outbox) => !outbox.has(id)).length / outboxes.length,
    );
  while (!signal.aborted) {
    const state = evaluateCluster({
      reports: await client.statusAll({ signal, timeoutMs: limits.responseTimeoutMs }),
    });
    if (signal.aborted) break;
    outages.observe(state);
    const reason = reasonOf(state);
    if (reason === undefined) {
      if (outage?.notification !== undefined) {
        const until = new Date().toISOString();
        notify({ ...outage.notification, id: endMessageId(outage.notification), state: 'end', until });
        const led = `There was no leader from ${outage.notification.since} to ${until}.`;
        if (outage.isNoted)
          await client.alerts
            .note({ name: 'no-leader', subject: '', reason: led }, { signal, timeoutMs: RECORD_TIMEOUT_MS })
            .catch(() => undefined);
      }
      outage = undefined;
    } else {
      outage ??= { sinceMs: performance.now(), sinceWallMs: Date.now(), isNoted: watching.isHeld };
      const condition = conditionOf('no-leader', '', reason);
      const waitMs =
        (condition.waitMs + (notifying.isHeld || watching.isHeld ? 0 : STANDBY_DELAY_MS)) * limits.patience;
      if (outage.notification === undefined && performance.now() - outage.sinceMs >= waitMs) {
        const { sinceWallMs } = outage;
        const alert = { ...condition, id: outages.next(sinceWallMs), sinceWallMs };
        outage.notification = messageOf(alert, outages.cluster, outages.uniqueId);
        notify(outage.notification);
      }
      if (outage.notification !== undefined)
        reminder.repeat(outboxes, [...(notifying.isHeld ? reminder.open : []), outage.notification]);
    }
    keep();
    await sleep(limits.pollIntervalMs, { signal });
  }
  // Persist once more on exit, because a notification may have been delivered since the last poll.
  keep();
}

/** Resumes an outage that an earlier process has reported. */
function outageOf(notified: Message | undefined): Outage | undefined {
  return (
    notified && {
      sinceMs: performance.now(),
      sinceWallMs: Date.parse(notified.since),
      isNoted: false,
      notification: notified,
    }
  );
}

/** Explains why the cluster accepts no writes. Returns undefined if a leader exists or the nodes deny status requests. */
export function reasonOf({ leader, nodes, respondingCount, fault }: ClusterState): string | undefined {
  if (leader !== undefined || (respondingCount === 0 && fault?.code !== 'UNREACHABLE')) return undefined;
  const unavailable = nodes.filter(({ status }) => status === undefined).map(({ endpoint }) => endpoint);
  if (respondingCount === 0) return `No node responds to ${hostname()}: ${unavailable.join(', ')}.`;
  const rest = unavailable.length === 0 ? 'All nodes respond' : `Not responding: ${unavailable.join(', ')}`;
  return `The cluster has no leader, so writes are unavailable. ${rest}.`;
}
