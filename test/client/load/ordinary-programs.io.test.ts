import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { cases } from '../../support/cases.ts';
import { type LoadProgram, type LoadResult, runPrograms } from './load-program.ts';

const PROGRAMS_PER_TEST = 6;

const anyProgram: fc.Arbitrary<LoadProgram> = fc.record({
  seed: fc.nat(),
  latencyMs: fc.constantFrom(1, 25),
  syncMs: fc.constantFrom(1, 40),
  options: fc.record({ inFlightMax: fc.constantFrom(8, 64, 1_024), timeoutMs: fc.constant(3_600_000) }),
  parts: fc.array(
    fc.record({
      shape: fc.constantFrom('burst', 'pool', 'fan-out', 'stream'),
      count: fc.constantFrom(1, 300, 2_000),
      width: fc.constantFrom(10, 100, 1_000),
      atMs: fc.nat(3_000),
      call: fc.constantFrom('put', 'put', 'fenced put', 'get', 'keep-alive'),
      // Both runs must pass a timeout, since only renewals without options share a command.
      timeoutMs: fc.constant(3_600_000),
    }),
    { minLength: 1, maxLength: 3 },
  ),
  pauses: fc.array(
    fc.record({
      of: fc.constantFrom('application', 'leader', 'followers'),
      atMs: fc.nat(4_000),
      forMs: fc.constantFrom(100, 400, 1_500),
    }),
    { maxLength: 2 },
  ),
});

function failuresOf({ outcomes, lost }: LoadResult) {
  return [...lost, ...new Set(outcomes.flat().map(({ code }) => code))].filter((each) => each !== 'ok');
}

const groups = await fc.sample(
  fc.array(anyProgram, { minLength: PROGRAMS_PER_TEST, maxLength: PROGRAMS_PER_TEST }),
  { numRuns: cases(3) },
);

test.for(groups)(
  'a program that needs half its timeout fails no call, and loses no lease (%#)',
  async (programs) => {
    const unlimited = await runPrograms(programs);
    const timed = programs.map((program, at) => {
      const timeoutMs = Math.ceil(2 * unlimited[at]!.durationMs);
      return { ...program, parts: program.parts.map((part) => ({ ...part, timeoutMs })) };
    });
    for (const [at, result] of (await runPrograms(timed)).entries()) {
      expect(
        [...failuresOf(unlimited[at]!), ...failuresOf(result)],
        `program ${JSON.stringify(timed[at])}`,
      ).toEqual([]);
      expect(result.outcomes.map(({ length }) => length)).toEqual(
        programs[at]!.parts.map(({ count }) => count),
      );
    }
  },
);

const anyPool = fc.record({
  seed: fc.nat(),
  width: fc.integer({ min: 24, max: 40 }),
  call: fc.constantFrom('put', 'fenced put'),
  deadline: fc.constantFrom('timeoutMs', 'signalMs'),
  atMs: fc.nat(1_000),
});

test.for(await fc.sample(anyPool, { numRuns: cases(3) }))(
  'a pool whose calls need less than half their timeout succeeds again after a stall (%j)',
  async ({ seed, width, call, deadline, atMs }) => {
    // Four calls complete in at most 150 ms.
    const timeoutMs = 2 * 150 * Math.ceil(width / 4);
    const stall = { atMs, forMs: 2 * timeoutMs, syncMs: 500 };
    const parts = [{ shape: 'pool', count: 20 * width, width, call, [deadline]: timeoutMs }] as const;
    const [result] = await runPrograms([{ seed, latencyMs: 25, options: { inFlightMax: 4 }, parts, stall }]);
    const outcomes = result!.outcomes.flat();
    expect(failuresOf(result!)).toContain(deadline === 'timeoutMs' ? 'TOO_BUSY' : 'ABORTED');
    const later = outcomes.filter(({ startMs }) => startMs > atMs + stall.forMs + timeoutMs);
    expect(later.length).toBeGreaterThan(width);
    expect(failuresOf({ ...result!, outcomes: [later] })).toEqual([]);
  },
);
