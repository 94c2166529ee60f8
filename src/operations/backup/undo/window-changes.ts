import { createHash } from 'node:crypto';
import type { StoreEvent } from '../../../core/machine/framework/command.ts';
import type { ReadSpaces } from '../../../core/records/spaces.ts';
import type { Revision } from '../../../lib/base/flavor.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import { ChangeBursts } from '../../../lib/text/change-bursts.ts';
import type { RecoveryTarget, ReplayObserver } from '../../../node/backup/log-replay.ts';
import type { ItemVersion } from '../../../node/backup/replayed-items.ts';
import { isPast } from '../lineage/lineage.ts';
import type { UndoSubject } from './undo-subject.ts';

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
  /** A window is one run of commands, even if the cluster's clock was set back. */
  #hasBegun = false;
  /** A hash of each value that the window has written, followed by the item's id. */
  readonly #values = new Set<string>();
  readonly ids: Set<string> = new Set();
  hasLostAll = false;
  /** Whether the window has changed the subject itself, such as the indexes of a collection. */
  hasOtherChanges = false;
  readonly bursts: ChangeBursts = new ChangeBursts();
  /** Revision of the first change of an item in the window. */
  firstRevision: Revision | undefined;
  /** With `keepsVersions`: the last version that the window wrote of each item, even if it deleted the item afterwards. */
  readonly written: Map<string, ItemVersion> = new Map();

  constructor(
    subject: UndoSubject,
    after: RecoveryTarget,
    { keepsVersions }: { readonly keepsVersions: boolean },
  ) {
    this.#subject = subject;
    this.#after = after;
    this.#keepsVersions = keepsVersions;
  }

  /** Returns the observer for the replay of this state. */
  observerOf(state: ReadSpaces): ReplayObserver {
    return {
      wants: (machine, key) => this.#subject.wants(machine, key),
      applied: (events, revision, wallMs) => {
        for (const event of events ?? [])
          if ((this.#hasBegun ||= isPast({ revision: event.revision, wallMs }, this.#after)))
            this.#note(event, wallMs, state);
        this.#hasBegun ||= isPast({ revision, wallMs }, this.#after);
        if (events === undefined && this.#hasBegun) throw unknownChanges(revision);
      },
    };
  }

  hasWritten(id: string, version: ItemVersion): boolean {
    return this.#values.has(valueKey(id, this.#subject.contentOf(version)));
  }

  #note(event: StoreEvent, wallMs: number, state: ReadSpaces): void {
    const changed = this.#subject.changedBy(event);
    if (changed === undefined) {
      this.hasOtherChanges = true;
      return;
    }
    if (changed === 'all') this.hasLostAll = true;
    else {
      const { id } = changed;
      const version = this.#subject.read(state, id);
      this.ids.add(id);
      if (version !== undefined) this.#values.add(valueKey(id, this.#subject.contentOf(version)));
      if (version !== undefined && this.#keepsVersions) this.written.set(id, version);
    }
    this.firstRevision ??= event.revision;
    this.bursts.add([event.kind], event.revision, wallMs);
  }
}

function valueKey(id: string, value: Uint8Array): string {
  return createHash('sha256').update(value).digest('base64') + id;
}

function unknownChanges(revision: Revision): Error {
  const advice =
    'Restore the moment before the window with `npx kvorum backup drill`, and copy the data from there.';
  const message = `revision ${revision} was too large for the history, so its changes are unknown`;
  return new OperationError('CHANGED', message, advice);
}
