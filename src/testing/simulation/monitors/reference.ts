import type { CommandOutcome, LoggedCommand, StoreEvent } from '../../../core/machine/framework/command.ts';
import {
  readMembers,
  readRootState,
  type RootState,
  writeRootState,
  readVersion,
} from '../../../core/machine/framework/root-records.ts';
import type { Root } from '../../../core/machine/root/root.ts';
import { decodeToApply } from '../../../core/machine/root/txn/txn-chunks.ts';
import { readEvents } from '../../../core/machine/store/history/read-events.ts';
import { decodeConfiguration } from '../../../core/raft/configuration-codec.ts';
import type { Configuration } from '../../../core/raft/configuration.ts';
import { RecordTree } from '../../../core/records/record-tree.ts';
import type { RecordChange } from '../../../core/records/records.ts';
import { applyConfiguration } from '../../../core/replica/apply/apply-configuration.ts';
import type { Codec } from '../../../lib/base/codec.ts';
import type { Index, Revision } from '../../../lib/base/flavor.ts';
import type { Ledger } from '../properties/property.ts';
import type { Changed, CommittedChanges } from '../properties/state-follows-log.ts';
import { claim } from '../violation.ts';

export interface ReferenceEntry {
  readonly index: Index;
  /** Term of the leader that appended the entry; absent in a log that was built without Raft. */
  readonly term?: number;
  /** The cluster version under which the entry was applied; absent if that is always the latest. */
  readonly clusterVersion?: number;
  readonly logged: LoggedCommand;
  readonly outcome: CommandOutcome;
  /** Whether the command took effect in this entry. False for a retry of a command in an earlier entry. */
  readonly effective: boolean;
}

/** The subset of the reference model that is needed to check a run's history. */
export type CommittedHistory = Pick<Reference, 'entries' | 'effectOf' | 'changesOf' | 'eventsOf' | 'tree'>;

const NAME = 'exactly once';

/**
 * The reference model: the committed log applied to the state machines once and in order, without Raft, snapshots or
 * crashes. Every response to a client is checked against it.
 */
export class Reference implements CommittedChanges {
  readonly tree: RecordTree = new RecordTree();
  readonly entries: Map<Index, ReferenceEntry> = new Map<Index, ReferenceEntry>();
  readonly events: StoreEvent[] = [];
  readonly #changes = new Map<Index, readonly Changed[]>();
  readonly #events = new Map<Index, readonly StoreEvent[]>();
  readonly #values = new Map<string, unknown>();
  readonly #root: Root;
  readonly #codec: Codec;
  readonly #ledger: Ledger;
  /** Number of retries that were served from their session's cached result. */
  retries = 0;
  /** Entry in which each command took effect, by session and sequence. */
  readonly #effects = new Map<string, ReferenceEntry>();
  #index: Index = 0;
  #revision: Revision = 0;
  #timeMs = 0;

  constructor(root: Root, codec: Codec, ledger: Ledger) {
    this.#root = root;
    this.#codec = codec;
    this.#ledger = ledger;
  }

  /** @internal Replaces the empty state. The change counts as part of the first entry. */
  startFrom(state: RootState): void {
    writeRootState(this.tree, state);
    this.#noteChanges(1);
    this.#revision = state.revision;
  }

  get index(): Index {
    return this.#index;
  }

  get revision(): Revision {
    return this.#revision;
  }

  /** Last committed configuration. Undefined before the first one. */
  get configuration(): Configuration | undefined {
    const members = readMembers(this.tree);
    return members === undefined ? undefined : decodeConfiguration(members);
  }

  /** The newest revision that has been compacted out of the history, as of the last committed entry. */
  get compactedRevision(): Revision {
    return readRootState(this.tree).compactedRevision;
  }

  /** Applies the entries that were committed since the last call. */
  catchUp(): void {
    while (this.#index < this.#ledger.lastIndex) {
      this.#index++;
      const committed = this.#ledger.at(this.#index);
      if (committed === undefined) continue;
      const { kind, index, term, data } = committed.entry;
      if (kind === 'command') this.#apply(index, term, data);
      if (kind !== 'configuration') continue;
      applyConfiguration(this.#root, this.tree, data);
      this.#noteChanges(index);
    }
  }

  /** The entry in which this command of a session took effect, if it did. */
  effectOf(session: number, sequence: number): ReferenceEntry | undefined {
    return this.#effects.get(`${session}/${sequence}`);
  }

  /** Returns the record changes made by the log entry at `index`. */
  changesOf(index: Index): readonly Changed[] {
    return this.#changes.get(index) ?? [];
  }

  /** Watch events of this entry. */
  eventsOf(index: Index): readonly StoreEvent[] {
    return this.#events.get(index) ?? [];
  }

  #apply(index: Index, term: number, data: Uint8Array): void {
    const logged = decodeToApply(this.#codec, data, this.tree);
    this.#checkTime(index, logged.timeMs);
    const clusterVersion = readVersion(this.tree);
    const outcome = this.#root.apply(this.tree, logged, { index, term });
    this.#noteChanges(index);
    const effective = outcome.kind === 'applied' && outcome.index === index;
    const entry: ReferenceEntry = { index, term, clusterVersion, logged, outcome, effective };
    this.entries.set(index, entry);
    if (effective && logged.session !== undefined)
      this.#noteEffect(entry, logged.session.id, logged.session.sequence);
    if (outcome.kind === 'applied' && !effective) this.retries++;
    const revision = readRootState(this.tree).revision;
    if (revision === this.#revision) return;
    const { events } = readEvents(this.tree, this.#revision + 1, Number.MAX_SAFE_INTEGER);
    this.#events.set(index, events);
    this.events.push(...events);
    this.#revision = revision;
  }

  /** Checks that the timestamps of log entries never decrease, not even when the leader changes. */
  #checkTime(index: Index, timeMs: number): void {
    claim(
      timeMs >= this.#timeMs,
      'log time',
      () => `entry ${index} has log time ${timeMs} ms, but an earlier one has ${this.#timeMs} ms`,
    );
    this.#timeMs = timeMs;
  }

  #noteChanges(index: Index): void {
    const changes = this.tree.takeChanges();
    this.#changes.set(index, [
      ...this.changesOf(index),
      ...Array.from(changes, (change) => this.#noteChange(change)),
    ]);
    changes.close();
  }

  #noteChange({ key, value }: RecordChange): Changed {
    const before = this.#values.get(key);
    this.#values.set(key, value);
    return { key, before, after: value };
  }

  #noteEffect(entry: ReferenceEntry, session: number, sequence: number): void {
    const key = `${session}/${sequence}`;
    const earlier = this.#effects.get(key);
    claim(
      earlier === undefined,
      NAME,
      () =>
        `command ${sequence} of session ${session} took effect in entries ${earlier?.index} and ${entry.index}`,
    );
    this.#effects.set(key, entry);
  }
}
