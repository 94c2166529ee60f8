import type { StoreEvent } from '../../../core/machine/framework/command.ts';
import type { ReadSpaces } from '../../../core/records/spaces.ts';
import type { Revision } from '../../../lib/base/flavor.ts';
import { OperationError } from '../../../lib/base/operation-error.ts';
import { ChangeBursts } from '../../../lib/text/change-bursts.ts';
import type { RecoveryTarget, ReplayObserver } from '../../../node/backup/log-replay.ts';
import type { ItemVersion } from '../../../node/backup/replayed-items.ts';
import type { UndoSubject } from './undo-subject.ts';

/** The changes after one moment, up to and including another. */
export interface UndoWindow {
  readonly after: RecoveryTarget;
  readonly upTo: RecoveryTarget;
}

/** Follows a replay, and notes which items were changed in a window and which after it. */
export class WindowChanges implements ReplayObserver {
  readonly #subject: UndoSubject;
  readonly #window: UndoWindow;
  readonly #state: ReadSpaces | undefined;
  /** A window is one run of commands, even if the cluster's clock was set back. */
  #phase: 'before' | 'inside' | 'after' = 'before';
  readonly inside: Set<string> = new Set();
  readonly later: Set<string> = new Set();
  /** Whether all items were removed in the window, and after it. */
  readonly lostAll: { inside: boolean; later: boolean } = { inside: false, later: false };
  readonly bursts: ChangeBursts = new ChangeBursts();
  /** Revision of the subject's first change in the window. */
  firstRevision: Revision | undefined;
  /** The last version that the window wrote of each item, even if it deleted the item afterwards. */
  readonly written: Map<string, ItemVersion> = new Map();

  /** @param state - the state of the replay; without it, `written` stays empty */
  constructor(subject: UndoSubject, window: UndoWindow, state: ReadSpaces | undefined) {
    this.#state = state;
    this.#subject = subject;
    this.#window = window;
  }

  /** Whether a command after the window was seen. */
  get isComplete(): boolean {
    return this.#phase === 'after';
  }

  wants(machine: string, key: string): boolean {
    return this.#subject.wants(machine, key);
  }

  applied(events: readonly StoreEvent[] | undefined, revision: Revision, wallMs: number): void {
    for (const event of events ?? []) {
      this.#advance(event.revision, wallMs);
      if (this.#phase !== 'before') this.#note(event, wallMs);
    }
    this.#advance(revision, wallMs);
    if (events !== undefined || this.#phase === 'before') return;
    const advice =
      'Restore the moment before the window with `npx kvorum backup drill`, and copy the data from there.';
    throw new OperationError(
      'CHANGED',
      `revision ${revision} was too large for the history, so its changes are unknown`,
      advice,
    );
  }

  #advance(revision: Revision, wallMs: number): void {
    const isPast = (moment: RecoveryTarget): boolean => revision > moment.revision || wallMs > moment.wallMs;
    if (isPast(this.#window.upTo)) this.#phase = 'after';
    else if (this.#phase === 'before' && isPast(this.#window.after)) this.#phase = 'inside';
  }

  #note(event: StoreEvent, wallMs: number): void {
    const changed = this.#subject.changedBy(event);
    if (changed === undefined) return;
    const part = this.#phase === 'inside' ? 'inside' : 'later';
    if (changed === 'all') this.lostAll[part] = true;
    else this[part].add(changed.id);
    if (part === 'later') return;
    if (changed !== 'all' && this.#state !== undefined) {
      const version = this.#subject.read(this.#state, changed.id);
      if (version !== undefined) this.written.set(changed.id, version);
    }
    this.firstRevision ??= event.revision;
    this.bursts.add([event.kind], event.revision, wallMs);
  }
}
