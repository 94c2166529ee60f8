import { hostname } from 'node:os';
import {
  RECEIVE_MAX,
  STEPS_VERSION,
  LATEST_STEPS_VERSION,
} from '../../core/machine/features/queue/queue-limits.ts';
import type {
  RunStart,
  WorkflowConsumer,
} from '../../core/machine/features/queue/workflow/workflow-types.ts';
import { TIMER_MS_MAX } from '../../lib/base/cap-timer-delays.ts';
import { errorMessage, StoreError } from '../../lib/base/errors.ts';
import { clearInterval, clearTimeout, setInterval, setTimeout } from '../../lib/process/node-globals.ts';
import { onAbort } from '../../lib/process/on-abort.ts';
import { prepareSignals, stopOnSignals } from '../../lib/process/stop-signals.ts';
import { toBinary } from '../bytes.ts';
import type { ClusterChannel } from '../cluster-channel.ts';
import { type DeadLetter, runDeadLetterHook } from '../queue/dead-letter-hook.ts';
import type { QueueMessage } from '../queue/queue-message.ts';
import { receiveMessages } from '../queue/receive-messages.ts';
import { warnOfWait } from '../queue/warn-of-wait.ts';
import { processSpan } from '../tracing/client-spans.ts';
import { inRootContext, inSpan } from '../tracing/open-telemetry.ts';
import type { DefinedJob } from './define-job.ts';
import { JOB_VISIBILITY_TIMEOUT_MS } from './job-run.ts';
import { PREFETCH_DEFAULT, PrefetchBuffer } from './prefetch-buffer.ts';
import { retryTransient } from './retry-transient.ts';
import { runJobSchedule } from './run-job-schedule.ts';

/** What a worker does with the messages of its queue. */
export interface Consumer {
  /** `newRun` makes each scheduled message a run of a workflow. */
  readonly job: DefinedJob<unknown, unknown, never, never> & {
    readonly newRun?: () => RunStart;
    readonly overlap?: boolean;
  };
  /** The workflow whose runs the consumer takes. */
  readonly workflow?: WorkflowConsumer;
  /** Processes a message and reports its outcome. It occupies a slot at once, unless it refuses the message, and never rejects. */
  readonly process: (message: QueueMessage) => Promise<void>;
  /** Runs until the worker takes no more messages. */
  readonly background?: (closing: AbortSignal) => Promise<void>;
}

/** A message that occupies a slot. */
export interface Delivery {
  /** Extends its visibility timeout. */
  renew(): Promise<void>;
  /** Called when the grace period of a shutdown is over. */
  end(reason: StoreError): void;
}

/** See `WorkOptions`. */
interface QueueWorkerOptions {
  readonly concurrency?: number;
  readonly prefetch?: number;
  readonly stopMs?: number;
  readonly signals?: boolean;
  onDeadLetter?(this: void, job: DeadLetter<never>): unknown;
}

/** The reason with which a shutdown ends the deliveries that have outlasted its grace period. */
export const CLOSED: StoreError = new StoreError(
  'ABORTED',
  'this worker was closed, so another one will run the job',
);

/** Why a worker dead-letters a job whose stored record has steps or signals. */
export const HAS_STEPS =
  'it is a job with steps or signals, which no worker can continue: read its steps with `npx kvorum queue show`, complete its work, and delete it';

const CONCURRENCY = 10;
/** Default shutdown grace period in ms. It is below 30 s, after which platforms such as Heroku kill the process. */
const STOP_MS = 25_000;
/** Extra time after `stopMs` for reporting the jobs' outcomes to the cluster. */
export const SETTLE_MS = 3_000;
/** Number of microtasks that a job takes to complete if its handler returns immediately. */
const MICROTASKS = 16;

/** What the workers of jobs and workflows share: receiving within a concurrency limit, renewals, schedules and shutdown. */
export class QueueWorker implements AsyncDisposable {
  readonly #channel: ClusterChannel;
  readonly #consumer: Consumer;
  readonly #job: Consumer['job'];
  readonly #options: QueueWorkerOptions;
  readonly #workers: Set<AsyncDisposable>;
  readonly #concurrency: number;
  readonly #closing = new AbortController();
  readonly #over = new AbortController();
  readonly #running = new Set<Delivery>();
  readonly #unsettled = new Set<Promise<unknown>>();
  readonly #prefetched: PrefetchBuffer;
  /** Messages without a slot that are renewed too; see `renewDuring`. */
  readonly #waiting = new Set<QueueMessage>();
  #onFreed: () => void = () => undefined;
  #done: Promise<void> | undefined;

