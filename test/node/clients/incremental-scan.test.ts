import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { IncrementalScan } from '../../../src/node/clients/incremental-scan.ts';

test('every item is visited once per interval, spread evenly over the ticks', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 300 }), fc.integer({ min: 5, max: 40 }), (size, ticks) => {
      const items = new Set(Array.from({ length: size }, (_, at) => at));
      const visits = new Map<number, number>();
      const rounds = new IncrementalScan(items, 1_000, (item) =>
        visits.set(item, (visits.get(item) ?? 0) + 1),
      );
      const intervals = 10;
      let mostAtOnce = 0;
      for (let tick = 0; tick <= intervals * ticks; tick++) {
        const before = [...visits.values()].reduce((sum, count) => sum + count, 0);
        rounds.tick((tick * 1_000) / ticks);
        const after = [...visits.values()].reduce((sum, count) => sum + count, 0);
        mostAtOnce = Math.max(mostAtOnce, after - before);
      }
      for (const item of items) expect([intervals - 1, intervals]).toContain(visits.get(item));
      expect(mostAtOnce).toBeLessThanOrEqual(Math.ceil(size / ticks) + 1);
    }),
    { numRuns: 50 },
  );
});

test('items may be added and removed between visits', () => {
  const items = new Set(['a', 'b']);
  const visited: string[] = [];
  const rounds = new IncrementalScan(items, 100, (item) => {
    visited.push(item);
    if (item === 'a') items.delete('a');
    if (item === 'b') items.add('c');
  });
  for (let tick = 0; tick < 40; tick++) rounds.tick(tick * 10);
  expect(visited.slice(0, 5)).toEqual(['a', 'b', 'c', 'b', 'c']);
  items.clear();
  for (let tick = 40; tick < 80; tick++) rounds.tick(tick * 10);
  items.add('d');
  for (let tick = 80; tick < 120; tick++) rounds.tick(tick * 10);
  expect(visited.at(-1)).toBe('d');
});
