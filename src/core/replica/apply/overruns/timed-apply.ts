/**
 * Applies committed entries under the time limit for custom state machines.
 *
 * An entry that overruns is neither applied nor refused, because another node may finish it. The node undoes the
 * interrupted step and is then "stalled": it still votes, replicates and responds, but applies nothing. It retries the
 * entry with exponential backoff, until the entry finishes or the cluster skips it (see `SkipVote`).
 */

import { present } from '../../../../lib/base/assert.ts';
import type { Codec } from '../../../../lib/base/codec.ts';
import type { Index, NodeId } from '../../../../lib/base/flavor.ts';
import type { LoggedCommand } from '../../../machine/framework/command.ts';
import { EntryProgress } from '../../../machine/root/time-limit/entry-progress.ts';
import { type Overrun, StateInterruptedError } from '../../../machine/root/time-limit/time-limit.ts';
import type { TimedMachines } from '../../../machine/root/time-limit/timed-root.ts';
import type { Entry } from '../../../raft/entry.ts';
import type { Now } from '../../shared/input.ts';
import type { ReplicaReply } from '../../shared/output.ts';
import { type AppliedState, type MayBegin, readAhead } from '../applied-state.ts';
import type { SkipEntries } from './skip-entries.ts';

/** An entry that a node cannot apply, because a custom state machine exceeds the time limit. */
export interface Stall {
  readonly index: Index;
  readonly overrun: Overrun;
  /** A member that has applied the entry, which proves that it finishes. */
  readonly appliedBy: NodeId | undefined;
}

/** What a node remembers across restarts about an entry that it has not applied. */
export interface OverrunNote {
  readonly index: Index;
  /** The first step of the entry that this node has certainly never completed; undefined if it is not certain of any. */
  readonly step: string | undefined;
  readonly overrun: Overrun | undefined;
  /** How often the entry has made the node reload its state; absent if never. */
  readonly reloads?: number;
}

/** Keeps one `OverrunNote` on stable storage. Injected because the core does no I/O. */
export interface OverrunNotes {
  /** The note from before the restart. */
  readonly restored: OverrunNote | undefined;
  /** Replaces or deletes the note. The previous note is durably gone when this returns. */
  save(note: OverrunNote | undefined): void;
}

export interface TimedApplyOptions {
  readonly timed: TimedMachines;
  readonly state: AppliedState;
  readonly skips: SkipEntries;
  readonly notes: OverrunNotes;
  readonly codec: Codec;
  readonly loggedAt: (entry: Entry) => LoggedCommand | undefined;
  readonly tickMs: number;
  /** The last entry that this node may have applied before it restarted. */
  readonly lastRestored: Index;
}

/** Number of entries that are decoded in advance. Only such entries can share a run of the watchdog. */
const READ_AHEAD_ENTRIES = 512;
const RETRY_MS_MIN = 1_000;
const RETRY_MS_MAX = 60_000;
/** The limit of a retry, as a multiple of `machineTimeMs`. It is low, so that the node stays reachable. */
const RETRY_FACTOR = 2;
/** Once a member has applied the entry, the limit doubles with each retry, up to this multiple. */
const PROVEN_FACTOR_MAX = 64;
/** Each reload multiplies the time that an entry's last access to the records may take, so that reloads come to an end. */
const RELOAD_FACTOR = 4;
const RELOAD_FACTOR_MAX = 64;

export class TimedApply {
  readonly #options: TimedApplyOptions;
  /** Committed entries. Those from `#at` on are not applied yet. */
  #entries: readonly Entry[] = [];
  #at = 0;
  /** Decoded entries from `#at` on, in reverse order. */
  #decoded: (LoggedCommand | undefined)[] = [];
  /** Progress of the next entry; undefined unless it is being applied under the watchdog, or was interrupted. */
  #progress: EntryProgress | undefined;
  #note: OverrunNote | undefined;
  #stall: Stall | undefined;
  #factor = 1;
  #backoffMs = RETRY_MS_MIN;
  #waitMs = 0;

  constructor(options: TimedApplyOptions) {
    this.#options = options;
    this.#note = options.notes.restored;
  }

  get stall(): Stall | undefined {
    return this.#stall;
  }

