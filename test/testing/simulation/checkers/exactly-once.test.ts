import { expect, test } from 'vitest';
import type { SimulatedResponse } from '../../../../src/testing/simulation/calls.ts';
import { checkExactlyOnce } from '../../../../src/testing/simulation/checkers/exactly-once.ts';
import { command, committed } from './committed.ts';

const log = committed([{ machine: 'm', body: 'a', result: 'A' }]);
const ok: SimulatedResponse = { kind: 'ok', result: 'A', revision: 1, index: 1 };

test('results that match the log are accepted, and so are unknown outcomes', () => {
  checkExactlyOnce(
    [
      command('m', 'a', 1, ok),
      command('m', 'a', 1, { kind: 'unknown' }),
      command('m', 'b', 2, { kind: 'refused', code: 'TIMEOUT' }),
    ],
    log,
  );
});

test('a result that does not match the log is detected', () => {
  const wrong = [
    command('m', 'a', 1, { kind: 'refused', code: 'NO_LEADER' }),
    command('m', 'a', 1, { ...ok, index: 2 }),
    command('m', 'a', 1, { ...ok, result: 'B' }),
    command('m', 'a', 1, { ...ok, revision: 2 }),
    command('m', 'b', 1, ok),
    command('m', 'a', 2, ok),
  ];
  for (const call of wrong) expect(() => checkExactlyOnce([call], log)).toThrow('exactly once');
});
