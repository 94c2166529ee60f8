import type { AnyBuiltInMachine } from '../../machine/framework/built-in-machine.ts';
import { readRootState } from '../../machine/framework/root-records.ts';
import { deadlineOf } from '../../machine/root/run-machine.ts';
import type { Ready } from '../../raft/ready.ts';
import type { Now } from '../shared/input.ts';
import type { ReplicaReply } from '../shared/output.ts';
import type { AppliedState, AppliedStateDependencies } from './applied-state.ts';
import { EntryPrefetcher } from './entry-prefetcher.ts';
import type { TimedApply } from './overruns/timed-apply.ts';

interface ApplyThrottleDependencies extends AppliedStateDependencies {
  readonly state: AppliedState;
  /** Applies entries under the time limit; undefined without custom state machines. */
  readonly timed: TimedApply | undefined;
}

/** Number of entries that a store with slow commands applies before it checks their work. */
const SLICE_ENTRIES = 8;
/** Work (see `AppliedAt.addWork`) after which a turn applies no further slice. */
const TURN_WORK_MAX = 4_096;
/** Work of one slice from which its entries count as bulk work, and after which a turn of bulk work ends. */
const BULK_WORK = 256;
/** Number of ticks after bulk work in which more is expected. */
const BULK_TICKS = 50;
/** No custom command starts a run of the watchdog once the turn has applied for this long. */
const CUSTOM_TURN_MS_MAX = 50;

/**
 * Decides when a node applies committed entries. A follower or learner with no reads or watches waits for more entries,
 * because applying them in batches is cheaper.
 *
 * The size of the entries usually bounds the time of a turn. But a small command can change a large document, so while
 * a state machine with `stepPauseMs` has records, entries are applied in slices, until the turn has done enough work.
 * The cost of custom commands is unknown, so their time is measured. A long turn would cost the leader its leadership.
 *
 * During bulk work, no node waits, and each heavy entry ends its turn. A follower that applied several at once would
 * acknowledge no entries meanwhile, and so delay the writes of all clients.
 */
export class ApplyThrottle {
  readonly #parts: ApplyThrottleDependencies;
  /** The state machines whose commands or background steps may take long. */
  readonly #slow: readonly AnyBuiltInMachine[];
  readonly #prefetcher: EntryPrefetcher;
  /** Ticks since `#canWait` last returned false. */
  #ticks = 0;
  /** Ticks for which bulk work is still expected. */
  #bulkTicks = 0;

  constructor(parts: ApplyThrottleDependencies) {
    this.#parts = parts;
    this.#prefetcher = new EntryPrefetcher(parts, parts.state);
    this.#slow = [...parts.root.builtIn.values()].filter(({ stepPauseMs }) => stepPauseMs !== undefined);
  }

  tick(): void {
    this.#ticks += 1;
    if (this.#bulkTicks > 0) this.#bulkTicks--;
  }

  /** Applies the committed entries that are due, and returns the rest of Raft's Ready. Call once per turn. */
  applyCommitted(now: Now, replies: ReplicaReply[]): Ready {
    const { config, raft, state, stages, timed, proposals, root } = this.#parts;
    const isWaiting = (): boolean => timed?.isWaiting === true;
    const sinceMs = stages.nowMs();
    const limit = root.timed?.limit;
    const isBulk = this.#bulkTicks > 0;
    const sliceEntries = isBulk ? 1 : this.#slow.some(this.#hasRecords) ? SLICE_ENTRIES : Infinity;
    const nextEntriesMax = (): number => Math.min(sliceEntries, this.#prefetcher.readyEntries());
    this.#prefetcher.beginTurn();
    let entriesMax = isWaiting() || !state.mayApply ? sliceEntries : nextEntriesMax();
    const ready = raft.ready({ holdsCommitted: isWaiting() || this.#canWait(), entriesMax });
    if (ready.committed.length === 0 && !isWaiting()) return ready;
    stages.ended('commit', sinceMs);
    const appliesMs = stages.nowMs();
    const workEnd = state.tree.work + (isBulk ? BULK_WORK : TURN_WORK_MAX);
    const endMs = (limit?.nowMs() ?? 0) + CUSTOM_TURN_MS_MAX;
    let bytesLeft = config.raft.committedBytesMax;
    for (let slice = ready.committed; ; slice = raft.takeCommitted(bytesLeft, entriesMax)) {
      proposals.committed(slice.at(-1)?.index ?? 0);
      const { work } = state.tree;
      if (timed === undefined) state.applyAll(slice, now, replies);
      const left = timed?.applyAll(slice, now, replies, endMs) ?? 0;
      if (state.tree.work - work >= BULK_WORK) this.#bulkTicks = BULK_TICKS;
      if (left > 0) raft.returnCommitted(left);
      if (left > 0 || slice.length < entriesMax || isWaiting()) break;
      for (const { data } of slice) bytesLeft -= data.length;
      if (bytesLeft <= 0 || state.tree.work >= workEnd || (limit?.nowMs() ?? 0) > endMs) break;
      entriesMax = state.mayApply ? nextEntriesMax() : 0;
      if (entriesMax === 0) break;
    }
    stages.ended('apply', appliesMs);
    return ready;
  }

  /** Whether applying can wait for more committed entries. */
  #canWait(): boolean {
    const { config, raft, reads, watches } = this.#parts;
    const canWait =
      this.#ticks < config.raft.heartbeatTicks &&
      this.#bulkTicks === 0 &&
      raft.role !== 'leader' &&
      !raft.applying.isRequested &&
      raft.committedEntries < config.applyEntriesMin &&
      this.#committedBytes < config.raft.committedBytesMax &&
      !reads.hasWaitingQueries &&
      watches.size === 0 &&
      !this.#slow.some(this.#isStepNext);
    if (!canWait) this.#ticks = 0;
    return canWait;
  }

  readonly #hasRecords = ({ name }: AnyBuiltInMachine): boolean =>
    this.#parts.state.tree.space(name).settledBytes > 0;

  /**
   * Whether a step of a machine's background work, such as a backfill, is about to run. It counts as bulk work.
   */
  readonly #isStepNext = (machine: AnyBuiltInMachine): boolean => {
    const { tree } = this.#parts.state;
    const { ms } = deadlineOf(machine, tree);
    return ms !== undefined && ms <= readRootState(tree).timeMs + (machine.stepPauseMs ?? 0);
  };

  /** Estimated size of the committed entries that wait. It limits the delay for batches, which are few but large. */
  get #committedBytes(): number {
    const { committedEntries, logBytes, logEntries } = this.#parts.raft;
    return (committedEntries * logBytes) / Math.max(1, logEntries);
  }
}
