/** Protocol of the play page: updates from the server to the page, and commands from the page to the server. */

import type { PlayView } from '../../testing/simulation/play/play-view.ts';
import type { Frame } from '../../testing/simulation/scenario/scenario-frames.ts';

/** One server-sent event that updates the page. Omitted fields are unchanged. */
export interface PlayUpdate {
  /** Version of the page that this server serves. Like `start` and `guide`, it is only in a connection's first event. */
  readonly page?: string;
  /** Unique id of this server process. It changes on every restart. */
  readonly start?: string;
  /** Whether the run has just been created, in which case the page may reopen its saved run. */
  readonly isNew?: boolean;
  readonly guide?: PlayGuide;
  readonly view?: Omit<PlayView, 'deeds'>;
  readonly deeds?: PlayView['deeds'];
  readonly story?: readonly TimelineEvent[];
  readonly clock?: PlayClock;
  /** Frames of the scenario being shown; empty if there is none. */
  readonly film?: readonly Frame[];
  /** A message that the page must display, such as why a thread was terminated. */
  readonly notice?: string;
}

/** The actions and faults that the user can enter. */
export interface PlayGuide {
  readonly deeds: readonly { readonly name: string; readonly words: string; readonly does: string }[];
  readonly faults: readonly string[];
}

/** One event in the run's timeline. */
export interface TimelineEvent {
  readonly atMs: number;
  readonly text: string;
  /** Whether the event is a user action. */
  readonly isDeed: boolean;
}

export interface PlayClock {
  readonly isPlaying: boolean;
  /** Virtual time that passes per unit of real time. */
  readonly speed: number;
  /** Furthest virtual time that the run has reached. */
  readonly furthestMs: number;
}

export type PlayCommand =
  /** Applies an action, given as text, to the cluster. */
  | { readonly kind: 'do'; readonly text: string }
  /** Advances time, indefinitely or for `forMs` of virtual time. */
  | { readonly kind: 'play'; readonly forMs?: number }
  | { readonly kind: 'stop' }
  | { readonly kind: 'speed'; readonly speed: number }
  /** Advances time until something visible changes. */
  | { readonly kind: 'step' }
  /** Seeks to a time, forwards or backwards. */
  | { readonly kind: 'go'; readonly toMs: number }
  /** Heals all faults in a copy of the run, and checks every invariant on that copy. */
  | { readonly kind: 'judge' }
  /** Opens a saved run or a scenario from `text`. A run opens at its end, or plays from its start if `plays` is set. */
  | { readonly kind: 'open'; readonly text: string; readonly plays?: boolean };
