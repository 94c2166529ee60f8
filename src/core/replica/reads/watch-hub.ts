import type { Revision } from '../../../lib/base/flavor.ts';
import type { WatchTarget } from '../../../lib/base/key-selection.ts';
import { selectsKey } from '../../../lib/base/key-selection.ts';
import type { BuiltInMachines, EventIndex, WatchFilter } from '../../machine/framework/built-in-machine.ts';
import type { StoreEvent } from '../../machine/framework/command.ts';
import { HISTORY_REVISIONS_RETAINED } from '../../machine/framework/limits.ts';
import type { Principal } from '../../machine/framework/requests.ts';
import type { EventsRead } from '../../machine/store/history/read-events.ts';
import type { WantsKey } from '../../machine/store/history/recent-changes.ts';
import type { WatchId, WatchInput } from '../shared/input.ts';
import type { WatchEvents, WatchOutput } from '../shared/output.ts';

/** The retained event history of a state. */
export interface HistorySource {
  readonly revision: Revision;
  /** Events up to this revision are no longer available. */
  readonly compactedRevision: Revision;
  /** Events of keys are also unavailable up to this revision, at which keys were imported. */
  readonly importedRevision?: Revision;
  /**
   * First revision at which the MVCC history can still be read, as needed for previous values. Undefined if the store
   * keeps no such history, because a member runs an earlier release.
   */
  readonly wholeRevision: Revision | undefined;
  /**
   * Reads the wanted events from `fromRevision` on, in order and in whole revisions, up to about `bytesMax` bytes.
   * Reads at least one revision if there is one.
   */
  read(fromRevision: Revision, bytesMax: number, wants: WantsKey): EventsRead;
  /** Object that represents the permissions of all users. A new object replaces it whenever any permission changes. */
  readonly permissionState: object;
  /** Returns why a user may not see the events of a watch; undefined if it is allowed. */
  refuse(by: Principal | undefined, selection: WatchTarget): string | undefined;
  /** Adds the key's previous record to each key event. The events must be after `wholeRevision`. */
  withPrevious(events: readonly StoreEvent[]): readonly StoreEvent[];
}

export interface WatchLimits {
  readonly watchesMax: number;
  readonly watchBytesPerTurnMax: number;
}

interface Subscription {
  readonly id: WatchId;
  readonly audience: Audience;
  readonly by: Principal | undefined;
  /** Next revision to search for this watch's events. All earlier revisions have been searched. */
  nextRevision: Revision;
  /** The last revision that the reader was notified of. */
  notifiedRevision: Revision;
  paused: boolean;
}

/** A group of watches with the same selection (state machine, keys and options). Events are filtered once per group. */
interface Audience {
  readonly selection: WatchTarget;
  /** Set if the watch selects events by more than their keys, as a live query does. */
  readonly filter: WatchFilter | undefined;
  size: number;
}

/** Compaction points, after which a watch must start. */
interface Compacted {
  readonly compactedRevision: Revision;
  /** For watches of keys. */
  readonly keysRevision: Revision;
  /** For watches that want previous values. */
  readonly wholeRevision: Revision;
}

/** Events read from one start revision during one `deliver` call, shared by all watches that are at that revision. */
interface HistoryRead extends EventsRead, Compacted {
  /** For each group of watches with the same selection (`Audience`), the output that its watches at this revision share. */
  readonly outputs: Map<Audience, SharedEvents>;
  /** Last progress notification (an output without events). Shared by all watches, whatever their selection. */
  notice?: SharedEvents;
  /** The events as filters search them, by state machine. Each index is created for the first filter. */
  indexes?: Record<string, EventIndex | undefined>;
}

interface SharedEvents extends WatchEvents {
  readonly watches: WatchId[];
}

/**
 * Progress notification (bookmark) interval, in revisions. A watch without events is sent the current revision this
 * often, so that it can resume from there. The interval is not shorter, since each notification wakes an idle client.
 */
const BOOKMARK_REVISIONS: number = HISTORY_REVISIONS_RETAINED / 5;

/**
 * Maximum number of watch selections per state machine that each key is compared with. With more selections, every
 * key of that state machine is treated as watched.
 */
const COMPARED_MAX = 16;

/**
 * Delivers to every watch the events that it selects: each once, in order, whole revisions at a time.
 *
 * A watch stores only its next revision and reads from the state's history, so a slow or paused watch costs no memory.
 * A watch that needs events older than the retained history ends with REVISION_COMPACTED.
 *
 * Events are selected once for all watches with the same selection and position. Most watches share both.
 */
export class WatchHub {
  readonly #limits: WatchLimits;
  readonly #builtIn: BuiltInMachines;
  readonly #watches = new Map<WatchId, Subscription>();
  readonly #audiences = new Map<string, Audience>();
  /** Cache of the keys that any watch selects; reset to undefined when a selection (`Audience`) is added or removed. */
  #watched: WatchedKeys | undefined;
  #outputs: WatchOutput[] = [];
  #behind = false;
  /** Permissions against which the watches were last authorized. */
  #permissionState: object | undefined;

