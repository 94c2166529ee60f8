import type { StoreEvent } from '../../../core/machine/framework/command.ts';
import type { Revision } from '../../../lib/base/flavor.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import { ChangeBursts } from '../../../lib/text/change-bursts.ts';
import type { LogReplay, RecoveryTarget, ReplayObserver } from '../../../node/backup/log-replay.ts';
import { isPast } from '../lineage/lineage.ts';
import type { UndoSubject } from './undo-subject.ts';
import type { StoredVersion, VersionSummary } from './version-summary.ts';

/** The changes after one moment, up to and including another. */
export interface UndoWindow {
  readonly after: RecoveryTarget;
  readonly upTo: RecoveryTarget;
}

/** Follows a replay that stops at the end of a window, and notes what the window has changed. */
export class WindowChanges {
  readonly #subject: UndoSubject;
  readonly #after: RecoveryTarget;
  readonly #keepsVersions: boolean;
  /**
   * Whether the replay has entered the window. It is never reset, so the window stays contiguous even if the cluster's
   * clock was set back.
   */
  #hasBegun = false;
  /** A hash of each value that the window has written, followed by the item's id. */
  readonly #values = new Set<string>();
  /** The ids of the items that the window has changed. */
  readonly ids: Set<string> = new Set();
  /** Whether the window has removed all items at once, as dropping a collection does. */
  hasLostAll = false;
  /** Whether the window has changed the subject itself, such as the indexes of a collection. */
  hasOtherChanges = false;
  readonly bursts: ChangeBursts = new ChangeBursts();
  /** Revision of the first change of an item in the window. */
  firstRevision: Revision | undefined;
  /** With `keepsVersions`: the last version that the window wrote of each item, even if it deleted the item afterwards. */
  readonly written: Map<string, StoredVersion> = new Map();

  constructor(
    subject: UndoSubject,
    after: RecoveryTarget,
    { keepsVersions }: { readonly keepsVersions: boolean },
  ) {
    this.#subject = subject;
    this.#after = after;
    this.#keepsVersions = keepsVersions;
  }

  /** Returns the observer for this replay. */
  observerOf(replay: LogReplay): ReplayObserver {
    return {
      wants: (machine, key) => this.#subject.wants(machine, key),
      applied: (events, revision, wallMs) => {
        for (const event of events ?? [])
          if ((this.#hasBegun ||= isPast({ revision: event.revision, wallMs }, this.#after)))
            this.#note(event, wallMs, replay);
        this.#hasBegun ||= isPast({ revision, wallMs }, this.#after);
        if (events === undefined && this.#hasBegun) throw unknownChanges(revision);
      },
    };
  }

  /** Whether the window has written this value to this item at any point. */
  hasWritten(id: string, { hash }: VersionSummary): boolean {
    return this.#values.has(hash + id);
  }

  #note(event: StoreEvent, wallMs: number, replay: LogReplay): void {
    const changed = this.#subject.changedBy(event);
    if (changed === undefined) {
      this.hasOtherChanges = true;
      return;
    }
    if (changed === 'all') this.hasLostAll = true;
    else this.#noteItem(changed.id, replay);
    this.firstRevision ??= event.revision;
    this.bursts.add([event.kind], event.revision, wallMs);
  }

  #noteItem(id: string, { records, scratch }: LogReplay): void {
    this.ids.add(id);
    const version = this.#subject.read(records, id);
    if (version === undefined) return;
    const summary = this.#subject.summarize(version);
    this.#values.add(summary.hash + id);
    if (this.#keepsVersions)
      this.written.set(id, { ...summary, read: scratch?.keep(version.value) ?? (() => version.value) });
  }
}

function unknownChanges(revision: Revision): Error {
  const advice =
    'Restore the moment before the window with `npx kvorum backup drill`, and copy the data from there.';
  const message = `revision ${revision} was too large for the history, so its changes are unknown`;
  return new OperationError('CHANGED', message, advice);
}
