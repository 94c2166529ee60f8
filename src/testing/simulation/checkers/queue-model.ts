import { SCHEDULE_GROUP } from '../../../core/machine/features/queue/queue-requests.ts';
import type {
  QueueCommand,
  QueueResult,
  QueueSend,
} from '../../../core/machine/features/queue/queue-types.ts';
import { claim } from '../violation.ts';
import { Deliveries, QueueOrder, type RankedMessage } from './queue-order.ts';

const NAME = 'queue model';
const DEFAULT_ATTEMPTS = 5;
/**
 * Number of recent schedule occurrences that are checked for duplicates. An older occurrence can repeat only if a
 * clock is set back that far.
 */
const OCCURRENCES_RETAINED = 10;
/** Maximum time in ms, by the wall clock, that a scheduled message may become ready late, even after an outage. */
const LATE_MS = 1_000;
/** Age in ms at which a failing scheduled run gets its last attempt. */
const FAILING_RUN_MS = 23 * 3_600_000;

export interface Message extends RankedMessage {
  readonly group: string | undefined;
  readonly unique: string | undefined;
  readonly sentWallMs: number;
  attemptsMax: number;
  readonly losses: number | undefined;
  attempts: number;
  lost: number;
  /** Whether a consumer was ever counted as lost, even if it responded later. */
  wasLost: boolean;
  receipt: number;
  dueMs: number;
  /**
   * Wall-clock time at which the message becomes ready even if `dueMs` (in log time) has not been reached. Infinity
   * once the message has been delivered.
   */
  lateWallMs: number;
  state: 'waiting' | 'received' | 'failed';
  isDone: boolean;
}

/** Log time and wall clock of a command. */
export interface CommandTime {
  readonly timeMs: number;
  readonly wallMs: number;
}

/** Model of one queue as its users see it. It omits implementation details such as lists, indexes and polling. */
export class QueueModel {
  readonly messages: Map<number, Message> = new Map<number, Message>();
  /** Schedule occurrences that sent a message, or were deduplicated against a waiting message. */
  readonly times: number[] = [];
  /** All messages that were ever sent. */
  readonly sent: Message[] = [];
  readonly #deliveries = new Deliveries();
  readonly #order = new QueueOrder();
  #isPaused = false;
  #pausedUntilMs = 0;
  #hasSchedule = false;

  /**
   * Advances time: requeues messages whose visibility timeout has expired, and makes delayed messages ready once
   * their `lateWallMs` has passed.
   */
  pass({ timeMs, wallMs }: CommandTime): void {
    const late = [...this.messages.values()].filter(
      (each) => each.lateWallMs <= wallMs && !this.#isBehind(each),
    );
    for (const message of this.messages.values())
      if (message.state === 'received' && message.dueMs <= timeMs) expireVisibility(message, timeMs);
    for (const message of late) message.dueMs = Math.min(message.dueMs, timeMs);
  }

  /** Applies a command. Returns the expected kind of its result. */
  apply(command: QueueCommand, result: QueueResult, at: CommandTime): string {
    switch (command.kind) {
      case 'send':
        return this.#send(command, result, at);
      case 'receive':
        this.#receive(command, result, at);
        return 'received';
      case 'acknowledge':
      case 'give-back':
      case 'extend':
        return this.#settle(command, at);
      case 'pause':
        if (command.forMs === undefined) this.#isPaused = true;
        else this.#pausedUntilMs = Math.max(this.#pausedUntilMs, at.timeMs + command.forMs);
        return 'done';
      case 'resume':
        this.#isPaused = false;
        this.#pausedUntilMs = 0;
        return 'done';
      case 'purge':
        return this.#purge(result);
      case 'leave':
        return 'done';
      case 'return':
      case 'remove':
      case 'unschedule':
      case 'configure':
      case 'report':
      case 'step':
      case 'wait':
      case 'signal':
      default:
        return 'a command that the workload does not send';
    }
  }