  constructor(limits: WatchLimits, builtIn: BuiltInMachines = new Map()) {
    this.#builtIn = builtIn;
    this.#limits = limits;
  }

  get size(): number {
    return this.#watches.size;
  }

  /** Whether a watch has more events to read than the last `deliver` call could return. */
  get hasMore(): boolean {
    return this.#behind;
  }

  /** @param history - undefined while this node has not recovered its state; the watch is then canceled immediately */
  open(input: WatchInput, history: HistorySource | undefined): void {
    const { watch: id, selection } = input;
    if (history === undefined) return this.#endWithoutState(id);
    if (this.#watches.size >= this.#limits.watchesMax) {
      const message = `this node serves ${this.#limits.watchesMax} watches at most`;
      this.#outputs.push({ kind: 'ended', watch: id, code: 'WATCH_LIMIT', message });
      return;
    }
    const denial = history.refuse(input.by, selection);
    if (denial !== undefined) {
      this.#outputs.push({ kind: 'ended', watch: id, code: 'DENIED', message: denial });
      return;
    }
    const nextRevision = Math.max(1, input.fromRevision ?? history.revision + 1);
    const audience = this.#audienceOf(selection);
    const watch = {
      id,
      audience,
      by: input.by,
      nextRevision,
      notifiedRevision: nextRevision - 1,
      paused: false,
    };
    audience.size++;
    this.#watches.set(id, watch);
    if (this.#endIfCompacted(watch, history, compactedIn(history))) return;
    this.#outputs.push({ kind: 'started', watch: id, fromRevision: nextRevision });
  }

  pause(id: WatchId, paused: boolean): void {
    const watch = this.#watches.get(id);
    if (watch !== undefined) watch.paused = paused;
  }

  close(id: WatchId): void {
    const watch = this.#watches.get(id);
    if (watch === undefined) return;
    this.#watches.delete(id);
    watch.audience.size--;
    if (watch.audience.size > 0) return;
    this.#audiences.delete(nameOf(watch.audience.selection));
    this.#watched = undefined;
  }

  /** Cancels all watches, because this node has discarded its state. Their clients resume at the leader. */
  endAll(): void {
    for (const id of this.#watches.keys()) {
      this.close(id);
      this.#endWithoutState(id);
    }
  }

  /** Returns everything that the watches are to be notified of, as of this state. Without one, events wait. */
  deliver(history: HistorySource | undefined): readonly WatchOutput[] {
    this.#behind = false;
    if (this.#watches.size > 0 && history !== undefined) this.#deliverAll(history);
    const outputs = this.#outputs;
    this.#outputs = [];
    return outputs;
  }

  #deliverAll(history: HistorySource): void {
    this.#endDenied(history);
    const { revision } = history;
    const compacted = compactedIn(history);
    const reads = new Map<Revision, HistoryRead>();
    for (const watch of this.#watches.values()) {
      if (watch.paused) continue;
      if (watch.nextRevision > revision) {
        // A compaction has no revision of its own, so an idle watch must be notified here.
        if (watch.notifiedRevision < Math.min(revision, compactedFor(watch.audience.selection, compacted)))
          this.#notify(watch, revision);
        continue;
      }
      if (this.#endIfCompacted(watch, history, compacted)) continue;
      let read = reads.get(watch.nextRevision);
      if (read === undefined) {
        const { watchBytesPerTurnMax } = this.#limits;
        const found = history.read(watch.nextRevision, watchBytesPerTurnMax, this.#wants);
        read = { ...found, ...compacted, outputs: new Map() };
        reads.set(watch.nextRevision, read);
      }
      this.#advance(watch, read, history);
      if (watch.nextRevision <= revision) this.#behind = true;
    }
  }

  /** Reports that a watch has no events up to this revision. */
  #notify(watch: Subscription, revision: Revision): void {
    this.#outputs.push({
      kind: 'events',
      watches: [watch.id],
      after: watch.notifiedRevision,
      revision,
      events: [],
    });
    watch.notifiedRevision = revision;
  }

