import type { QueueCommand, QueueResult } from '../../../core/machine/features/queue/queue-types.ts';
import { lengthPrefixed } from '../../../core/machine/framework/length-prefixed.ts';
import { TXN, type Txn, type TxnResult } from '../../../core/machine/root/txn/txn-requests.ts';
import { machineRecords } from '../machine-records.ts';
import type { CommittedHistory, ReferenceEntry } from '../monitors/reference.ts';
import { claim } from '../violation.ts';
import { WORKFLOW_QUEUES } from '../workloads/defined-workflow/programs.ts';
import { ORDER_QUEUES } from '../workloads/shop/subscribing.ts';
import { claimResult } from './claim-result.ts';
import { QueueModel } from './queue-model.ts';

const NAME = 'queue model';
const MACHINE = 'kvorum-queue';

/**
 * Checks the workload's queues against an independent model:
 * - Each message is delivered to one consumer at a time, not before its delay has passed, and in order within its group.
 * - A message remains until its most recent consumer acknowledges it, or until it has failed too often.
 * - No message is lost or acknowledged twice.
 * - At most one waiting message has a given deduplication key, and each occurrence of a schedule sends one message.
 * - Deliveries never exceed the rate limit, and a paused queue delivers nothing.
 * - Higher priorities go first, and keys take turns within their limits.
 *
 * @returns the final state of the queues, by name
 * @throws Violation
 */
export function checkQueueHistory({
  entries,
  tree,
}: Pick<CommittedHistory, 'entries' | 'tree'>): ReadonlyMap<string, QueueModel> {
  const queues = new Map<string, QueueModel>();
  let timeMs = 0;
  for (const entry of entries.values()) {
    // Advances the models only when the timestamp changes. All commands of one batch have the same timestamp.
    if (entry.logged.timeMs > timeMs) for (const queue of queues.values()) queue.pass(entry.logged);
    ({ timeMs } = entry.logged);
    for (const { command, result } of commandsIn(entry)) {
      if (WORKFLOW_QUEUES.includes(command.queue)) continue;
      let queue = queues.get(command.queue);
      if (queue === undefined) queues.set(command.queue, (queue = new QueueModel()));
      claimResult(NAME, entry, result.kind, queue.apply(command, result, entry.logged));
    }
  }
  const stored = [...machineRecords(tree, MACHINE).range('b', 'c')].filter(
    ([key]) => !isOfOtherWorkload(key),
  ).length;
  const open = [...queues.values()].reduce((sum, { messages }) => sum + messages.size, 0);
  claim(stored === open, NAME, () => `${open} messages are open, but the queues have ${stored}`);
  return queues;
}

function isOfOtherWorkload(bodyKey: string): boolean {
  return [...WORKFLOW_QUEUES, ...ORDER_QUEUES].some((queue) =>
    bodyKey.startsWith(`b${lengthPrefixed(queue)}`),
  );
}

interface AppliedCommand {
  readonly command: QueueCommand;
  readonly result: QueueResult;
}

/** Returns the queue commands that an entry contains, directly or inside a transaction. */
export function commandsIn({ logged, outcome, effective }: ReferenceEntry): readonly AppliedCommand[] {
  if (!effective || outcome.kind !== 'applied') return [];
  if (logged.machine === MACHINE)
    return [{ command: logged.body as QueueCommand, result: outcome.result as QueueResult }];
  if (logged.machine !== TXN) return [];
  const result = outcome.result as TxnResult;
  return (logged.body as Txn).success.flatMap((operation, at) => {
    if (operation.kind !== 'command' || operation.machine !== MACHINE) return [];
    const own = result.kind === 'txn' ? result.results[at] : result.result;
    return { command: operation.body as QueueCommand, result: own as QueueResult };
  });
}
