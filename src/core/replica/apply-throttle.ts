import type { StageClock } from '../../lib/metrics/stages.ts';
import { STEP_PAUSE_MS } from '../machine/collection/collection-limits.ts';
import { COLLECTIONS } from '../machine/collection/collection-requests.ts';
import { collections } from '../machine/collection/collection.ts';
import { readRootState } from '../machine/root-records.ts';
import { deadlineOf } from '../machine/run-machine.ts';
import type { Ready } from '../raft/ready.ts';
import type { AppliedState, AppliedStateDependencies } from './applied-state.ts';
import type { ReplicaConfig } from './config.ts';
import type { Now } from './input.ts';
import type { ReplicaReply } from './output.ts';
import type { TimedApply } from './overruns/timed-apply.ts';

interface ApplyThrottleDependencies extends Pick<
  AppliedStateDependencies,
  'raft' | 'reads' | 'watches' | 'proposals'
> {
  readonly config: ReplicaConfig;
  readonly state: AppliedState;
  readonly stages: StageClock;
  /** Applies entries under the time limit; undefined without custom state machines. */
  readonly timed: TimedApply | undefined;
}

/** Number of entries that a store with collections applies before it checks their work. */
const SLICE_ENTRIES = 8;
/** Work (see `AppliedAt.addWork`) after which a turn applies no further slice. */
const TURN_WORK_MAX = 4_096;

/**
 * Decides when a node applies committed entries. A follower or learner with no reads or watches waits for more entries,
 * because applying them in batches is cheaper.
 *
 * The size of the entries usually bounds the time of a turn. But a small command can change a large document, so a store
 * with collections applies entries in slices, until the turn has done enough work.
 */
export class ApplyThrottle {
  readonly #parts: ApplyThrottleDependencies;
  /** Ticks since `#canWait` last returned false. */
  #ticks = 0;

  constructor(parts: ApplyThrottleDependencies) {
    this.#parts = parts;
  }

  tick(): void {
    this.#ticks += 1;
  }

  /** Applies the committed entries that are due, and returns the rest of Raft's Ready. Call once per turn. */
  applyCommitted(now: Now, replies: ReplicaReply[]): Ready {
    const { config, raft, state, stages, timed, proposals } = this.#parts;
    const isWaiting = (): boolean => timed?.isWaiting === true;
    const sinceMs = stages.nowMs();
    const entriesMax = state.tree.space(COLLECTIONS).settledBytes === 0 ? Infinity : SLICE_ENTRIES;
    const ready = raft.ready({ holdsCommitted: isWaiting() || this.#canWait(), entriesMax });
    if (ready.committed.length === 0 && !isWaiting()) return ready;
    stages.ended('commit', sinceMs);
    const appliesMs = stages.nowMs();
    const workEnd = state.tree.work + TURN_WORK_MAX;
    let bytesLeft = config.raft.committedBytesMax;
    for (let slice = ready.committed; ; slice = raft.takeCommitted(bytesLeft, entriesMax)) {
      proposals.committed(slice.at(-1)?.index ?? 0);
      (timed ?? state).applyAll(slice, now, replies);
      if (slice.length < entriesMax || isWaiting()) break;
      for (const { data } of slice) bytesLeft -= data.length;
      if (bytesLeft <= 0 || state.tree.work >= workEnd) break;
    }
    stages.ended('apply', appliesMs);
    return ready;
  }

  /** Whether applying can wait for more committed entries. */
  #canWait(): boolean {
    const { config, raft, reads, watches } = this.#parts;
    const canWait =
      this.#ticks < config.raft.heartbeatTicks &&
      raft.role !== 'leader' &&
      raft.committedEntries < config.applyEntriesMin &&
      this.#committedBytes < config.raft.committedBytesMax &&
      !reads.hasWaitingQueries &&
      watches.size === 0 &&
      !this.#isStepNext;
    if (!canWait) this.#ticks = 0;
    return canWait;
  }

  /**
   * Whether a step of a backfill, or other background work of collections, is about to run. A follower that applied
   * several steps at once would acknowledge no entries meanwhile, and so delay the writes of all clients.
   */
  get #isStepNext(): boolean {
    const { tree } = this.#parts.state;
    const { ms } = deadlineOf(collections, tree);
    return ms !== undefined && ms <= readRootState(tree).timeMs + STEP_PAUSE_MS;
  }

  /** Estimated size of the committed entries that wait. It limits the delay for batches, which are few but large. */
  get #committedBytes(): number {
    const { committedEntries, logBytes, logEntries } = this.#parts.raft;
    return (committedEntries * logBytes) / Math.max(1, logEntries);
  }
}
