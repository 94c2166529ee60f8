import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { assignShards, type Shares } from '../../../../src/client/lock/shards/assign-shards.ts';

const memberLists = fc.array(fc.uniqueArray(fc.nat(11).map(String), { minLength: 1 }), { maxLength: 8 });

test('each shard gets one member, shares differ by at most one, and as few shards as possible move', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 70 }), memberLists, (count, lists) => {
      let before: Shares = new Map();
      for (const members of lists) {
        const after = assignShards(count, members, before);
        const sizes = members.map((id) => after.get(id)?.length ?? 0);
        expect([...after.values()].flat().sort((a, b) => a - b)).toEqual([...Array(count).keys()]);
        expect(sizes.reduce((sum, size) => sum + size)).toBe(count);
        expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
        // A member can keep the smaller share, and `count % members` of them one shard more.
        const share = Math.floor(count / members.length);
        const had = members.map((id) => before.get(id)?.length ?? 0);
        const keptMax =
          had.reduce((sum, size) => sum + Math.min(size, share), 0) +
          Math.min(count % members.length, had.filter((size) => size > share).length);
        const former = before;
        const kept = [...after].flatMap(([id, own]) => own.filter((each) => former.get(id)?.includes(each)));
        expect(kept.length).toBe(keptMax);
        expect(assignShards(count, members, after)).toEqual(after);
        before = after;
      }
    }),
  );
});
