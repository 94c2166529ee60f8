import { expect, test } from 'vitest';
import { BackgroundShare } from '../../../src/core/replica/writes/background-share.ts';

test.each([
  ['an idle leader', 1, 0, [2_000, 2_000, 2_000, 2_000]],
  ['a few writes', 0.8, 4, [1_000, 1_000, 1_000, 1_000]],
  ['many writes', 0.1, 500, [0, 0, 0, 0]],
  ['many reads', 0.1, 0, [0, 0, 0, 0]],
])('the additional steps of background work with %s', (_, idleTicks, writes, sizes) => {
  const share = new BackgroundShare();
  expect(sizes.map((__, tick) => (share.tick(idleTicks), share.takeStep(writes * (tick + 1))))).toEqual(
    sizes,
  );
});
