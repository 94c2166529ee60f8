import type { Link } from '../connections/link.ts';
import type { Admission } from './admission.ts';
import { type Batches, batchOfGroup } from './batches.ts';
import type { CallLinks } from './call-links.ts';
import type { CallStates } from './call-states.ts';
import type { Call, Reply } from './call.ts';
import type { PackedPut } from './packed-put.ts';
import { PutGroup } from './put-group.ts';
import type { SessionSupervisor } from './session-supervisor.ts';
import type { Session } from './session.ts';

/** The state of a client that decides whether puts may form a group, and whether it can be sent. */
export interface GroupConditions {
  readonly connection: Pick<CallLinks, 'leader'>;
  readonly states: Pick<CallStates, 'waiting' | 'inFlight'>;
  readonly admission: Pick<Admission, 'inFlightMax'>;
  readonly batches: Pick<Batches, 'fitsPuts'>;
  readonly sessions: Pick<SessionSupervisor, 'current'>;
}

/** Takes over the puts that leave `PutGroups`. */
export interface GroupHandler {
  /** Schedules `send` for the end of this event-loop turn. */
  onOpened(): void;
  /** Calls `send` at once, since no further put can join the group. */
  onFull(): void;
  /** Sends a group's batch. */
  onBatch(batch: Call, link: Link, session: Session, nowMs: number): void;
  /** Queues the puts of a group that cannot be sent as one. */
  onDissolved(puts: readonly Call[]): void;
}

/** Collects the latest puts in a `PutGroup`, until it is sent as one batch or dissolved into calls. */
export class PutGroups {
  readonly #timeoutMs: number;
  readonly #conditions: GroupConditions;
  readonly #handler: GroupHandler;
  /** The latest puts, while they wait for the end of this event-loop turn. No call was started after them. */
  #open: PutGroup | undefined;

  constructor(timeoutMs: number, conditions: GroupConditions, handler: GroupHandler) {
    this.#timeoutMs = timeoutMs;
    this.#conditions = conditions;
    this.#handler = handler;
  }

  /** Number of puts in the open group. */
  get size(): number {
    return this.#open?.puts.length ?? 0;
  }

  /**
   * Adds a put to the open group, or opens one. Returns undefined if the put needs a call of its own.
   *
   * @param shape - must be the same function for all puts
   */
  add<T>(put: PackedPut, shape: (reply: Reply) => T): Promise<T> | undefined {
    if (this.#open === undefined) {
      if (!this.#canSendPuts(2, 0)) return undefined;
      this.#open = new PutGroup(this.#timeoutMs, shape);
      this.#handler.onOpened();
    }
    const group = this.#open;
    const result = group.add(put) as Promise<T>;
    if (!this.#canSendPuts(group.puts.length + 1, group.bytes)) this.#handler.onFull();
    return result;
  }

  /** Sends the open group as a batch, or else dissolves it. */
  send(nowMs: number): void {
    const group = this.#open;
    if (group === undefined) return;
    const link = this.#conditions.connection.leader;
    if (link === undefined || group.puts.length < 2 || !this.#canSendPuts(group.puts.length, 0))
      return this.dissolve();
    // If this must open a session, it starts a call, which dissolves the group.
    const session = this.#conditions.sessions.current();
    if (session?.hasCapacity !== true) return this.dissolve();
    const batch = batchOfGroup(group, nowMs);
    if (batch === undefined) return this.dissolve();
    this.#open = undefined;
    this.#handler.onBatch(batch, link, session, nowMs);
  }

  /** Replaces the open group by the calls that its puts would have been. */
  dissolve(): void {
    const group = this.#open;
    if (group === undefined) return;
    this.#open = undefined;
    this.#handler.onDissolved(group.toCalls());
  }

  /**
   * Whether a batch of packed puts would be sent at once, behind all earlier calls. It must be false wherever
   * `Calls.submit` could refuse a call, since a group skips those checks. See `Batches.fitsPuts`.
   */
  #canSendPuts(count: number, bytes: number): boolean {
    const { connection, states, admission, batches } = this.#conditions;
    if (connection.leader?.writable !== true) return false;
    const hasSlots = states.inFlight + count <= admission.inFlightMax;
    return states.waiting === 0 && hasSlots && batches.fitsPuts(count, bytes);
  }
}