  /** Whether any watch selects the key. Events of other keys are skipped when the history is read. */
  readonly #wants: WantsKey = (machine, key) => {
    this.#watched ??= new WatchedKeys(
      Array.from(this.#audiences.values(), ({ selection, filter }) =>
        filter === undefined ? selection : { machine: selection.machine, ...filter.keys },
      ),
    );
    return this.#watched.has(machine, key);
  };

  #advance(watch: Subscription, read: HistoryRead, history: HistorySource): void {
    const { reached, outputs } = read;
    const { id, audience, notifiedRevision: after } = watch;
    // Cache the output for sharing only if other watches have the same selection.
    const shared = audience.size > 1 ? outputs : undefined;
    let output = shared?.get(audience);
    if (output?.after !== after) {
      const { selection } = audience;
      const selected = this.#candidates(audience, read).filter((event) => selects(audience, event));
      const reported = selection.previous === true ? history.withPrevious(selected) : selected;
      output = { kind: 'events', watches: [], after, revision: reached, events: reported };
      shared?.set(audience, output);
    }
    watch.nextRevision = reached + 1;
    // The client needs a progress notification if its last revision is compacted, since it could not resume from there.
    const isOutdated = after < compactedFor(audience.selection, read);
    const shouldNotify =
      audience.selection.progress === true || isOutdated || reached - after >= BOOKMARK_REVISIONS;
    if (output.events.length === 0) {
      if (!shouldNotify) return;
      if (read.notice?.after === after) output = read.notice;
      else read.notice = output;
    }
    if (output.watches.length === 0) this.#outputs.push(output);
    output.watches.push(id);
    watch.notifiedRevision = reached;
  }

  #candidates({ selection: { machine }, filter }: Audience, read: HistoryRead): readonly StoreEvent[] {
    if (filter === undefined) return read.events;
    const index = ((read.indexes ??= {})[machine] ??= this.#builtIn.get(machine)?.indexEvents?.(read.events));
    return index?.candidates(filter) ?? read.events;
  }

  /** Cancels the watches whose users have lost the permission for them, before they get another event. */
  #endDenied(history: HistorySource): void {
    const { permissionState } = history;
    if (permissionState === this.#permissionState) return;
    this.#permissionState = permissionState;
    for (const { id, by, audience } of this.#watches.values()) {
      const message = history.refuse(by, audience.selection);
      if (message === undefined) continue;
      this.close(id);
      this.#outputs.push({ kind: 'ended', watch: id, code: 'DENIED', message });
    }
  }

  #endWithoutState(watch: WatchId): void {
    const message = 'this node is catching up after a restart, or waiting for a snapshot';
    this.#outputs.push({ kind: 'ended', watch, code: 'NOT_LEADER', message });
  }

  #audienceOf(selection: WatchTarget): Audience {
    const name = nameOf(selection);
    const known = this.#audiences.get(name);
    if (known !== undefined) return known;
    const filter = this.#builtIn.get(selection.machine)?.watchFilter?.(selection);
    const audience = { selection, filter, size: 0 };
    this.#audiences.set(name, audience);
    this.#watched = undefined;
    return audience;
  }

  #endIfCompacted(watch: Subscription, history: HistorySource, compacted: Compacted): boolean {
    const isWhole = watch.audience.selection.previous === true;
    const compactedRevision = compactedFor(watch.audience.selection, compacted);
    if (watch.nextRevision > compactedRevision) return false;
    this.close(watch.id);
    if (isWhole && history.wholeRevision === undefined) {
      const message = 'the store keeps no previous values while any node runs an older release';
      this.#outputs.push({ kind: 'ended', watch: watch.id, code: 'VERSION_UNSUPPORTED', message });
      return true;
    }
    const message = `revision ${watch.nextRevision} is compacted; the history starts at ${compactedRevision + 1}`;
    const code = 'REVISION_COMPACTED';
    this.#outputs.push({ kind: 'ended', watch: watch.id, code, message, compactedRevision });
    return true;
  }
}

function compactedIn(history: HistorySource): Compacted {
  const { compactedRevision, importedRevision = 0, wholeRevision, revision } = history;
  const keysRevision = Math.max(compactedRevision, importedRevision);
  return { compactedRevision, keysRevision, wholeRevision: wholeRevision ?? revision };
}

/** Returns the compaction point for a watch with this selection: the watch must start at a higher revision. */
function compactedFor({ machine, previous }: WatchTarget, compacted: Compacted): Revision {
  if (previous === true) return compacted.wholeRevision;
  return machine === 'kv' ? compacted.keysRevision : compacted.compactedRevision;
}

function nameOf({ machine, prefix, key, to, only, previous, progress }: WatchTarget): string {
  return JSON.stringify([machine, prefix, key, to, only, previous, progress]);
}

function selects({ selection, filter }: Audience, event: StoreEvent): boolean {
  const isKind = selection.only === undefined || selection.only === event.kind;
  return (
    event.machine === selection.machine &&
    isKind &&
    (filter?.selects(event) ?? selectsKey(selection, event.key))
  );
}

/** The set of keys that at least one watch selects. It may have false positives, but never false negatives. */
class WatchedKeys {
  readonly #byMachine = new Map<string, WatchTarget[]>();

  constructor(selections: readonly WatchTarget[]) {
    for (const selection of selections) {
      const known = this.#byMachine.get(selection.machine);
      if (known === undefined) this.#byMachine.set(selection.machine, [selection]);
      else known.push(selection);
    }
  }

  has(machine: string, key: string): boolean {
    const selections = this.#byMachine.get(machine);
    if (selections === undefined) return false;
    return selections.length > COMPARED_MAX || selections.some((each) => selectsKey(each, key));
  }
}
