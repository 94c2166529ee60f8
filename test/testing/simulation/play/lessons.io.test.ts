import { expect, test } from 'vitest';
import { present } from '../../../../src/lib/base/assert.ts';
import type { NodeId } from '../../../../src/lib/base/flavor.ts';
import { stepText } from '../../../../src/testing/simulation/play/lessons/lesson.ts';
import { LESSONS } from '../../../../src/testing/simulation/play/lessons/lessons.ts';
import { viewOf } from '../../../../src/testing/simulation/play/play-view.ts';
import { PlayedRun } from '../../../../src/testing/simulation/play/played-run.ts';
import { readRun } from '../../../../src/testing/simulation/play/saved-run.ts';

const SENTENCE_WORDS_MAX = 25;

/** Facts that hold after the last step. */
interface LessonEnd {
  /** The expected leader; undefined if the lesson does not depend on it. */
  readonly leader?: NodeId;
  /** Expected results of all calls, in order; undefined for a call that is still pending. */
  readonly results: readonly (string | undefined)[];
  /** The guarantee that is violated; undefined if all guarantees hold. */
  readonly broken?: string;
}

const ENDS: Readonly<Record<string, LessonEnd>> = {
  election: { leader: 2, results: [] },
  majority: { leader: 1, results: ['stored, revision 2', 'stored, revision 3'] },
  split: {
    results: ['stored, revision 2', 'refused, without effect: TIMEOUT', 'stored, revision 3', 'blue'],
  },
  'stale-leader': {
    leader: 2,
    results: [
      'stored, revision 2',
      'no answer in time: it may have taken effect, or may still do so',
      'stored, revision 3',
    ],
  },
  'one-way': { leader: 2, results: [] },
  'fresh-read': { results: ['stored, revision 2', 'stored, revision 3', 'blue'] },
  retry: {
    leader: 2,
    results: ['stored, revision 2', 'red (revision 2), blue (revision 3)', 'stored, revision 3'],
  },
  'paused-lock': {
    leader: 1,
    results: ['held, token 2', 'held, token 3', 'refused: the lock is no longer held', 'stored, revision 5'],
  },
  'power-cut': { results: ['stored, revision 2', 'red'] },
  disks: {
    leader: 1,
    results: ['stored, revision 2', 'stored, revision 3', undefined],
    broken: 'durable before the answer',
  },
  'lost-disk': { results: ['stored, revision 2', 'done', 'done', 'red'] },
  grow: { leader: 1, results: ['stored, revision 2', 'done', 'done', 'stored, revision 3'] },
};

test.each(LESSONS)('the lesson $name has its expected outcome', ({ name, setup, steps }) => {
  const end = present(ENDS[name], 'the expected outcome of the lesson');
  const run = new PlayedRun(setup);
  for (const { text, actions, seconds } of steps) {
    for (const action of actions) run.do(action);
    run.goTo(run.nowUs + seconds * 1e6);
    const [, term] = /term (\d+)/.exec(stepText(text, viewOf(run).nodes)) ?? [];
    if (term !== undefined)
      expect(viewOf(run).nodes.find(({ state }) => state === 'leader')?.term).toBe(Number(term));
  }
  const { calls, failure } = viewOf(run);
  expect(calls.map(({ answer }) => answer)).toEqual(end.results);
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
