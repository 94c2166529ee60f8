import { ScheduleTimes } from '../../../client/jobs/schedule-times.ts';
import { SCHEDULE_GROUP } from '../../../core/machine/features/queue/queue-requests.ts';
import type {
  QueueCommand,
  QueueResult,
  ReceivedMessage,
} from '../../../core/machine/features/queue/queue-types.ts';
import type { WatchId } from '../../../core/replica/shared/input.ts';
import type { WatchOutput } from '../../../core/replica/shared/output.ts';
import { orderedKey } from '../../../lib/base/binary-string.ts';
import type { NodeId, Revision } from '../../../lib/base/flavor.ts';
import type { SeededRandom } from '../../../lib/base/seeded-random.ts';
import type { Schedule } from '../../../lib/calendar/schedule.ts';
import type { SimulatedResponse } from '../calls.ts';
import { acknowledgeWithEffect, JOBS, WORKED } from '../workloads/queue-workload.ts';
import type { World } from '../world.ts';
import type { WatchReader } from './watcher.ts';

const RATE = { max: 4, perMs: 1_000 };
const FINISH_MS = 1_000;
const RETRY_DELAY_MS = 500;
const CONNECTION_MAX_MS = 8_000;
const LIFETIME_MAX_MS = 30_000;
/** Approximate midpoint of the nodes' wall clocks at the start of a run, in ms since 1970. */
const EPOCH_MS = 1.8e12 + 500_000;
const SCHEDULED = {
  kind: 'send',
  queue: JOBS,
  body: new Uint8Array(),
  group: SCHEDULE_GROUP,
  unique: SCHEDULE_GROUP,
} as const;

export interface SimulatedJobRunnerOptions {
  /** Clock offset in ms of the worker's host. Positive if its clock is ahead. */
  readonly aheadMs: number;
  /** Versions of the schedule, as before and after a deployment. Each new worker process picks one at random. */
  readonly schedules: readonly Schedule[];
  /** Called with the cluster's response each time the worker submits an occurrence of the schedule. */
  readonly onTime: (response: SimulatedResponse) => void;
}

/**
 * A worker process that handles jobs and runs a schedule, as `client.job(…).work(…)` does. If no job is available,
 * it waits for a wake-up event from the cluster before it polls again. From time to time the process is killed or
 * closed, and replaced by a new one.
 */
export class SimulatedJobRunner implements WatchReader {
  readonly #world: World;
  readonly #random: SeededRandom;
  readonly #options: SimulatedJobRunnerOptions;
  /** Incarnation number of the running process. Responses to earlier incarnations are dropped. */
  #incarnation = 0;
  #waiter: number | undefined;
  /** Revision of the last `receive` response. The worker watches for a wake-up event after this revision. */
  #after: Revision = 0;
  #watch: WatchId | undefined;
  #node: NodeId = 0;
  #connections = 0;

  constructor(world: World, random: SeededRandom, options: SimulatedJobRunnerOptions) {
    this.#world = world;
    this.#random = random;
    this.#options = options;
  }

  start(): void {
    const incarnation = ++this.#incarnation;
    this.#receive();
    this.#runSchedule(new ScheduleTimes(this.#random.pick(this.#options.schedules)));
    this.#world.events.after(this.#random.integer(1, LIFETIME_MAX_MS) * 1_000, () => {
      if (incarnation !== this.#incarnation || this.#world.calmed) return;
      if (this.#waiter !== undefined && this.#random.chance(0.5))
        this.#submit({ kind: 'leave', queue: JOBS, waiter: this.#waiter });
      this.stop();
      this.#world.coverage.count('program replaced');
      this.#later(this.#random.integer(1, 2_000), () => this.start());
    });
  }

  /** Stops the worker immediately. */
  stop(): void {
    this.#incarnation++;
    this.#waiter = undefined;
    this.#unwatch();
  }