  /** The step of the next entry at which this node has stopped; empty if it has not begun the entry. */
  get step(): string {
    return this.#progress?.step ?? '';
  }

  /** Whether committed entries wait, because this node is stalled or the next entry is held. */
  get isWaiting(): boolean {
    return this.#at < this.#entries.length;
  }

  /** Whether the records contain part of an entry, so that they must not be stored or sent. */
  get isPartial(): boolean {
    return this.#progress?.hasChanged === true;
  }

  tick(): void {
    if (this.#waitMs > 0) this.#waitMs -= this.#options.tickMs;
  }

  /** Records that a member has applied the entry at which this node is stalled. */
  appliedBy(member: NodeId): void {
    if (this.#stall === undefined || this.#stall.appliedBy !== undefined) return;
    this.#stall = { ...this.#stall, appliedBy: member };
    this.#backoffMs = RETRY_MS_MIN;
    this.#waitMs = Math.min(this.#waitMs, RETRY_MS_MIN);
  }

  /**
   * Returns whether this node has certainly never completed a step that it has not reached now. A node stores its state
   * long after it has acknowledged a write, so after a restart it is certain only of later entries, and of what it noted.
   */
  hasNeverCompleted(index: Index, step: string): boolean {
    if (index > this.#options.lastRestored) return true;
    return this.#note?.index === index && this.#note.step !== undefined && this.#note.step <= step;
  }

  /** Notes that this node has never completed the step, so that it is still certain of that after a restart. */
  noteNeverCompleted(index: Index, step: string): void {
    if (this.#note === undefined) this.#save({ index, step, overrun: undefined });
  }

  /** Drops the waiting entries, because the state was discarded or replaced by a snapshot. */
  reset(): void {
    this.#entries = [];
    this.#at = 0;
    this.#decoded = [];
    this.#endStall();
    if (this.#note !== undefined) this.#save(undefined);
  }

  /** See `Applier.applyAll`. */
  applyAll(
    entries: readonly Entry[],
    now: Now,
    replies: ReplicaReply[],
    mayBegin: MayBegin = () => true,
    endMs: number = Infinity,
  ): number {
    if (entries.length > 0) {
      this.#entries = this.isWaiting ? [...this.#entries.slice(this.#at), ...entries] : entries;
      this.#at = 0;
    }
    const { timed, state } = this.#options;
    const before = state.applied.index;
    let left = 0;
    while (left === 0 && this.#mayContinue()) {
      const logged = this.#next();
      if (!state.hasCodeFor(logged)) break;
      if (this.#progress !== undefined || this.#isSpecial) this.#applyInTime(now, replies);
      else if (!mayBegin(logged)) left = this.#entries.length - this.#at;
      else if (logged === undefined || !timed.mayCall(state.tree, logged))
        this.#applyNext(undefined, now, replies);
      else if (timed.limit.nowMs() <= endMs || state.applied.index === before)
        this.#applyInTime(now, replies);
      else left = this.#entries.length - this.#at;
    }
    if (left === 0 && this.isWaiting && state.mayApply) return 0;
    this.#entries = [];
    this.#at = 0;
    this.#decoded = [];
    return left;
  }

  get #index(): Index {
    return this.#options.state.applied.index + 1;
  }

  /** Whether a note or a skip entry is about the next entry. */
  get #isSpecial(): boolean {
    const index = this.#index;
    return index >= (this.#note?.index ?? Infinity) || this.#options.skips.concerns(index);
  }

  #mayContinue(): boolean {
    const { state, skips } = this.#options;
    if (!this.isWaiting || !state.mayApply) return false;
    if (this.#stall === undefined && !this.#isSpecial) return true;
    const index = this.#index;
    const skipped = skips.isHeld(index) ? undefined : skips.skippedSteps(index);
    const noted = this.#note?.index === index ? this.#note.overrun : undefined;
    // After a restart, serve for a while before the next attempt, in case that attempt forces another restart.
    if (this.#stall === undefined && noted?.wasStarved === false) this.#beginBackoff(noted);
    if (skipped === undefined) return false;
    return this.#waitMs <= 0 || skipped.length > (this.#progress?.skipped.length ?? 0);
  }

  #next(): LoggedCommand | undefined {
    if (this.#decoded.length === 0) {
      const { codec, loggedAt, state } = this.#options;
      const commands = readAhead(codec, state.tree, this.#entries, this.#at, loggedAt, READ_AHEAD_ENTRIES);
      state.lookAhead(commands);
      this.#decoded = commands.toReversed();
    }
    return this.#decoded.at(-1);
  }

  #applyNext(progress: EntryProgress | undefined, now: Now, replies: ReplicaReply[]): void {
    const entry = present(this.#entries[this.#at], 'entries have no gaps');
    this.#options.state.apply(entry, this.#next(), now, replies, progress);
    this.#decoded.pop();
    this.#at++;
    this.#progress = undefined;
  }

  /** Applies one entry with a limit for each of its custom calls, or several custom commands in one run of the watchdog. */
  #applyInTime(now: Now, replies: ReplicaReply[]): void {
    const { timed, state, skips } = this.#options;
    const { limit } = timed;
    const first = this.#index;
    const isAlone = this.#isSpecial;
    const isRepeated = this.#progress !== undefined;
    (this.#progress ??= new EntryProgress()).skipped = skips.skippedSteps(first);
    const isOnlyCustom = (logged: LoggedCommand | undefined): boolean =>
      logged !== undefined && timed.isOnlyCustom(state.tree, logged);
    const applyNext = (): void => this.#applyNext((this.#progress ??= new EntryProgress()), now, replies);
    // Only entries that are already decoded join the run, since decoding must not count against the custom code's time
    // limit.
    const hasNext = (): boolean =>
      this.#decoded.length > 0 &&
      isOnlyCustom(this.#next()) &&
      this.isWaiting &&
      state.mayApply &&
      !this.#isSpecial &&
      !limit.isLate &&
      state.hasCodeFor(this.#next());
    let overrun: Overrun | undefined;
    try {
      const limitMs = this.#factor * limit.limitMs;
      overrun =
        isAlone || !isOnlyCustom(this.#next())
          ? limit.runCalls(limitMs, applyNext, Math.min(RELOAD_FACTOR ** this.#reloads, RELOAD_FACTOR_MAX))
          : limit.run(limitMs, () => {
              do applyNext();
              while (hasNext());
            });
    } catch (error) {
      if (error instanceof StateInterruptedError) this.#saveNote(error.overrun, this.#reloads + 1);
      throw error;
    }
    if (isAlone && overrun === undefined) {
      // The note is deleted before anyone sees the entry's result. After a restart, it would wrongly claim that this
      // node has never completed the entry.
      if (first >= (this.#note?.index ?? Infinity)) this.#save(undefined);
      this.#endStall();
    }
    if (overrun === undefined) return;
    present(this.#progress, 'an entry was being applied').interrupted(state.tree);
    // The interrupted call may have modified its decoded command, so the entries are decoded again.
    this.#decoded = [];
    this.#saveNote(overrun, this.#reloads);
    if (!overrun.wasStarved || (isRepeated && this.#index === first)) this.#beginBackoff(overrun);
  }

  get #reloads(): number {
    return this.#note?.index === this.#index ? (this.#note.reloads ?? 0) : 0;
  }

  #saveNote(overrun: Overrun | undefined, reloads: number): void {
    const index = this.#index;
    const step = this.step;
    const noted = this.#note?.index === index ? this.#note.step : undefined;
    const certain = this.hasNeverCompleted(index, step) ? step : noted;
    this.#save({ index, step: certain, overrun, ...(reloads > 0 && { reloads }) });
  }

  #save(note: OverrunNote | undefined): void {
    this.#note = note;
    this.#options.notes.save(note);
  }

  #beginBackoff(overrun: Overrun): void {
    const appliedBy = this.#stall?.appliedBy;
    this.#stall = { index: this.#index, overrun, appliedBy };
    this.#factor = Math.min(2 * this.#factor, appliedBy === undefined ? RETRY_FACTOR : PROVEN_FACTOR_MAX);
    this.#backoffMs = Math.min(2 * this.#backoffMs, RETRY_MS_MAX);
    this.#waitMs = this.#backoffMs;
  }

  #endStall(): void {
    this.#progress = undefined;
    this.#stall = undefined;
    this.#factor = 1;
    this.#backoffMs = RETRY_MS_MIN;
    this.#waitMs = 0;
  }
}
