import { expect, test } from 'vitest';
import { StoreError } from '../../../../src/lib/base/errors.ts';
import { SeededRandom } from '../../../../src/lib/base/seeded-random.ts';
import { PlayedRun, replay } from '../../../../src/testing/simulation/play/played-run.ts';
import { readRun } from '../../../../src/testing/simulation/play/saved-run.ts';

const SEED = Number(process.env['SEED']);
const TURNS = 100;
const VALUES = ['red', 'green', 'blue'];

/** Draws the text of an action. Some are rejected, such as starting a node that does not exist. */
function drawAction(random: SeededRandom): string {
  const node = random.integer(1, 6);
  const other = random.integer(1, 6);
  return random.pick([
    `kill ${node}`,
    `start ${node}`,
    `start ${node}`,
    `pause ${node}`,
    `resume ${node}`,
    `cut ${node}`,
    `cut ${node}>${other}`,
    'heal',
    'heal',
    'power',
    `disk ${node} ${random.pick(['well', 'slow', 'full'])}`,
    `put ${node} colour ${random.pick(VALUES)}`,
    `get ${node} colour`,
    `watch ${node} colour`,
    `lock ${node} door`,
    `unlock ${node} door`,
    `guard ${node} door colour ${random.pick(VALUES)}`,
    'put leader size large',
    `lose ${random.integer(1, 500)}`,
    `hold ${random.integer(1, 500)} 300`,
    'add',
    `remove ${node}`,
    `lead ${node}`,
    `wipe ${node}`,
    `trade ${random.integer(0, 20)}`,
    `loss ${random.integer(0, 30)}`,
    'loss 0',
    'faults partition,crash,clock-jump',
    'faults none',
  ]);
}

function doOrBeRefused(run: PlayedRun, text: string): void {
  try {
    run.do(text);
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
  }
}

test.each([0, 1, 2])('run %i replays identically after it was rewound a hundred times', (nth) => {
  const random = new SeededRandom(SEED + nth);
  const run = new PlayedRun({ seed: random.integer(1, 1e6), nodes: random.pick([3, 5]) });
  for (let turn = 0; turn < TURNS; turn++) {
    for (let at = random.integer(0, 4); at > 0; at--) {
      doOrBeRefused(run, drawAction(random));
      if (random.chance(0.3)) run.step();
      else run.goTo(run.nowUs + random.integer(1, 3e6));
    }
    run.goTo(random.integer(run.nowUs / 2, run.nowUs));
  }
  for (let at = 0; at < 20; at++) {
    doOrBeRefused(run, drawAction(random));
    if (random.chance(0.7)) run.goTo(run.nowUs + random.integer(1, 3e6));
  }
  const { text, trace } = run;
  expect(run.stage.failure).toBeUndefined();
  const again = replay(readRun(text));
  expect(again.trace).toBe(trace);
  expect(again.text).toBe(text);
  expect(again.checkGuarantees()).toBeUndefined();
});
