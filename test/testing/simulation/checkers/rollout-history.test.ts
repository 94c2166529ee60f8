import { expect, test } from 'vitest';
import { RecordTree } from '../../../../src/core/records/record-tree.ts';
import { checkRolloutHistory } from '../../../../src/testing/simulation/checkers/rollout-history.ts';
import { type Applied, committed } from './committed.ts';

const clock = (body: object): Applied => ({ machine: 'clock', body, result: null });
const enable = clock({ enable: ['notes'] });
const note: Applied = {
  machine: 'notes',
  body: {},
  result: null,
  changes: [{ key: 'notes/a', before: undefined, after: 1 }],
};

/** Checks a log after which the records list these state machines as enabled. */
function check(enabled: readonly string[], ...entries: readonly Applied[]): void {
  checkRolloutHistory(committed(entries, new RecordTree([['root/machines', enabled]])));
}

test('a state machine may be used once a log entry has enabled it', () => {
  check([]);
  check(['notes'], enable, note);
});

test('a state machine that is used too early, enabled twice or not recorded is detected', () => {
  expect(() => check(['notes'], note, enable)).toThrow('notes is not enabled');
  expect(() => check(['notes'], enable, enable)).toThrow('enables notes again');
  expect(() => check([], enable)).toThrow('[] as enabled instead of [notes]');
});
