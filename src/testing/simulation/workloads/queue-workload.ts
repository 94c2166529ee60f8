import type {
  QueueCommand,
  QueueKeyLimit,
  QueueReceipt,
  QueueResult,
  ReceivedMessage,
} from '../../../core/machine/features/queue/queue-types.ts';
import { fromKvRow, type KvRow } from '../../../core/machine/store/keys/kv-records.ts';
import type { Random } from '../../../lib/base/random.ts';
import type { SimulatedCall } from '../calls.ts';
import { checkQueueHistory } from '../checkers/queue-history.ts';
import { machineRecords } from '../machine-records.ts';
import { claim } from '../violation.ts';
import { awkwardBytes, awkwardKey } from './awkward-text.ts';
import { type FinishedRun, type Submit, txnCall, type Workload } from './workload.ts';

const QUEUE = awkwardKey('q', 2);
/**
 * Prefix of the keys that mark processed messages. A consumer writes such a key in the same transaction in which it
 * acknowledges the message.
 */
const DONE = 'done/';
/** The job queue that the simulated workers process. */
export const JOBS = 'jobs';
/** Prefix of the keys that mark finished jobs. A worker writes such a key in the same transaction that finishes the job. */
export const WORKED = 'worked/';

/** Producers send messages; consumers process them, time out or crash. Each message must take effect exactly once. */
export class QueueWorkload implements Workload {
  readonly name = 'queue';
  #sent = 0;
  /** Wall-clock send time of the message that a consumer received last. */
  #wallMs = 0;

  next(random: Random, submit: Submit): void {
    if (random.chance(0.4)) return sendJob(random, submit);
    if (random.chance(0.25)) return sendRanked(random, submit);
    if (random.chance(0.5)) {
      const delayMs = random.integer(1, 2_000);
      send(submit, {
        kind: 'send',
        queue: QUEUE,
        body: awkwardBytes(random, `m${++this.#sent}`),
        ...(random.chance(0.5) && { group: awkwardKey('g', random.pick([1, 3])) }),
        ...(random.chance(0.3) && { delayMs }),
        ...(random.chance(0.3) && { delayMs: delayMs * 10, dueWallMs: this.#wallMs + delayMs * 10 }),
        ...(random.chance(0.5) && { attempts: random.integer(1, 3) }),
      });
      return;
    }
    const finishMs = random.pick([50, 500, 3_000]);
    const body = { kind: 'receive', queue: QUEUE, max: random.integer(1, 3), finishMs };
    submit({ kind: 'command', machine: 'kvorum-queue', body }, (response) => {
      if (response.kind !== 'ok') return;
      const result = response.result as QueueResult;
      if (result.kind !== 'received') return;
      this.#wallMs = result.messages.at(-1)?.sentWallMs ?? this.#wallMs;
      for (const message of result.messages) this.#processMessage(random, submit, message);
    });
  }

  check({ reference }: FinishedRun): void {
    const queues = checkQueueHistory(reference);
    const kv = machineRecords(reference.tree, 'kv');
    for (const prefix of [DONE, WORKED])
      for (const [key, row] of kv.range<KvRow>(prefix, `${prefix}\xff`)) {
        const { version } = fromKvRow(row);
        claim(version === 1, 'one effect a message', () => `the work of ${key} was done ${version} times`);
      }
    for (const { id, isDone } of queues.get(JOBS)?.sent ?? [])
      claim(isDone === (kv.get(WORKED + String(id)) !== undefined), 'one effect a message', () =>
        isDone ? `job ${id} is gone without its effect` : `job ${id} has its effect, and is still there`,
      );
  }

  #processMessage(random: Random, submit: Submit, { id, receipt }: ReceivedMessage): void {
    const delivery = { queue: QUEUE, id, receipt };
    const choice = random.integer(1, 10);
    if (choice === 1) return;
    if (choice === 2)
      return send(submit, { kind: 'give-back', ...delivery, delayMs: random.integer(0, 500) });
    if (choice === 3) send(submit, { kind: 'extend', ...delivery, finishMs: 1_000 });
    submit(acknowledgeWithEffect(DONE, delivery));
  }
}

const KEY_LIMITS: readonly QueueKeyLimit[] = [
  { key: 'a', concurrency: 1 },
  { key: 'a', concurrency: 2 },
  { key: 'b', rate: { max: 2, perMs: 2_000 } },
  { key: 'c' },
];

/** Sends messages with priorities and limits in one transaction, pauses the queue for a time, or purges it. */
function sendRanked(random: Random, submit: Submit): void {
  if (random.chance(0.05))
    return send(submit, { kind: 'pause', queue: QUEUE, forMs: random.integer(1, 1_000) });
  if (random.chance(0.05)) return send(submit, { kind: 'purge', queue: QUEUE });
  const success = Array.from({ length: random.integer(1, 3) }, () => {
    const body: QueueCommand = {
      kind: 'send',
      queue: QUEUE,
      body: new Uint8Array(),
      ...(random.chance(0.5) && { priority: random.integer(-1, 1) }),
      ...(random.chance(0.7) && { keyLimit: random.pick(KEY_LIMITS) }),
      ...(random.chance(0.2) && { group: 'g' }),
      ...(random.chance(0.3) && { unique: 'u', replace: true, delayMs: random.pick([0, 500]) }),
    };
    return { kind: 'command', machine: 'kvorum-queue', body };
  });
  submit(txnCall(success));
}

/** Sends a job, or pauses the queue for a while. */
function sendJob(random: Random, submit: Submit): void {
  if (random.chance(0.05)) {
    const resume = (): void => send(submit, { kind: 'resume', queue: JOBS });
    return submit({ kind: 'command', machine: 'kvorum-queue', body: { kind: 'pause', queue: JOBS } }, resume);
  }
  send(submit, {
    kind: 'send',
    queue: JOBS,
    body: new Uint8Array(),
    attempts: random.integer(1, 4),
    ...(random.chance(0.7) && { losses: random.integer(1, 3) }),
    ...(random.chance(0.5) && { unique: random.pick(['ann', 'bob']) }),
    // Jobs without a delay join the scheduled runs, and so run one at a time.
    delayMs: random.chance(0.3) ? random.integer(1, 2_000) : Number(random.chance(0.85)),
    ...(random.chance(0.2) && { group: 'g' }),
  });
}

/** A transaction that acknowledges a message, and writes its effect: a key of the prefix and the message's id. */
export function acknowledgeWithEffect(prefix: string, receipt: QueueReceipt): SimulatedCall {
  return txnCall([
    { kind: 'put', key: prefix + String(receipt.id), value: new Uint8Array() },
    { kind: 'command', machine: 'kvorum-queue', body: { kind: 'acknowledge', ...receipt } },
  ]);
}

function send(submit: Submit, body: QueueCommand): void {
  submit({ kind: 'command', machine: 'kvorum-queue', body });
}
