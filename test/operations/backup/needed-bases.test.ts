import { expect, test } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../src/lib/base/time-units.ts';
import { neededBases } from '../../../src/operations/backup/log/needed-bases.ts';

const atHour = (hour: number): { index: number; wallMs: number } => ({ index: hour, wallMs: hour * HOUR_MS });

test.each([HOUR_MS, DAY_MS, 7 * DAY_MS])(
  'if only the newest backup is retained, a few more keep %d ms restorable, and the log stays bounded',
  (keepMs) => {
    let kept = [atHour(0)];
    for (let hour = 1; hour < 1_000; hour++) {
      const newest = atHour(hour);
      const needed = neededBases([...kept, newest], [{ afterIndex: 0, lastIndex: hour }], keepMs);
      kept = [...new Set([...needed, newest])];
      const restorableMs = newest.wallMs - kept[0]!.wallMs;
      expect(restorableMs).toBeGreaterThanOrEqual(Math.min(keepMs, newest.wallMs));
      expect(restorableMs).toBeLessThanOrEqual(keepMs + Math.min(keepMs, DAY_MS));
      expect(kept.length).toBeLessThanOrEqual(Math.ceil(keepMs / DAY_MS) + 2);
    }
  },
);

test('the first backup after a gap is needed, and a backup that no segment continues is not', () => {
  const segments = [
    { afterIndex: 0, lastIndex: 2 },
    { afterIndex: 1, lastIndex: 3 },
    { afterIndex: 5, lastIndex: 7 },
  ];
  expect(neededBases([1, 3, 4, 6, 7, 9].map(atHour), segments, DAY_MS)).toEqual([1, 6].map(atHour));
});
