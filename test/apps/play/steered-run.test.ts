import { expect, test } from 'vitest';
import { InteractiveRun } from '../../../src/apps/play/interactive-run.ts';
import type { MutantName } from '../../../src/testing/simulation/play/mutants.ts';
import { writeRun } from '../../../src/testing/simulation/play/run-text.ts';

const BROKEN = /^An invariant is violated.*start a new one\.$/;

function steer(bug?: MutantName): InteractiveRun {
  const setup = { seed: 1, nodes: 3, ...(bug !== undefined && { bug }) };
  return new InteractiveRun({ setup, now: () => 0 });
}

const whole = { isWhole: true };

test('a run reports its events, and can be paused and rewound', () => {
  const run = steer();
  run.execute({ kind: 'speed', speed: 1 });
  run.poll(5_000, whole);
  const { story = [], view } = run.poll(0, whole) ?? {};
  expect(view?.nowMs).toBe(5_000);
  expect(story.map(({ text }) => text)).toContainEqual(
    expect.stringMatching(/^Node \d is the leader in term 1\.$/),
  );
  run.execute({ kind: 'do', text: 'put 1 a 1' });
  run.execute({ kind: 'stop' });
  expect(run.poll(1_000, whole)?.view?.nowMs).toBe(5_000);
  expect(run.poll(1_000, { isWhole: false })).toBeUndefined();
  run.execute({ kind: 'go', toMs: 1_000 });
  const back = run.poll(0, whole);
  expect(back).toMatchObject({ view: { nowMs: 1_000, done: 0 }, clock: { furthestMs: 5_000 }, story: [] });
  expect(back?.deeds).toHaveLength(1);
  run.execute({ kind: 'go', toMs: 7_000 });
  expect(run.poll(0, whole)?.story?.at(-1)?.text).toMatch(/responds to “put a 1”: stored/);
});

test('a step advances to the next visible event, and playback can have a fixed duration', () => {
  const run = steer();
  run.execute({ kind: 'play', forMs: 3_000 });
  run.poll(60_000, whole);
  expect(run.poll(0, whole)).toMatchObject({ view: { nowMs: 3_000 }, clock: { isPlaying: false } });
  const before = run.poll(0, whole)?.view?.messages ?? [];
  run.execute({ kind: 'step' });
  const { messages = [], nowMs = 0 } = run.poll(0, whole)?.view ?? {};
  expect(nowMs).toBeGreaterThan(3_000);
  // The visible event sends a message, or delivers one.
  expect(messages).not.toEqual(before);
});

test('a run halts on an invariant violation until it is rewound', () => {
  const run = steer('ash');
  run.execute({ kind: 'go', toMs: 5_000 });
  run.execute({ kind: 'do', text: 'kill 1' });
  run.execute({ kind: 'do', text: 'start 1' });
  run.execute({ kind: 'play' });
  run.poll(10_000, whole);
  const { view, clock } = run.poll(0, whole) ?? {};
  expect(view?.failure).toMatchObject({ property: 'never backwards', bug: /forgotten its vote/ });
  expect(clock?.isPlaying).toBe(false);
  expect(run.execute({ kind: 'play' }).text).toMatch(BROKEN);
  run.execute({ kind: 'go', toMs: 4_000 });
  expect(run.execute({ kind: 'play' }).isDone).toBe(true);
});

test('the final check reports that all invariants held', () => {
  const run = steer();
  run.execute({ kind: 'go', toMs: 3_000 });
  expect(run.execute({ kind: 'judge' }).text).toMatch(/^All invariants held/);
});

test('a saved run with an unknown action is rejected, and the current run is unchanged', () => {
  const run = steer();
  run.execute({ kind: 'go', toMs: 1_000 });
  const actions = [{ atUs: 500_000, text: 'dance' }];
  const text = writeRun({ setup: { seed: 2, nodes: 3 }, actions, endUs: 1e6, trace: undefined });
  expect(run.execute({ kind: 'open', text })).toMatchObject({ isDone: false, text: /no command "dance"/ });
  expect(run.poll(0, whole)?.view).toMatchObject({ setup: { seed: 1 }, nowMs: 1_000 });
  expect(
    run.execute({ kind: 'open', text: text.replace('dance', 'heal').replace('end', 'end 00000123') }).text,
  ).toMatch(/another release/);
});

test('opening a saved run reports the actions at its final timestamp', () => {
  const run = steer();
  const actions = [{ atUs: 1_000_000, text: 'kill 2' }];
  const text = writeRun({ setup: { seed: 2, nodes: 3 }, actions, endUs: 1e6, trace: undefined });
  run.execute({ kind: 'open', text });
  const { story = [] } = run.poll(0, whole) ?? {};
  expect(story.map((line) => line.text)).toEqual(['kill 2', 'Node 2 is down.']);
});
