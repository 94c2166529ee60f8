import { expect, test } from 'vitest';
import type { Phase, Subject } from '../../bench/benchmark.ts';
import { measureInTurns, measureRounds } from '../../bench/measure/turns.ts';

/** Measures `a` and `b` in one round. Each measured value is the position of that measurement in the order. */
async function orderIn(round: number, turns: number): Promise<{ order: string; averages: unknown }> {
  let order = '';
  const subject = (name: string): { name: string; measure: () => Promise<{ at: number }> } => ({
    name,
    measure: () => Promise.resolve({ at: (order += name).length }),
  });
  const reported: Record<string, unknown> = {};
  const averages = await measureInTurns([subject('a'), subject('b')], {
    round,
    turns,
    onMeasured: (name, measurements) => (reported[name] = measurements),
  });
  expect(reported).toEqual(averages);
  return { order, averages };
}

test('the order of the subjects alternates with every turn and every round', async () => {
  expect((await orderIn(1, 1)).order).toBe('ab');
  expect((await orderIn(2, 1)).order).toBe('ba');
  expect((await orderIn(1, 4)).order).toBe('abbaabba');
  expect((await orderIn(2, 3)).order).toBe('baabba');
});

test('a round reports the average of each measurement over its turns', async () => {
  expect((await orderIn(1, 2)).averages).toEqual({ a: { at: 2.5 }, b: { at: 2.5 } });
  expect((await orderIn(1, 1)).averages).toEqual({ a: { at: 1 }, b: { at: 2 } });
});

test('a phase warms up and completes its rounds before the next, with its first two subjects side by side', async () => {
  let order = '';
  const phaseOf = (metric: string, names: readonly string[]): readonly Subject[] => {
    const phase: Phase = { turns: 2, warmUp: async () => void (order += ` ${metric}:`) };
    return names.map((name) => ({
      name,
      phase,
      measure: () => {
        order += name;
        return Promise.resolve({ [metric]: 1 });
      },
    }));
  };
  const subjects = [...phaseOf('puts', ['a', 'b', 'z']), ...phaseOf('gets', ['a', 'b'])];
  const rounds = await measureRounds(subjects, { count: 2, turns: 1, onMeasured: () => undefined });
  expect(order).toBe(' puts:abzbazbazabz gets:abbabaab');
  const round = { a: { puts: 1, gets: 1 }, b: { puts: 1, gets: 1 }, z: { puts: 1 } };
  expect(rounds).toEqual([round, round]);
});
