import type { Output } from '../../../src/core/replica/shared/output.ts';

/** Output of a turn in which there was nothing to do. */
export const EMPTY_OUTPUT: Output = {
  write: undefined,
  state: undefined,
  stage: [],
  replaceState: undefined,
  syncState: false,
  send: [],
  replies: [],
  watches: [],
  contradictions: [],
  configuration: undefined,
  removed: false,
  outdated: false,
  divergence: undefined,
};
