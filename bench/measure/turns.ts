import type { Measurements, Subject } from '../benchmark.ts';

export interface RoundOptions {
  readonly count: number;
  /** Number of times that a subject without a phase is measured in a round. */
  readonly turns: number;
  /** Called when a subject has had its last turn of a round. Rounds count from 1. */
  readonly onMeasured: (round: number, name: string, measurements: Measurements) => void;
}

export interface TurnOptions {
  /** Number of the round, which determines which subject goes first. */
  readonly round: number;
  /** Number of times that each subject is measured. */
  readonly turns: number;
  /** Called when a subject has had its last turn. */
  readonly onMeasured: (name: string, measurements: Measurements) => void;
}

/** Measures the subjects of each phase for `count` rounds. Returns the measurements of each round, by subject. */
export async function measureRounds(
  subjects: readonly Subject[],
  { count, turns, onMeasured }: RoundOptions,
): Promise<readonly Record<string, Measurements>[]> {
  const rounds = Array.from({ length: count }, (): Record<string, Measurements> => ({}));
  for (const [phase, group] of Map.groupBy(subjects, (subject) => subject.phase)) {
    await phase?.warmUp();
    for (const [at, merged] of rounds.entries()) {
      const round = at + 1;
      await measureInTurns(group, {
        round,
        turns: phase?.turns ?? turns,
        onMeasured: (name, measurements) => {
          merged[name] = { ...merged[name], ...measurements };
          onMeasured(round, name, measurements);
        },
      });
    }
  }
  return rounds;
}

/**
 * Measures the subjects one after another, `turns` times each. Returns the average of each measurement. The first two
 * subjects swap places in every other turn, so that they are close in time and have the same predecessors.
 */
export async function measureInTurns(
  subjects: readonly Subject[],
  { round, turns, onMeasured }: TurnOptions,
): Promise<Record<string, Measurements>> {
  const all = new Map<string, Measurements[]>(subjects.map(({ name }) => [name, []]));
  const averages: Record<string, Measurements> = {};
  const swapped = [...subjects.slice(0, 2).toReversed(), ...subjects.slice(2)];
  for (let turn = 1; turn <= turns; turn++) {
    for (const subject of (round + turn) % 2 === 0 ? subjects : swapped) {
      const { name } = subject;
      const measured = all.get(name) ?? [];
      measured.push(await subject.measure());
      if (turn < turns) continue;
      averages[name] = average(measured);
      onMeasured(name, averages[name]);
    }
  }
  return averages;
}

function average(measured: readonly Measurements[]): Measurements {
  const names = Object.keys(measured[0] ?? {});
  const total = (name: string): number => measured.reduce((sum, each) => sum + (each[name] ?? 0), 0);
  return Object.fromEntries(names.map((name) => [name, total(name) / measured.length]));
}