  #send(command: QueueSend, result: QueueResult, at: CommandTime): string {
    const { timeMs, wallMs } = at;
    const {
      schedule,
      unique,
      losses,
      attempts: attemptsMax = DEFAULT_ATTEMPTS,
      delayMs = 0,
      keyLimit,
    } = command;
    const { dueWallMs = Infinity, priority = 0 } = command;
    this.#hasSchedule ||= schedule !== undefined && dueWallMs <= wallMs;
    if (schedule !== undefined && result.kind === 'skipped') return 'skipped';
    if (schedule !== undefined) this.#recordOccurrence(command.dueWallMs ?? 0, wallMs);
    const id = result.kind === 'sent' ? result.id : 0;
    const last = [...this.messages.values()].findLast(
      (message) => unique !== undefined && message.unique === unique && message.state === 'waiting',
    );
    const waiting = last !== undefined && (last.attempts > 0 || last.wasLost) ? undefined : last;
    if (schedule !== undefined) this.#cancelRetryDelay(command.group, at);
    if (waiting === undefined) claim(id > (this.sent.at(-1)?.id ?? 0), NAME, () => `the id ${id} is not new`);
    else claim(id === waiting.id, NAME, () => `a message has the mark of ${waiting.id}, which waits`);
    if (waiting !== undefined && command.replace !== true) return 'sent';
    const dueMs = timeMs + Math.max(delayMs, (command.dueWallMs ?? wallMs) - wallMs);
    const isManualRun = this.#hasSchedule && dueMs === timeMs;
    const message: Message = {
      id,
      group:
        waiting === undefined ? (command.group ?? (isManualRun ? SCHEDULE_GROUP : undefined)) : waiting.group,
      unique,
      priority,
      key: keyLimit?.key ?? '',
      sentWallMs: wallMs,
      attemptsMax,
      losses,
      attempts: 0,
      lost: 0,
      wasLost: false,
      receipt: 0,
      dueMs,
      lateWallMs: dueWallMs + LATE_MS,
      state: 'waiting',
      isDone: false,
    };
    if (keyLimit !== undefined) this.#order.setLimit(keyLimit);
    if (waiting !== undefined) Object.assign(waiting, message);
    else {
      this.messages.set(id, message);
      this.sent.push(message);
    }
    return 'sent';
  }

  /** Cancels the retry delay of a schedule's failed job when the next occurrence arrives. */
  #cancelRetryDelay(group: string | undefined, { timeMs, wallMs }: CommandTime): void {
    const first = [...this.messages.values()].find(
      (message) => message.group === group && message.state !== 'failed',
    );
    if (first?.state !== 'waiting' || first.dueMs <= timeMs) return;
    first.dueMs = timeMs;
    if (wallMs - first.sentWallMs >= FAILING_RUN_MS) first.attemptsMax = first.attempts + 1;
  }

  #recordOccurrence(dueWallMs: number, wallMs: number): void {
    claim(dueWallMs <= wallMs, NAME, () => `a time of a schedule sent a job ${dueWallMs - wallMs} ms early`);
    const isRecent = this.times.slice(-OCCURRENCES_RETAINED).includes(dueWallMs);
    claim(!isRecent, NAME, () => `the time ${dueWallMs} of a schedule sent two jobs`);
    this.times.push(dueWallMs);
  }

  #receive(command: QueueCommand & { kind: 'receive' }, result: QueueResult, at: CommandTime): void {
    const { max, finishMs, rate } = command;
    const { timeMs } = at;
    const got = result.kind === 'received' ? result.messages : [];
    const isPaused = this.#isPaused || this.#pausedUntilMs > timeMs;
    claim(!isPaused || got.length === 0, NAME, () => 'a paused queue gave out a message');
    claim(got.length <= max, NAME, () => `a consumer got ${got.length} messages instead of ${max}`);
    const isAlone = ({ lost, losses = Infinity }: Message): boolean => lost > 0 && lost + 1 >= losses;
    const delivered: Message[] = [];
    for (const { id, attempt, receipt } of got) {
      const message = this.messages.get(id);
      claim(message !== undefined, NAME, () => `a consumer got the unknown message ${id}`);
      if (message === undefined) return;
      const earlier = delivered.map(({ key }) => key);
      this.#order.deliver(message, { ready: this.#ready(timeMs), running: this.#running, earlier }, timeMs);
      claim(
        !isAlone(message) || got.length === 1,
        NAME,
        () => `the lost message ${id} was not delivered alone`,
      );
      message.attempts++;
      claim(attempt === message.attempts, NAME, () => `attempt ${attempt} is another one`);
      message.receipt = receipt;
      message.dueMs = timeMs + finishMs;
      message.lateWallMs = Infinity;
      message.state = 'received';
      this.#deliveries.add(timeMs, rate);
      delivered.push(message);
    }
    if (got.length === max || isPaused || this.#deliveries.mayBeFull(timeMs, rate) || delivered.some(isAlone))
      return;
    const ready = this.#ready(timeMs);
    if (got.length > 0 && ready.some(isAlone)) return;
    const [left] = this.#order.deliverable(ready, this.#running, timeMs);
    claim(left === undefined, NAME, () => `a consumer did not get the message ${left?.id}`);
  }

  #ready(timeMs: number): readonly Message[] {
    return [...this.messages.values()].filter((message) => this.#isNext(message, timeMs));
  }

  get #running(): readonly Message[] {
    return [...this.messages.values()].filter(({ state }) => state === 'received');
  }

  #purge(result: QueueResult): string {
    const failed = [...this.messages.values()].filter(({ state }) => state === 'failed');
    const count = result.kind === 'purged' ? result.count : 0;
    claim(count === failed.length, NAME, () => `${count} of ${failed.length} dead letters were purged`);
    for (const { id } of failed) this.messages.delete(id);
    return 'purged';
  }

  #settle(
    command: QueueCommand & { kind: 'acknowledge' | 'give-back' | 'extend' },
    { timeMs }: CommandTime,
  ): string {
    const message = this.messages.get(command.id);
    if (message?.receipt !== command.receipt) return 'refused';
    if (command.kind === 'acknowledge') {
      message.isDone = true;
      this.messages.delete(command.id);
      return 'done';
    }
    if (message.state === 'failed') return 'refused';
    if (message.state === 'waiting') regain(message);
    if (command.kind === 'extend') {
      message.state = 'received';
      message.dueMs = timeMs + command.finishMs;
      return 'done';
    }
    if (command.unseen === true) message.attempts--;
    requeue(message, timeMs + (command.delayMs ?? 0), command.isFinal);
    message.receipt = 0;
    return 'done';
  }

  /** Whether a message is deliverable now: it is not delayed, and no earlier message of its group is outstanding. */
  #isNext(message: Message, timeMs: number): boolean {
    return message.state === 'waiting' && message.dueMs <= timeMs && !this.#isBehind(message);
  }

  #isBehind({ id, group }: Message): boolean {
    if (group === undefined) return false;
    return [...this.messages.values()].some(
      (other) => other.group === group && other.id < id && other.state !== 'failed',
    );
  }
}

/** Handles an expired visibility timeout. For jobs, this does not count as an attempt. */
function expireVisibility(message: Message, timeMs: number): void {
  const { losses } = message;
  message.lost++;
  message.wasLost = losses !== undefined;
  if (losses !== undefined) message.attempts--;
  requeue(message, timeMs, losses !== undefined && message.lost >= losses);
}

/** Undoes `expireVisibility` when a consumer responds late, but before the message has been redelivered. */
function regain(message: Message): void {
  message.lost--;
  if (message.losses !== undefined) message.attempts++;
}

function requeue(message: Message, dueMs: number, isFinal = false): void {
  message.state = isFinal || message.attempts >= message.attemptsMax ? 'failed' : 'waiting';
  message.dueMs = dueMs;
}
