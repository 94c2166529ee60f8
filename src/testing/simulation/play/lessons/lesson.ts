import type { NodeView } from '../play-view.ts';
import type { PlaySetup } from '../saved-run.ts';

/** A scripted run with an explanation for each step. */
export interface Lesson {
  /** Short name for URLs and files. */
  readonly name: string;
  readonly title: string;
  readonly setup: PlaySetup;
  readonly steps: readonly LessonStep[];
}

export interface LessonStep {
  /** Says what happens in this step, and why. `{term}` stands for the run's highest term. */
  readonly text: string;
  /** Actions performed in order at the start of the step. */
  readonly actions: readonly string[];
  /** Virtual time that passes after the actions. */
  readonly seconds: number;
}

/** Setup of a three-node cluster. Node 1 is the first leader here and in `FIVE`. */
export const THREE: PlaySetup = { seed: 4, nodes: 3 };
export const FIVE: PlaySetup = { seed: 4, nodes: 5 };

export const BEGINNING: LessonStep = {
  text: 'All nodes start, and elect node 1.',
  actions: [],
  seconds: 4,
};

/** Completes a step's text with facts of the run. */
export function stepText(text: string, nodes: readonly Pick<NodeView, 'term'>[]): string {
  return text.replaceAll('{term}', String(Math.max(...nodes.map(({ term }) => term))));
}
