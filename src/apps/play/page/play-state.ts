import { writeRun } from '../../../testing/simulation/play/run-text.ts';
import type { PlayAction } from '../../../testing/simulation/play/saved-run.ts';
import type { Frame } from '../../../testing/simulation/scenario/scenario-frames.ts';
import type { PlayClock, PlayGuide, PlayUpdate, TimelineEvent } from '../play-protocol.ts';
import { SmoothTime } from './smooth-time.ts';

/** A snapshot of everything that the page displays. */
export interface PageSnapshot {
  readonly view: PlayUpdate['view'];
  readonly actions: readonly PlayAction[];
  readonly timeline: readonly TimelineEvent[];
  readonly clock: PlayClock;
  readonly guide: PlayGuide;
  readonly notice: string;
  /** Frames of a scenario. If there are any, the page shows them instead of the run. */
  readonly frames: readonly Frame[];
}

/**
 * Client-side state, built from the server's updates. Also provides the run as text, so that the page can reopen it:
 * the server terminates a run while its page is disconnected.
 */
export class PlayState {
  readonly time: SmoothTime = new SmoothTime();
  #page: PageSnapshot = {
    view: undefined,
    actions: [],
    timeline: [],
    clock: { isPlaying: false, speed: 1, furthestMs: 0 },
    guide: { deeds: [], faults: [] },
    notice: '',
    frames: [],
  };

  /** An immutable snapshot of the current state. */
  get snapshot(): PageSnapshot {
    return this.#page;
  }

  applyUpdate({ view, deeds, story, clock, guide, notice, film }: PlayUpdate, nowMs: number): void {
    const before = this.#page;
    if (view !== undefined) this.time.setTarget(view.nowMs, nowMs);
    this.#page = {
      view: view === undefined ? before.view : reuseUnchangedParts(view, before.view),
      actions: deeds ?? before.actions,
      timeline: story ?? before.timeline,
      clock: clock ?? before.clock,
      guide: guide ?? before.guide,
      notice: notice ?? before.notice,
      frames: film ?? before.frames,
    };
  }

  setNotice(notice: string): void {
    this.#page = { ...this.#page, notice };
  }

  /** The run so far, as text; undefined before the first view. */
  get text(): string | undefined {
    const { view, actions } = this.#page;
    if (view === undefined) return undefined;
    const { setup, nowMs, done, trace } = view;
    return writeRun({ setup, actions: actions.slice(0, done), endUs: Math.round(nowMs * 1_000), trace });
  }
}

/** Returns a view that reuses the previous object for each unchanged part, so that those parts are not re-rendered. */
function reuseUnchangedParts<View extends object>(view: View, before: View | undefined): View {
  if (before === undefined) return view;
  const former = new Map(Object.entries(before));
  const parts = Object.entries(view).map(([name, part]) => {
    const old: unknown = former.get(name);
    return [name, JSON.stringify(part) === JSON.stringify(old) ? old : part];
  });
  return Object.fromEntries(parts) as View;
}
