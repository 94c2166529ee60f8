import type { Draft } from '../../../records/draft.ts';
import type { RecordSpace } from '../../../records/record-space.ts';
import type { CommandOutcome } from '../../framework/command.ts';
import { SESSION_WINDOW } from '../../framework/limits.ts';
import type { Principal } from '../../framework/requests.ts';
import { ANONYMOUS } from '../auth/auth-types.ts';
import {
  deleteReplies,
  fromReply,
  getReplies,
  getSession,
  putReplies,
  REPLIES_PER_RECORD,
  type ReplyRecord,
  type SessionRecord,
  toReply,
  updateSession,
} from './session-records.ts';

/**
 * Returns the write buffer (draft) of the `sessions` space. The buffer holds the sessions that commands have used
 * since the last read of that space.
 */
export function sessionDraft(records: RecordSpace): SessionDraft {
  if (records.draft instanceof SessionDraft) return records.draft;
  const draft = new SessionDraft(records);
  records.postpone(draft);
  return draft;
}

/** Placeholder owner for sessions from before cluster version 11, which have no recorded user. */
const UNKNOWN_OWNER: Principal = { user: ANONYMOUS, address: '' };

class SessionDraft implements Draft {
  readonly #records: RecordSpace;
  readonly #sessions = new Map<number, ActiveSession>();

  constructor(records: RecordSpace) {
    this.#records = records;
  }

  /** Finds a session; undefined if there is none with this id. */
  session(id: number): ActiveSession | undefined {
    const active = this.#sessions.get(id);
    if (active !== undefined) return active;
    const stored = getSession(this.#records.settled, id);
    if (stored === undefined) return undefined;
    const session = new ActiveSession(this.#records, stored);
    this.#sessions.set(id, session);
    return session;
  }

  settle(): void {
    for (const session of this.#sessions.values()) session.settle();
  }
}

/** A session in memory, with the changes from its latest commands that are not yet written to its records. */
export class ActiveSession {
  readonly ttlMs: number;
  deadlineMs: number;
  readonly #records: RecordSpace;
  readonly #stored: SessionRecord;
  /** Cached replies, keyed by the number of the record that stores them (see `recordOf`). */
  readonly #replies = new Map<number, (ReplyRecord | null)[]>();
  /** Half-open ranges of the numbers of the reply records that `settle` must delete. */
  readonly #deleted: (readonly [from: number, end: number])[] = [];
  #ackedBelow: number;

  constructor(records: RecordSpace, stored: SessionRecord) {
    this.ttlMs = stored.ttlMs;
    this.deadlineMs = stored.deadlineMs;
    this.#records = records;
    this.#stored = stored;
    this.#ackedBelow = stored.ackedBelow;
  }

  /** Name of the user who owns the session. */
  get user(): string {
    return this.by.user;
  }

  /** The user who owns the session, and the address from which it was opened. */
  get by(): Principal {
    return this.#stored.by ?? UNKNOWN_OWNER;
  }

  /** Whether the session has a recorded owner. */
  get hasOwner(): boolean {
    return this.#stored.by !== undefined;
  }

  get ackedBelow(): number {
    return this.#ackedBelow;
  }

  /**
   * Notes that the client has received the replies to all sequence numbers below `below`. Deletes each reply record
   * whose replies are all acknowledged.
   */
  acknowledge(below: number): void {
    const from = recordOf(this.#ackedBelow);
    const end = firstRetainedRecord(this.#ackedBelow, below);
    for (let number = from; number < end; number++) this.#discardReplies(number);
    if (from < end) this.#deleted.push([from, end]);
    this.#ackedBelow = below;
  }

  /** Outcome of the command with this sequence number; undefined if the command is new. */
  reply(sequence: number): CommandOutcome | undefined {
    const reply = this.#repliesWith(sequence)[sequence % REPLIES_PER_RECORD] ?? undefined;
    return reply === undefined ? undefined : fromReply(reply);
  }

  /** Whether the command with this sequence number was applied or acknowledged. Unlike `reply`, it buffers nothing. */
  hasOutcome(sequence: number): boolean {
    const number = recordOf(sequence);
    const replies = this.#replies.get(number) ?? getReplies(this.#records.settled, this.#stored.id, number);
    return sequence < this.#ackedBelow || (replies[sequence % REPLIES_PER_RECORD] ?? null) !== null;
  }

  /** Stores the outcome of a command. `bytes` is the size of the command's result. */
  storeReply(sequence: number, outcome: CommandOutcome, bytes: number): void {
    const replies = this.#repliesWith(sequence);
    const at = sequence % REPLIES_PER_RECORD;
    while (replies.length < at) replies.push(null);
    replies[at] = toReply(this.#records, outcome, bytes);
  }

  settle(): void {
    const { id, ttlMs, openedWallMs, ackedBelow, by } = this.#stored;
    if (this.deadlineMs !== this.#stored.deadlineMs || this.#ackedBelow !== ackedBelow) {
      const after = { id, ttlMs, deadlineMs: this.deadlineMs, ackedBelow: this.#ackedBelow, openedWallMs };
      updateSession(this.#records, this.#stored, by === undefined ? after : { ...after, by });
    }
    // Delete one range per command, as if each command were applied separately. A range covers at most SESSION_WINDOW
    // sequence numbers, so one combined range for several commands would miss records.
    for (const [from, end] of this.#deleted)
      for (let number = from; number < end; number++) deleteReplies(this.#records, id, number);
    for (const [number, replies] of this.#replies) putReplies(this.#records, id, number, replies);
  }

  #discardReplies(number: number): void {
    const replies = this.#replies.get(number);
    if (replies === undefined) return;
    this.#replies.delete(number);
    // Clear the array: if it is in V8's old generation, it would keep its replies alive until the next full GC.
    replies.length = 0;
  }

  #repliesWith(sequence: number): (ReplyRecord | null)[] {
    const number = recordOf(sequence);
    let replies = this.#replies.get(number);
    if (replies === undefined) {
      replies = [...getReplies(this.#records.settled, this.#stored.id, number)];
      this.#replies.set(number, replies);
    }
    return replies;
  }
}

/** Returns the number of the record that stores the reply to this sequence number. */
function recordOf(sequence: number): number {
  return Math.floor(sequence / REPLIES_PER_RECORD);
}

/**
 * Returns the number of the first reply record to retain when `ackedBelow` rises from `from` to `to`. The result is
 * capped because no replies exist beyond `from + SESSION_WINDOW`, so later records need no deletion.
 */
function firstRetainedRecord(from: number, to: number): number {
  return recordOf(Math.min(to, from + SESSION_WINDOW));
}
