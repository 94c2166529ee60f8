import { expect, test } from 'vitest';
import type { AnyMachine } from '../../../../src/core/machine/framework/machine.ts';
import { viewOf } from '../../../../src/testing/simulation/play/play-view.ts';
import { PlayedRun } from '../../../../src/testing/simulation/play/played-run.ts';
import { replayRun } from '../../../../src/testing/simulation/play/replay-run.ts';
import { type Simulation, subjectOf } from '../../../../src/testing/simulation/simulation.ts';

/** A state machine that keeps a running sum, and loses it when it reaches 7. */
const forgetful: AnyMachine = {
  name: 'sums',
  parseCommand: (value) =>
    typeof value === 'number'
      ? { kind: 'parsed', value }
      : { kind: 'malformed', code: 'BAD_REQUEST', message: 'add a number' },
  parseQuery: (value) => ({ kind: 'parsed', value }),
  apply: (records, by) => {
    const sum = (records.get<number>('sum') ?? 0) + Number(by);
    records.put('sum', sum === 7 ? 0 : sum);
    return { result: sum, events: [] };
  },
  query: (records) => records.get<number>('sum') ?? 0,
};

const simulation = (): Simulation => ({
  machines: [forgetful],
  workload: { name: 'adding', next: (_, submit) => submit({ kind: 'command', machine: 'sums', body: 1 }) },
  invariants: [
    {
      name: 'sums are kept',
      check: (records) => {
        if (records.get('sums/sum') === 0) throw new Error('a sum is forgotten');
      },
    },
  ],
});

test('an interactive run can use a custom state machine, and a replay reproduces its violation', () => {
  const run = new PlayedRun({ seed: 4, nodes: 3 }, () => subjectOf(simulation()));
  run.goTo(4e6);
  for (const action of ['put 1 colour red', 'command 2 sums 3', 'query 3 sums null']) {
    run.do(action);
    run.goTo(run.nowUs + 2e6);
  }
  expect(viewOf(run).calls.map(({ answer }) => answer)).toEqual(['stored, revision 2', '3', '3']);
  expect(() => run.do('command 2 sums "4"')).toThrow(/add a number/);
  expect(() => run.do('command 2 sums {')).toThrow(/not valid JSON/);
  expect(() => run.do('command 2 bank 4')).toThrow(/no state machine "bank".*sums/);
  expect(replayRun(run.text, simulation)).toEqual({ failure: undefined, isSame: true });
  expect(replayRun(run.text.replace(/end .*/, 'end 00000000'), simulation).isSame).toBe(false);
  run.do('command 2 sums 4');
  run.goTo(run.nowUs + 6e6);
  expect(replayRun(run.text, simulation).failure?.property).toBe('sums are kept');
});
