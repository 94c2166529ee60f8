import { expect, test } from 'vitest';
import { stepText } from '../../../../src/testing/simulation/play/lessons/lesson.ts';
import { LESSONS } from '../../../../src/testing/simulation/play/lessons/lessons.ts';
import { viewOf } from '../../../../src/testing/simulation/play/play-view.ts';
import { PlayedRun } from '../../../../src/testing/simulation/play/played-run.ts';
import { readRun } from '../../../../src/testing/simulation/play/saved-run.ts';

const SENTENCE_WORDS_MAX = 25;

test.each(LESSONS)('the lesson $name has the outcome that it declares', ({ setup, steps, end }) => {
  const run = new PlayedRun(setup);
  for (const { text, actions, seconds } of steps) {
    for (const action of actions) run.do(action);
    run.goTo(run.nowUs + seconds * 1e6);
    const [, term] = /term (\d+)/.exec(stepText(text, viewOf(run).nodes)) ?? [];
    if (term !== undefined)
      expect(viewOf(run).nodes.find(({ state }) => state === 'leader')?.term).toBe(Number(term));
  }
  const { calls, failure } = viewOf(run);
  expect(calls.map(({ answer }) => answer)).toEqual(end.answers);
  expect(failure?.property).toBe(end.broken);
  if (end.leader !== undefined) expect(run.stage.world.leader?.id).toBe(end.leader);
  expect(readRun(run.text).actions).toEqual(run.actions);
});

test('the sentences of all lessons can be understood at the first reading', () => {
  const sentences = LESSONS.flatMap(({ title, steps }) => [
    title,
    ...steps.flatMap(({ text }) => text.split(/(?<=[.:]) /)),
  ]);
  expect(sentences.filter(isTooLong)).toEqual([]);
  expect(new Set(LESSONS.map(({ name }) => name)).size).toBe(LESSONS.length);
});

function isTooLong(text: string): boolean {
  return text.split(' ').length > SENTENCE_WORDS_MAX;
}