  take(watch: WatchId, output: WatchOutput): void {
    if (watch !== this.#watch || output.kind === 'started') return;
    this.#unwatch();
    if (output.kind === 'events') this.#world.coverage.count('consumer woken');
    if (output.kind === 'events' || output.code === 'REVISION_COMPACTED') this.#receive();
    else this.#later(RETRY_DELAY_MS, () => this.#listen());
  }

  nodeDown(node: NodeId): void {
    if (node !== this.#node || this.#watch === undefined) return;
    this.#watch = undefined;
    this.#later(RETRY_DELAY_MS, () => this.#listen());
  }

  #receive(): void {
    this.#waiter = undefined;
    const max = this.#random.integer(1, 3);
    const command = {
      kind: 'receive',
      queue: JOBS,
      max,
      finishMs: FINISH_MS,
      waits: true,
      rate: RATE,
    } as const;
    this.#submit(command, (response) => {
      if (response.kind !== 'ok') return this.#later(RETRY_DELAY_MS, () => this.#receive());
      const result = response.result as QueueResult & { readonly kind: 'received' };
      for (const message of result.messages) this.#runJob(message);
      this.#waiter = result.waiter;
      this.#after = response.revision;
      if (result.waiter === undefined)
        this.#later(this.#random.integer(1, RETRY_DELAY_MS), () => this.#receive());
      else this.#listen();
    });
  }

  /** Watches for this worker's wake-up event, and periodically moves the watch to a random node. */
  #listen(): void {
    if (this.#waiter === undefined) return;
    this.#unwatch();
    this.#node = this.#random.pick(this.#world.endpoints);
    this.#watch = this.#world.requests.newWatchId(this);
    const connection = ++this.#connections;
    const selection = { machine: 'kvorum-queue', key: `w${JOBS}${orderedKey(this.#waiter)}`, prefix: false };
    const fromRevision = this.#after + 1;
    this.#world.sendInput(this.#node, {
      kind: 'watch',
      watch: this.#watch,
      selection,
      fromRevision,
      by: 'internal',
    });
    this.#later(this.#random.integer(1, CONNECTION_MAX_MS), () => {
      if (connection === this.#connections) this.#listen();
    });
  }

  #unwatch(): void {
    this.#connections++;
    if (this.#watch !== undefined) this.#world.sendInput(this.#node, { kind: 'unwatch', watch: this.#watch });
    this.#watch = undefined;
  }

  #runJob({ id, receipt }: ReceivedMessage): void {
    const delivery = { queue: JOBS, id, receipt };
    const choice = this.#world.calmed ? 0 : this.#random.integer(1, 10);
    const fail = (isFinal: boolean): void =>
      this.#submit({ kind: 'give-back', ...delivery, delayMs: 100, reason: 'no paper', isFinal });
    if (choice === 1) return;
    if (choice === 2) return fail(this.#random.chance(0.2));
    if (choice === 3) this.#submit({ kind: 'extend', ...delivery, finishMs: FINISH_MS, progress: '1 of 2' });
    const durationMs = choice === 4 ? 2 * FINISH_MS : this.#random.integer(0, FINISH_MS / 2);
    this.#later(durationMs, () => {
      const client = this.#random.pick(this.#world.clients);
      client.submit(acknowledgeWithEffect(WORKED, delivery), ({ kind }) => {
        if (kind === 'refused') fail(false);
      });
    });
  }

  /** Submits each occurrence of the schedule to the cluster. */
  #runSchedule(times: ScheduleTimes): void {
    const nowMs = EPOCH_MS + this.#options.aheadMs + Math.floor(this.#world.events.nowUs / 1_000);
    const dueWallMs = times.due(nowMs);
    if (dueWallMs === undefined)
      return this.#later(times.next(nowMs) - nowMs, () => this.#runSchedule(times));
    const { text: schedule } = times;
    const command = { ...SCHEDULED, dueWallMs, schedule, ...(times.isJoining && { isJoining: true }) };
    this.#submit(command, (response) => {
      this.#options.onTime(response);
      if (response.kind !== 'ok') return this.#later(RETRY_DELAY_MS, () => this.#runSchedule(times));
      const result = response.result as QueueResult;
      times.onResult(dueWallMs, nowMs, result.kind === 'skipped' ? result.wallMs : undefined);
      this.#runSchedule(times);
    });
  }

  #submit(body: QueueCommand, done: (response: SimulatedResponse) => void = () => undefined): void {
    const incarnation = this.#incarnation;
    const call = { kind: 'command', machine: 'kvorum-queue', body } as const;
    this.#random.pick(this.#world.clients).submit(call, (response) => {
      if (incarnation === this.#incarnation) done(response);
    });
  }

  #later(ms: number, action: () => void): void {
    const incarnation = this.#incarnation;
    this.#world.events.after(ms * 1_000, () => {
      if (incarnation === this.#incarnation) action();
    });
  }
}