  /** @param workers - the client's open workers */
  constructor(
    channel: ClusterChannel,
    consumer: Consumer,
    options: QueueWorkerOptions,
    workers: Set<AsyncDisposable>,
  ) {
    const { concurrency = CONCURRENCY, prefetch = channel.workDefaults?.prefetch ?? PREFETCH_DEFAULT } =
      options;
    if (!Number.isSafeInteger(concurrency) || concurrency < 1)
      throw new StoreError('BAD_REQUEST', `concurrency must be a positive integer, not ${concurrency}`);
    if (!Number.isSafeInteger(prefetch) || prefetch < 0)
      throw new StoreError('BAD_REQUEST', `prefetch must be an integer of at least 0, not ${prefetch}`);
    this.#prefetched = new PrefetchBuffer(consumer.job.rate === undefined ? prefetch : 0, (message) =>
      this.#giveBack(message),
    );
    this.#channel = channel;
    this.#consumer = consumer;
    this.#job = consumer.job;
    this.#options = options;
    this.#workers = workers;
    this.#concurrency = concurrency;
  }

  /** Aborted when the worker stops taking messages. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /** Aborted during shutdown, `SETTLE_MS` after the grace period, to stop reporting outcomes to the cluster. */
  get over(): AbortSignal {
    return this.#over.signal;
  }

  /** Resolves when the worker is closed. Rejects if it cannot run at all. */
  start(): Promise<void> {
    const { signals = true } = this.#options;
    if (signals) prepareSignals();
    return (this.#done = inRootContext(() => this.#work(signals, this.#workers)));
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#done?.catch(() => undefined);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  occupySlot(delivery: Delivery): void {
    this.#running.add(delivery);
  }

  /** @param durationMs - undefined after a failure, when the queue may be about to pause */
  freeSlot(delivery: Delivery, message: QueueMessage, durationMs: number | undefined): void {
    this.#running.delete(delivery);
    if (durationMs === undefined) this.#prefetched.release();
    else this.#prefetched.onDone(message, durationMs);
    this.#onFreed();
  }

  /** Extends the visibility timeout of a message that occupies no slot, until a wait is over. */
  async renewDuring(message: QueueMessage, wait: Promise<unknown>): Promise<void> {
    this.#waiting.add(message);
    try {
      await wait;
    } finally {
      this.#waiting.delete(message);
    }
  }

  /**
   * Dead-letters a message that this worker must not run, retrying through an outage. Resolves to a sentence that says
   * what has become of the message, and never rejects.
   */
  async deadLetter(message: QueueMessage, reason: string): Promise<string> {
    const { signal } = this.#over;
    const outcome = retryTransient(signal, () =>
      message.giveBack({ isFinal: true, reason, timeoutMs: Infinity, signal }),
    ).then(
      (isOwn) => (isOwn ? 'It moved to the dead-letter queue' : 'This worker no longer has it'),
      (error: unknown) =>
        `It is delivered again after its visibility timeout, since it could not be dead-lettered: ${errorMessage(error)}`,
    );
    await this.renewDuring(message, outcome);
    return outcome;
  }

  async #work(signals: boolean, workers: Set<AsyncDisposable>): Promise<void> {
    workers.add(this);
    const releaseProcess = this.#channel.hold?.();
    const forget = signals ? stopOnSignals(() => this.#shutDown()) : undefined;
    const renewing = setInterval(() => this.#renew(), JOB_VISIBILITY_TIMEOUT_MS / 3);
    const unlisten = this.#channel.onClose(() => this.#abandon());
    const { schedule } = this.#job;
    try {
      const scheduler =
        schedule && runJobSchedule(this.#channel, { ...this.#job, schedule }, this.#closing.signal);
      const background = this.#consumer.background?.(this.#closing.signal);
      await Promise.all([this.#receive(), scheduler, background, this.#reportDeadLetters()]);
    } catch (error) {
      if (!this.#closing.signal.aborted) throw error;
    } finally {
      this.#closing.abort();
      this.#prefetched.release();
      await this.#finish();
      clearInterval(renewing);
      unlisten();
      forget?.();
      releaseProcess?.();
      workers.delete(this);
    }
  }

  /** Stops at once, since no outcome can be reported without the channel. */
  #abandon(): void {
    this.#closing.abort();
    this.#over.abort();
    for (const run of this.#running) run.end(CLOSED);
  }

  async #reportDeadLetters(): Promise<void> {
    const { name, input } = this.#job;
    const { onDeadLetter: hook } = this.#options;
    if (hook !== undefined)
      await runDeadLetterHook(
        this.#channel,
        { name, read: (text) => input.read(text) as never, hook },
        this.#closing.signal,
      );
  }

  async #shutDown(): Promise<void> {
    await this.close();
    this.#channel.unref();
  }

  async #receive(): Promise<void> {
    const { signal } = this.#closing;
    const { name, rate } = this.#job;
    const { workflow } = this.#consumer;
    const request = {
      queue: toBinary(name),
      finishMs: JOB_VISIBILITY_TIMEOUT_MS,
      host: hostname(),
      // Without this, a job with steps would stay held back for ever, instead of being dead-lettered.
      stepsVersion: workflow === undefined ? STEPS_VERSION : LATEST_STEPS_VERSION,
      ...(workflow && { workflow }),
      ...(rate && { rate }),
    };
    while (!signal.aborted) {
      if (this.#startPrefetched() === 0) {
        await this.#waitForFreeSlot(signal);
        await letJobsComplete();
        continue;
      }
      const max = Math.min(this.#concurrency - this.#running.size + this.#prefetched.extra, RECEIVE_MAX);
      const messages = await retryTransient(signal, () =>
        receiveMessages(this.#channel, { ...request, max }, { waitMs: Infinity, signal }).catch(
          (error: unknown) => {
            if (error instanceof StoreError && error.code === 'NO_SPACE')
              warnOfWait('new work', name, error.message);
            throw error;
          },
        ),
      );
      if (messages.length === 1 && messages[0]?.mustRunAlone === true) await this.#runAlone(messages[0]);
      else {
        const free = this.#concurrency - this.#running.size;
        this.#prefetched.hold(messages.slice(free));
        for (const message of messages.slice(0, free)) this.#startJob(message);
      }
      await letJobsComplete();
    }
  }

  /** Fills the free slots with prefetched jobs. Returns the number of slots that remain free. */
  #startPrefetched(): number {
    while (this.#running.size < this.#concurrency) {
      const message = this.#prefetched.take();
      if (message === undefined) break;
      this.#startJob(message);
    }
    return this.#concurrency - this.#running.size;
  }

  /** Returns a job that has not started. If that fails, the cluster redelivers it after its visibility timeout. */
  #giveBack(message: QueueMessage): void {
    this.#track(
      message.giveBackUnseen({ timeoutMs: Infinity, signal: this.#over.signal }).catch(() => false),
    );
  }

  /** Runs a job while no other one runs, so that a crash is not blamed on the wrong job. */
  async #runAlone(message: QueueMessage): Promise<void> {
    await this.renewDuring(message, this.#waitUntilIdle());
    if (this.#closing.signal.aborted) await message.giveBackUnseen({ timeoutMs: SETTLE_MS });
    else this.#startJob(message);
    await this.#waitUntilIdle();
  }

  /** Resolves when the outcomes of all jobs are reported, or the worker is closed. */
  #waitUntilIdle(): Promise<unknown> {
    return new Promise((resolve) => {
      const unlisten = onAbort(this.#closing.signal, () => resolve(undefined));
      void Promise.allSettled(this.#unsettled).then(resolve).then(unlisten);
    });
  }

  /** Resolves when a job has finished or the worker is closed. */
  async #waitForFreeSlot(signal: AbortSignal): Promise<void> {
    await new Promise<void>((resolve) => {
      const unlisten = onAbort(signal, resolve);
      this.#onFreed = () => {
        unlisten();
        resolve();
      };
    });
  }

  #startJob(message: QueueMessage): void {
    this.#track(
      inSpan(
        () => processSpan(this.#job.name, message),
        () => this.#consumer.process(message),
      ),
    );
  }

  /** Makes `close` wait for this task. */
  #track(task: Promise<unknown>): void {
    const settled = task.finally(() => this.#unsettled.delete(settled));
    this.#unsettled.add(settled);
  }

  #renew(): void {
    for (const run of this.#running) void run.renew();
    for (const message of this.#waiting) void message.renew(JOB_VISIBILITY_TIMEOUT_MS).catch(() => false);
  }

  /** Waits up to `stopMs` for running jobs. Unfinished jobs return to the queue without using up an attempt. */
  async #finish(): Promise<void> {
    const { stopMs = STOP_MS } = this.#options;
    let timer = setTimeout(
      () => {
        for (const run of this.#running) run.end(CLOSED);
        timer = setTimeout(() => this.#over.abort(), SETTLE_MS);
      },
      Math.min(stopMs, TIMER_MS_MAX),
    );
    await Promise.all(this.#unsettled);
    clearTimeout(timer);
  }
}

/** Lets jobs that complete immediately free their slots, so that the next command receives more jobs. */
async function letJobsComplete(): Promise<void> {
  for (let at = 0; at < MICROTASKS; at++) await Promise.resolve();
}
