/**
 * The client of one queue. It keeps no state: each method validates its arguments, and sends commands or queries to the state
 * machine in src/core/machine/features/queue, which enforces the guarantees. A message is in one of these states:
 *
 * - `ready`: a consumer can receive it.
 * - `delayed`: it becomes ready at a later time.
 * - `behind`: it waits for an earlier message of its group.
 * - `received`: a consumer has it until its visibility timeout. An acknowledgement removes it. If the timeout expires or the
 *   consumer gives it back, it is delivered again.
 * - `failed`: it is a dead letter, usually because it has used up its attempts.
 *
 * Delivery is at-least-once, because a consumer may die between its work and its acknowledgement. Each delivery has its own
 * receipt, so a slow consumer cannot acknowledge a message that another has received since. With `op.acknowledge`, a
 * transaction commits only under a valid receipt, so its writes take effect once.
 *
 * Jobs and workflow runs are messages too, which is why this class also reads and manages runs. receive-messages.ts implements
 * the blocking receive, and queue-message.ts what a consumer does with a message.
 */

import { inspect } from 'node:util';
import { QUEUE_LIST_MAX } from '../../core/machine/features/queue/queue-limits.ts';
import { QUEUE_REQUESTS, QUEUES } from '../../core/machine/features/queue/queue-requests.ts';
import type {
  DeadLetterRange,
  ListedMessage,
  MessageState,
  QueueCommand,
  QueueRate,
  QueueResult,
  QueueSend,
  QueueSummary,
  StoredRun,
} from '../../core/machine/features/queue/queue-types.ts';
import type { RunOutcome } from '../../core/machine/features/queue/run-types.ts';
import { TIMER_MS_MAX } from '../../lib/base/cap-timer-delays.ts';
import { StoreError } from '../../lib/base/errors.ts';
import { isPlainObject, readFields, requireSelector, type Rules } from '../../lib/base/read-fields.ts';
import { checkArguments, readOptions } from '../../lib/base/read-options.ts';
import { requireArgument } from '../../lib/base/require-argument.ts';
import { withoutUndefined } from '../../lib/base/without-undefined.ts';
import { clearInterval, setInterval, wallMs } from '../../lib/process/node-globals.ts';
import { binaryText, toBinary, toValue, type Bytes } from '../bytes.ts';
import { READ_OPTIONS, WRITE_OPTIONS } from '../calls/option-rules.ts';
import { timeLeft } from '../calls/time-left.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { sendSignal, signalCommand } from '../jobs/job-signal.ts';
import { expectKind, builtInMachineClient } from '../machine-client.ts';
import type { CallOptions, ReadOptions, WriteOptions } from '../options.ts';
import { allItems, eachItem } from '../paged-items.ts';
import { type PointInTime, toWallMs } from '../point-in-time.ts';
import type { Operation } from '../txn/operations.ts';
import type { QueueMessage } from './queue-message.ts';
import { readId } from './read-id.ts';
import { receiveMessages } from './receive-messages.ts';
import {
  addressOf,
  decodeListed,
  findRun,
  type JobId,
  type RunRecord,
  toRunRecord,
  retryRefusedError,
} from './run-record.ts';

/** Default visibility timeout in ms: the time that a consumer has to finish a message. */
const VISIBILITY_TIMEOUT_MS = 30_000;

export interface SendOptions extends WriteOptions {
  /** An ID of your own. While a message with it exists, and for 7 days afterwards, `send` adds none and returns that one's id. */
  readonly id?: string;
  /** Messages in the same group are delivered one at a time, in the order in which they were sent. */
  readonly group?: Bytes;
  /** Minimum delay before the message is delivered. */
  readonly delayMs?: number;
  /**
   * Time for which the message is scheduled; it is not delivered earlier. Consumers see it as `dueAt`. A cluster outage
   * in the meantime delays the message by the length of the outage.
   */
  readonly at?: PointInTime;
  /** The message is dead-lettered after this many attempts; 5 by default. */
  readonly attempts?: number;
  /** Deduplication key. If a message with this key waits for its first delivery, `send` adds none and returns that one's id. */
  readonly unique?: Bytes;
  /** With `unique`: replaces the waiting message, which keeps only its id and group. With a delay, this debounces. */
  readonly replace?: boolean;
  /** Ready messages with a higher priority are delivered first. An integer from -1,000,000 to 1,000,000; 0 by default. */
  readonly priority?: number;
  /** Limits for all messages with this key, such as a tenant's name, across all consumers. Keys take turns. */
  readonly limit?: KeyLimit & { readonly key: Bytes };
}

