import { onTestFinished } from 'vitest';
import { STEP } from '../../../src/client/collection/writes/bulk-writes.ts';

/** Makes the client's bulk writes and migrations take steps of 100 documents in this test, so that few documents span several. */
export function useSmallSteps(): void {
  const { documents } = STEP;
  Object.assign(STEP, { documents: 100 });
  onTestFinished(() => void Object.assign(STEP, { documents }));
}
