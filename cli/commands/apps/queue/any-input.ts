import type { Shape } from '../../../../src/client/jobs/job-shape.ts';

/** Accepts messages of any shape. Commands receive the raw bytes. */
export const ANY_INPUT: Shape<unknown> = { write: String, read: (text) => text };
