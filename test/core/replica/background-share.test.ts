import { expect, test } from 'vitest';
import { BackgroundShare } from '../../../src/core/replica/writes/background-share.ts';

test.each([
  ['an idle leader', 1, 0, [500, 1_000, 2_000, 2_000]],
  ['a few writes', 0.8, 4, [350, 450, 550, 650]],
  ['many writes', 0.1, 500, [0, 0, 0, 0]],
  ['many reads', 0.1, 0, [0, 0, 0, 0]],
])('the additional steps of background work with %s', (_, idleTicks, writes, sizes) => {
  const share = new BackgroundShare();
  expect(sizes.map((__, tick) => (share.tick(idleTicks), share.takeStep(writes * (tick + 1))))).toEqual(
    sizes,
  );
});

test('beside writers, a step grows to 1,000 records, and halves down to 250 for each tick without idle time', () => {
  const share = new BackgroundShare();
  let revision = 0;
  const stepAfter = (...ticks: number[]): number => {
    for (const idleTicks of ticks) share.tick(idleTicks);
    return share.takeStep(++revision);
  };
  expect(stepAfter(...Array.from({ length: 20 }, () => 1))).toBe(1_000);
  expect(stepAfter(0, 1)).toBe(600);
  expect(stepAfter(0, 0, 0, 1)).toBe(350);
});
