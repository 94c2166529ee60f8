import type { Codec } from '../../../../lib/base/codec.ts';
import type { Index } from '../../../../lib/base/flavor.ts';
import { CLOCK } from '../../../machine/framework/command.ts';
import { decodeLogged, encodeLogged } from '../../../machine/framework/logged-command.ts';
import type { MachineCall } from '../../../machine/root/time-limit/time-limit.ts';
import type { Entry, Position } from '../../../raft/entry.ts';
import type { RaftInspection } from '../../../raft/inspection.ts';
import { isSkipEntry, SKIP_MARKER } from '../../shared/is-skip-entry.ts';

/** A log entry about an earlier entry that has overrun. See `SkipVote`. */
export interface SkipEntry {
  /** `hold` forbids applying the entry until the next `skip` or `release` for it is committed. */
  readonly action: 'hold' | 'skip' | 'release';
  /** Index of the entry that has overrun. */
  readonly index: Index;
  /** See `EntryProgress.step`. */
  readonly step: string;
  readonly call: MachineCall;
}

/** A skip entry with its own position. */
export interface FoundSkipEntry extends SkipEntry {
  readonly at: Position;
}

/** Number of skip entries that are remembered after they are applied, so that a repeated request gets the same result. */
const APPLIED_MAX = 16;
const NO_STEPS: readonly string[] = [];

/** The skip entries in the part of the log that is not applied yet. */
export class SkipEntries {
  readonly #log: RaftInspection;
  readonly #codec: Codec;
  readonly #suffix: Uint8Array;
  #entries: FoundSkipEntry[] = [];
  #scanned: Position = { index: 0, term: -1 };

  constructor(log: RaftInspection, codec: Codec) {
    this.#log = log;
    this.#codec = codec;
    this.#suffix = codec.encode(SKIP_MARKER).slice();
  }

  encode({ action, index, step, call: { machine, what, kind } }: SkipEntry): Uint8Array {
    const body = { action, index, step, call: { machine, what, kind }, marker: SKIP_MARKER };
    return encodeLogged(this.#codec, { machine: CLOCK, session: undefined, body, timeMs: 0, wallMs: 0 });
  }

  /** Reads the entries that were appended or replaced since the last call. */
  scan(applied: Index): void {
    const log = this.#log;
    let from = this.#scanned.index;
    if (log.termAt(from) !== this.#scanned.term) {
      from = applied;
      this.#entries = this.#entries.filter(
        ({ at }) => at.index <= applied && log.termAt(at.index) === at.term,
      );
    } else if (from === log.lastIndex) return;
    const { lastIndex } = log;
    for (let index = Math.max(from, log.base.index) + 1; index <= lastIndex; index++) {
      const entry = log.entryAt(index);
      if (entry !== undefined && this.#hasSuffix(entry)) this.#add(entry, applied);
    }
    this.#scanned = { index: lastIndex, term: log.termAt(lastIndex) ?? -1 };
  }

  /** Returns the latest skip entry for the entry at `index`. */
  latest(index: Index): FoundSkipEntry | undefined {
    return this.#entries.findLast((each) => each.index === index);
  }

  /** A `hold` without a decision after it, if there is one. */
  get undecided(): FoundSkipEntry | undefined {
    return this.#entries.find((each) => each.action === 'hold' && this.latest(each.index) === each);
  }

  /** Whether any skip entry is about the entry at `index`. */
  concerns(index: Index): boolean {
    return this.#entries.length > 0 && this.latest(index) !== undefined;
  }

  /** Whether the entry at `index` must not be applied yet. Even an uncommitted `hold` counts, since waiting is safe. */
  isHeld(index: Index): boolean {
    const latest = this.latest(index);
    return latest !== undefined && (latest.action === 'hold' || !this.isCommitted(latest));
  }

  isCommitted({ at }: FoundSkipEntry): boolean {
    return at.index <= this.#log.commitIndex;
  }

  /** Returns the steps to skip in an entry that is not held. */
  skippedSteps(index: Index): readonly string[] {
    if (this.#entries.length === 0) return NO_STEPS;
    return this.#entries
      .filter((each) => each.index === index && each.action === 'skip')
      .map(({ step }) => step);
  }

  #hasSuffix({ kind, data }: Entry): boolean {
    const suffix = this.#suffix;
    for (let back = 1; back <= suffix.length; back++)
      if (data[data.length - back] !== suffix[suffix.length - back]) return false;
    return kind === 'command';
  }

  #add({ index, term, data }: Entry, applied: Index): void {
    const logged = decodeLogged(this.#codec, data);
    if (!isSkipEntry(logged)) return;
    this.#entries.push({ ...(logged.body as SkipEntry), at: { index, term } });
    while ((this.#entries[APPLIED_MAX]?.at.index ?? Infinity) <= applied) this.#entries.shift();
  }
}