const MESSAGE_OPTIONS = {
  id: 'notNull',
  group: 'notNull',
  delayMs: 'number',
  at: true,
  attempts: 'notNull',
  unique: 'notNull',
  replace: 'boolean',
  priority: 'notNull',
  limit: 'notNull',
} as const;
const SEND = { call: 'send()', at: 1, known: { ...WRITE_OPTIONS, ...MESSAGE_OPTIONS } } as const;
const MESSAGES_OPTIONS = { signal: 'signal', finishMs: 'number', rate: true } as const;

/** The options of `history`, of a queue and of a workflow. */
export const RUN_HISTORY_OPTIONS: Rules<ReadOptions & { state: RunOutcome; before: number; limit: number }> =
  {
    ...READ_OPTIONS,
    state: true,
    before: 'number',
    limit: 'number',
  };

/** Factories for the operations of a transaction on one queue. */
export interface QueueOperations {
  /** Sends a message if and only if the transaction commits. The result is its id. */
  send(body: Bytes, options?: Omit<SendOptions, keyof WriteOptions>): Operation<number>;
  /** Acknowledges a message by its id and receipt. If it has since been redelivered, the transaction is refused. */
  acknowledge(message: { readonly id: number; readonly receipt: number }): Operation<unknown>;
}

/** Limits that apply to each key separately. Those of a key's latest message apply to all of its messages. */
export interface KeyLimit {
  /** Maximum number of messages of one key that are processed at once. */
  readonly concurrency?: number;
  /** Maximum number of deliveries for one key within any `perMs`. */
  readonly rate?: QueueRate;
}

/** Configuration of a queue. An omitted field stays as it is, and 0 restores the default. */
export interface QueueConfiguration {
  /** Budget for messages and job results, in bytes. By default only the budget that all queues share applies. */
  readonly bytesMax?: number;
  /** Time after which a dead-lettered message is deleted. By default it is kept forever. */
  readonly failedTtlMs?: number;
  /** Time for which the history retains the runs that finish from now on; 7 days by default. */
  readonly historyTtlMs?: number;
  /** Time for which the `id` that a sender has chosen stays taken after its job has ended; 7 days by default. */
  readonly idTtlMs?: number;
}

export interface ReceiveOptions {
  /** Maximum number of messages; 1 by default. */
  readonly max?: number;
  /** Visibility timeout, after which an unacknowledged message is redelivered to another consumer; 30 s by default. */
  readonly finishMs?: number;
  /** Time after which the call resolves to an empty list. By default it waits until there is a message. */
  readonly waitMs?: number;
  /** Aborts the wait with ABORTED. */
  readonly signal?: AbortSignal;
  /**
   * Rate limit: the maximum number of deliveries within any `perMs`, across all consumers that specify a rate. Excess
   * messages wait in the queue.
   */
  readonly rate?: QueueRate;
}

/** A queue with at-least-once delivery. A message is kept until it is acknowledged, and redelivered if its consumer dies. */
export class Queue {
  readonly name: string;
  readonly #key: string;
  readonly #channel: ClusterChannel;
  readonly #machine;

  constructor(channel: ClusterChannel, name: string) {
    this.name = name;
    this.#key = toBinary(name);
    this.#channel = channel;
    this.#machine = builtInMachineClient(channel, QUEUE_REQUESTS);
  }

