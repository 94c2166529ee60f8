import type { Index } from '../../../../lib/base/flavor.ts';
import { describeOverrun, StateInterruptedError } from '../../../machine/root/time-limit/time-limit.ts';
import type { TimedMachines } from '../../../machine/root/time-limit/timed-root.ts';
import type { Entry } from '../../../raft/entry.ts';
import type { Message, OverrunMessage } from '../../../raft/message.ts';
import type { Now, SkipInput } from '../../shared/input.ts';
import type { ReplicaReply } from '../../shared/output.ts';
import type { AppliedState, AppliedStateDependencies, MayBegin } from '../applied-state.ts';
import type { Applier } from '../applier.ts';
import { SkipEntries } from './skip-entries.ts';
import { SkipVote } from './skip-vote.ts';
import { type OverrunNotes, type Stall, TimedApply } from './timed-apply.ts';

export interface TimeLimitedApplierOptions extends AppliedStateDependencies {
  readonly state: AppliedState;
  /** By default, nothing is remembered across restarts. */
  readonly notes: OverrunNotes | undefined;
  /** The last entry that this node may have applied before it restarted. */
  readonly lastRestored: Index;
}

const NO_NOTES: OverrunNotes = { restored: undefined, save: () => undefined };

/** The `Applier` of a node with custom state machines, whose entries may exceed the time limit. */
export class TimeLimitedApplier implements Applier {
  readonly #apply: TimedApply;
  readonly #vote: SkipVote;
  readonly #skips: SkipEntries;
  readonly #options: TimeLimitedApplierOptions;

  constructor(timed: TimedMachines, options: TimeLimitedApplierOptions) {
    const { config, codec, raft, proposals, state, notes = NO_NOTES, lastRestored } = options;
    const skips = new SkipEntries(raft.inspect(), codec);
    const loggedAt = proposals.loggedAt;
    const tickMs = config.raft.tickMs;
    this.#options = options;
    this.#skips = skips;
    this.#apply = new TimedApply({ timed, state, skips, notes, codec, loggedAt, tickMs, lastRestored });
    this.#vote = new SkipVote({ ...options, skips, apply: this.#apply });
    this.#sortRecords();
  }

  get isWaiting(): boolean {
    return this.#apply.isWaiting;
  }

  get isPartial(): boolean {
    return this.#apply.isPartial;
  }

  get stall(): Stall | undefined {
    return this.#apply.stall;
  }

  applyAll(
    entries: readonly Entry[],
    now: Now,
    replies: ReplicaReply[],
    mayBegin: MayBegin,
    endMs: number,
  ): number {
    return this.#apply.applyAll(entries, now, replies, mayBegin, endMs);
  }

  skip(input: SkipInput): ReplicaReply | undefined {
    return this.#vote.take(input);
  }

  pollSkips(): ReplicaReply | undefined {
    this.#skips.scan(this.#options.state.applied.index);
    return this.#vote.poll();
  }

  receive(message: OverrunMessage): Message | undefined {
    return this.#vote.receive(message);
  }

  tick(): readonly Message[] {
    return this.#vote.tick();
  }

  finish(now: Now, replies: ReplicaReply[]): boolean {
    const { raft, state } = this.#options;
    this.#skips.scan(state.applied.index);
    try {
      if (!this.#apply.isWaiting) this.#apply.applyAll(raft.takeCommitted(Infinity), now, replies);
    } catch (error) {
      if (error instanceof StateInterruptedError) return false;
      throw error;
    }
    return !this.#apply.isPartial;
  }

  stateReplaced(): void {
    this.#apply.reset();
    this.#sortRecords();
  }

  /** Loaded records are sorted on their first range read, which must not count towards a call's time limit. */
  #sortRecords(): void {
    const { root, state } = this.#options;
    for (const name of root.ownMachines) state.tree.space(name).count('', '');
  }
}

/** Describes why committed entries wait, for the commands that are refused meanwhile. */
export function describeWait(stall: Stall | undefined): string {
  return stall === undefined ? 'the members are deciding whether to skip an entry' : describeStall(stall);
}

/** Describes a stall and the way out, for alarms and errors. */
export function describeStall({ index, overrun, appliedBy }: Stall): string {
  const next =
    appliedBy === undefined
      ? `If it cannot finish, run \`npx kvorum machine skip ${index}\``
      : `Node ${appliedBy} has applied it, so it is retried with a longer limit`;
  return `log entry ${index} cannot be applied: ${describeOverrun(overrun)}. ${next}`;
}