  /** Operations for `Client.txn` and `Transaction.do`. */
  get op(): QueueOperations {
    return {
      send: (...args) => {
        const [body] = args;
        const options: NonNullable<(typeof args)[1]> = readOptions(args, {
          call: 'op.send()',
          at: 1,
          known: MESSAGE_OPTIONS,
        });
        return queueOperation(this.#sendCommand(body, options), (result) => expectKind(result, 'sent').id);
      },
      acknowledge: (...args) => {
        checkArguments(args, { call: 'op.acknowledge()', count: 1 });
        return queueOperation(this.#acknowledgeCommand(args[0]), (result) => result);
      },
    };
  }

  /** Sends a message. Resolves to its id. Ids increase monotonically. */
  async send(body: Bytes, options: SendOptions = {}): Promise<number> {
    options = readOptions(arguments, SEND);
    const command = this.#sendCommand(body, options);
    return expectKind((await this.#machine.command(command, options)).result, 'sent').id;
  }

  /** Receives messages. Blocks until there is a message, without polling. */
  async receive(options: ReceiveOptions = {}): Promise<readonly QueueMessage[]> {
    options = readOptions(arguments, {
      call: 'receive()',
      at: 0,
      known: { ...MESSAGES_OPTIONS, max: 'number', waitMs: 'number' },
    });
    const { max = 1, finishMs = VISIBILITY_TIMEOUT_MS, waitMs = Infinity, signal, rate } = options;
    const request = { queue: this.#key, max, finishMs, ...(rate !== undefined && { rate }) };
    return receiveMessages(this.#channel, request, { waitMs, signal });
  }

  /**
   * Acknowledges a message by its id and receipt, even if another process received it. Resolves to false if the
   * message has since been redelivered.
   */
  async acknowledge(
    message: { readonly id: number; readonly receipt: number },
    options: WriteOptions = {},
  ): Promise<boolean> {
    options = readOptions(arguments, { call: 'acknowledge()', at: 1, known: WRITE_OPTIONS });
    const command = this.#acknowledgeCommand(message);
    return this.#isDone(command, options);
  }

  /**
   * Yields messages one at a time, and extends each message's visibility timeout while the loop processes it. The
   * loop must call `acknowledge` or `giveBack` (nack) on each message.
   */
  async *messages(
    options: Omit<ReceiveOptions, 'max' | 'waitMs'> = {},
  ): AsyncGenerator<QueueMessage, void, undefined> {
    options = readOptions(arguments, { call: 'messages()', at: 0, known: MESSAGES_OPTIONS });
    const { finishMs = VISIBILITY_TIMEOUT_MS } = options;
    for (;;) {
      const [message] = await this.receive(options);
      if (message === undefined) return;
      // A failed renewal is ignored, since the next one still comes before the visibility timeout expires.
      const extend = (): unknown => message.renew(finishMs).catch(() => undefined);
      const timer = setInterval(extend, Math.min(finishMs / 3, TIMER_MS_MAX));
      timer.unref();
      try {
        yield message;
      } finally {
        clearInterval(timer);
      }
    }
  }

  /** Lists up to `limit` messages in the order in which they were sent, optionally only those in one state. */
  async *list(
    options: ReadOptions & {
      readonly state?: MessageState;
      readonly limit?: number;
      /** Leaves each `body` empty, to save its transfer. */
      readonly omitBodies?: boolean;
    } = {},
  ): AsyncGenerator<ListedMessage, void, undefined> {
    options = readOptions(arguments, {
      call: 'list()',
      at: 0,
      known: { ...READ_OPTIONS, state: true, limit: 'number', omitBodies: 'boolean' },
    });
    const { state, omitBodies, limit = Infinity, ...read } = options;
    const chosen = withoutUndefined({ state, omitBodies });
    let left = limit;
    if (left > 0)
      yield* eachItem(
        'messages',
        async (last?: ListedMessage) => {
          const page = { after: last?.id ?? 0, limit: Math.min(left, QUEUE_LIST_MAX) };
          const query = { kind: 'messages', queue: this.#key, ...chosen, ...page } as const;
          const { messages, more } = expectKind((await this.#machine.query(query, read)).result, 'messages');
          left -= messages.length;
          return { messages: messages.map(decodeListed), more: more && left > 0 };
        },
        options.signal,
      );
  }

  /** Reads a message without receiving it; undefined if there is none with this id. */
  async get(id: number, options: ReadOptions = {}): Promise<ListedMessage | undefined> {
    options = readOptions(arguments, { call: 'get()', at: 1, known: READ_OPTIONS });
    const number = readId(id);
    // The page starts at this ID. If the message does not exist, the page has a later one, which `find` rejects.
    const query = { kind: 'messages', queue: this.#key, after: Math.max(0, number - 1), limit: 1 } as const;
    const { messages } = expectKind((await this.#machine.query(query, options)).result, 'messages');
    return messages.map(decodeListed).find((message) => message.id === number);
  }

  /** Reads a job with its steps, whether it is in the queue or in the history; undefined if it is in neither. */
  async getRun(id: JobId, options: ReadOptions = {}): Promise<RunRecord | undefined> {
    options = readOptions(arguments, { call: 'getRun()', at: 1, known: READ_OPTIONS });
    const { run } = await findRun(this.#channel, addressOf(this.#key, id), options);
    return run && toRunRecord(run);
  }

  /** Lists up to `limit` finished runs, optionally only those with one outcome. The run that was sent last comes first. */
  async *history(
    options: ReadOptions & {
      readonly state?: RunOutcome;
      readonly before?: number;
      readonly limit?: number;
    } = {},
  ): AsyncGenerator<RunRecord, void, undefined> {
    options = readOptions(arguments, { call: 'history()', at: 0, known: RUN_HISTORY_OPTIONS });
    const { state, before, limit = Infinity, ...read } = options;
    let left = limit;
    const readPage = async (last?: StoredRun) => {
      const page = {
        ...withoutUndefined({ state, before: last?.id ?? before }),
        limit: Math.min(left, QUEUE_LIST_MAX),
      };
      const { result } = await this.#machine.query({ kind: 'history', queue: this.#key, ...page }, read);
      const { runs, more } = expectKind(result, 'history');
      left -= runs.length;
      return { runs, more: more && left > 0 };
    };
    if (left > 0) for await (const run of eachItem('runs', readPage, options.signal)) yield toRunRecord(run);
  }

  /** Deletes a finished run from the history, and frees the `id` that its sender has chosen. Resolves to false if there is none. */
  async forgetRun(id: JobId, options: WriteOptions = {}): Promise<boolean> {
    options = readOptions(arguments, { call: 'forgetRun()', at: 1, known: WRITE_OPTIONS });
    return this.#isDone({ kind: 'forget', ...addressOf(this.#key, id) }, options);
  }

  /** Requeues each dead letter once. Resolves to their number. */
  returnFailed(options?: WriteOptions): Promise<number>;
  /** Requeues one dead letter. Resolves to 0 if there is none with this id. */
  returnFailed(id: number, options?: WriteOptions): Promise<number>;
  async returnFailed(...args: readonly unknown[]): Promise<number> {
    const [first] = args;
    const isAll = args.length === 0 || isPlainObject(first);
    if (!isAll)
      requireSelector(first, 'the id of returnFailed()', 'To return all dead letters, omit the id.');
    const options: WriteOptions = readOptions(args, {
      call: 'returnFailed()',
      at: isAll ? 0 : 1,
      known: WRITE_OPTIONS,
    });
    const id = isAll ? undefined : readId(first);
    const call = timeLeft(options);
    const one = id === undefined ? {} : { id };
    let count = 0;
    let range: DeadLetterRange | undefined;
    // Each command handles one page, and returns the range that is left. That range only shrinks, so a message that fails
    // again meanwhile is not requeued twice, and the loop ends.
    for (let more = true; more;) {
      const command: QueueCommand = { kind: 'return', queue: this.#key, ...one, ...(range && { range }) };
      const returned = expectKind((await this.#machine.command(command, call())).result, 'returned');
      if (returned.refusal !== undefined) throw retryRefusedError(this.name, id ?? 0, returned.refusal);
      count += returned.count;
      ({ more, rest: range } = returned);
    }
    return count;
  }

  /**
   * Runs a job now that is delayed or in backoff, or lets a run's steps that are in backoff make their next attempts.
   * Resolves to false if there is nothing of that kind. It never ends a wait or a sleep.
   */
  async promote(id: JobId, options: WriteOptions = {}): Promise<boolean> {
    options = readOptions(arguments, { call: 'promote()', at: 1, known: WRITE_OPTIONS });
    const { result } = await this.#machine.command({ kind: 'promote', ...addressOf(this.#key, id) }, options);
    return expectKind(result, 'promoted').isAccepted;
  }

  /**
   * Sends a signal for an operator, who has no definition to check it with. Resolves to whether the run, or the job with
   * steps, has accepted it.
   *
   * @internal
   */
  async signal(id: JobId, name: string, data: unknown, options: WriteOptions = {}): Promise<boolean> {
    options = readOptions(arguments, { call: 'signal()', at: 3, known: WRITE_OPTIONS });
    return sendSignal(this.#channel, signalCommand(this.name, id, name, data), options);
  }

  /** Deletes all dead-lettered messages. Resolves to their number. */
  async purgeFailed(options: WriteOptions = {}): Promise<number> {
    options = readOptions(arguments, { call: 'purgeFailed()', at: 0, known: WRITE_OPTIONS });
    return this.#purge({}, options);
  }

  /**
   * Deletes the messages that wait for a consumer, except workflow runs. Resolves to their number.
   *
   * @internal
   */
  purgeWaiting(options: WriteOptions): Promise<number> {
    return this.#purge({ waiting: true }, options);
  }

  async #purge(which: { readonly waiting?: true }, options: WriteOptions): Promise<number> {
    const call = timeLeft(options);
    let count = 0;
    let range: DeadLetterRange | undefined;
    do {
      const command: QueueCommand = { kind: 'purge', queue: this.#key, ...which, ...(range && { range }) };
      const purged = expectKind((await this.#machine.command(command, call())).result, 'purged');
      count += purged.count;
      range = purged.rest;
    } while (range !== undefined);
    return count;
  }

  /** Sets the queue's budget, or the retention of its dead letters, finished runs and IDs. */
  async configure(configuration: QueueConfiguration & WriteOptions): Promise<void> {
    if ((configuration as unknown) !== false)
      requireArgument(
        configuration,
        'an object',
        'the configuration',
        'queue.configure({ bytesMax: 1_000_000 })',
      );
    configuration = readOptions(arguments, {
      call: 'configure()',
      at: 0,
      known: {
        ...WRITE_OPTIONS,
        bytesMax: 'number',
        failedTtlMs: 'number',
        historyTtlMs: 'number',
        idTtlMs: 'number',
      },
    });
    const { bytesMax, failedTtlMs, historyTtlMs, idTtlMs, ...options } = configuration;
    const fields = withoutUndefined({ bytesMax, failedTtlMs, historyTtlMs, idTtlMs });
    await this.#machine.command({ kind: 'configure', queue: this.#key, ...fields }, options);
  }

  /** Deletes a message manually. Resolves to false if there is none with this id. */
  async remove(id: number, options: WriteOptions = {}): Promise<boolean> {
    options = readOptions(arguments, { call: 'remove()', at: 1, known: WRITE_OPTIONS });
    return this.#isDone({ kind: 'remove', queue: this.#key, id: readId(id) }, options);
  }

  /** Stops delivery until `resume()`, or for `forMs`. Consumers finish the messages that they already have. */
  async pause(options: WriteOptions & { readonly forMs?: number } = {}): Promise<void> {
    options = readOptions(arguments, {
      call: 'pause()',
      at: 0,
      known: { ...WRITE_OPTIONS, forMs: 'number' },
    });
    const { forMs, ...rest } = options;
    await this.#machine.command(
      { kind: 'pause', queue: this.#key, ...(forMs !== undefined && { forMs }) },
      rest,
    );
  }

  async resume(options: WriteOptions = {}): Promise<void> {
    options = readOptions(arguments, { call: 'resume()', at: 0, known: WRITE_OPTIONS });
    await this.#machine.command({ kind: 'resume', queue: this.#key }, options);
  }

  /** Removes the schedule of a job that no longer has any worker, so that `kvorum queue list` stops showing it. */
  async forgetSchedule(options: WriteOptions = {}): Promise<void> {
    options = readOptions(arguments, { call: 'forgetSchedule()', at: 0, known: WRITE_OPTIONS });
    await this.#machine.command({ kind: 'unschedule', queue: this.#key }, options);
  }

  async #isDone(command: QueueCommand, options: CallOptions): Promise<boolean> {
    return (await this.#machine.command(command, options)).result.kind === 'done';
  }

  /** Counts the messages in each state. */
  async counts(options: ReadOptions = {}): Promise<Readonly<Record<MessageState, number>>> {
    options = readOptions(arguments, { call: 'counts()', at: 0, known: READ_OPTIONS });
    return (await this.summary(options)).counts;
  }

  /** Reads the queue's summary: its counts, its schedule, and whether it is paused. */
  async summary(options: ReadOptions = {}): Promise<QueueSummary> {
    options = readOptions(arguments, { call: 'summary()', at: 0, known: READ_OPTIONS });
    const query = { kind: 'queues', queue: this.#key, after: '', limit: 1 } as const;
    const { result } = await this.#machine.query(query, options);
    const [summary] = expectKind(result, 'queues').queues;
    if (summary === undefined)
      throw new StoreError('PROTOCOL_VIOLATION', "the cluster's response does not include the queue");
    return { ...summary, queue: this.name };
  }

  #acknowledgeCommand(message: { readonly id: number; readonly receipt: number }): QueueCommand {
    requireArgument(
      message,
      'an object',
      'the message of acknowledge()',
      'queue.acknowledge({ id, receipt })',
    );
    if (isPlainObject(message))
      readFields(message, { call: 'acknowledge()', argument: 'message', known: { id: true, receipt: true } });
    return { kind: 'acknowledge', queue: this.#key, id: readId(message.id), receipt: message.receipt };
  }

  #sendCommand(body: Bytes, options: SendOptions): QueueSend {
    const { id, group, delayMs, at, attempts, unique, replace, priority, limit } = options;
    return {
      kind: 'send',
      queue: this.#key,
      body: toValue(body),
      ...(group !== undefined && { group: toBinary(group) }),
      ...(at !== undefined && dueAt(this.#channel, at)),
      ...(delayMs !== undefined && { delayMs }),
      ...(attempts !== undefined && { attempts }),
      ...(unique !== undefined && { unique: toBinary(unique) }),
      ...deliveryFields({ id, unique, replace, priority, limit }),
    };
  }
}

/** Returns a command of the queues as an operation of a transaction. */
export function queueOperation<Result>(
  body: object,
  shape: (result: QueueResult) => Result,
): Operation<Result> {
  return {
    request: { kind: 'command', machine: QUEUES, body },
    shape: (result) => shape(result as QueueResult),
  };
}

type DeliveryOption = 'id' | 'unique' | 'replace' | 'priority' | 'limit';

/** Returns the command fields for these options. Defaults are left out, to keep the log entry small. */
export function deliveryFields({
  id,
  unique,
  replace = false,
  priority = 0,
  limit,
}: {
  readonly [Name in DeliveryOption]: SendOptions[Name] | undefined;
}): Pick<QueueSend, 'customId' | 'replace' | 'priority' | 'keyLimit'> {
  if (id !== undefined && unique !== undefined)
    throw new StoreError('BAD_REQUEST', 'a message takes either `id` or `unique`, not both');
  if (replace && unique === undefined)
    throw new StoreError('BAD_REQUEST', '`replace` needs `unique`, which identifies the message to replace', {
      outcome: 'not-applied',
    });
  return {
    ...(id !== undefined && { customId: id }),
    ...(replace && { replace }),
    ...(priority !== 0 && { priority }),
    ...(limit !== undefined && { keyLimit: { ...limit, key: toBinary(limit?.key) } }),
  };
}

/** Returns the command fields for a message that must not be delivered before this time. */
export function dueAt(
  channel: ClusterChannel,
  at: PointInTime,
): { readonly dueWallMs: number; readonly delayMs: number } {
  const dueWallMs = toWallMs(at);
  if (Number.isNaN(dueWallMs))
    throw new StoreError('BAD_REQUEST', `\`at\` must be a point in time, not ${inspect(at)}`);
  const nowMs = channel.clock?.nowMs() ?? wallMs();
  return { dueWallMs, delayMs: Math.max(0, dueWallMs - nowMs) };
}

/** Lists all queues that have messages, sorted by name. */
export async function listQueues(
  channel: ClusterChannel,
  { prefix = '', ...options }: ReadOptions & { readonly prefix?: string },
): Promise<readonly QueueSummary[]> {
  const machine = builtInMachineClient(channel, QUEUE_REQUESTS);
  const call = timeLeft(options);
  const found = await allItems('queues', async (last?: QueueSummary) => {
    const page = { after: last?.queue ?? '', limit: QUEUE_LIST_MAX };
    const query = { kind: 'queues', ...page, ...(prefix !== '' && { prefix: toBinary(prefix) }) } as const;
    return expectKind((await machine.query(query, call())).result, 'queues');
  });
  return found.map((summary) => ({ ...summary, queue: binaryText(summary.queue) }));
}
