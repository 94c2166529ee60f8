import { expect, test } from 'vitest';
import { cases } from '../../support/cases.ts';
import { type Handler, play } from './fixture.ts';
import { onNode } from './on-node.ts';

const site = onNode();
/** With `THOROUGH=1`, 10,000. It takes several commands either way. */
const CHILDREN = cases(10) === 10 ? 10_000 : 1_200;

test('a fan-out and its fan-in take a number of commits and replays that grows linearly', async () => {
  let [boundaries, replays] = [0, 0];
  const parent: Handler = async (run, { child }) => {
    replays++;
    const all = Array.from({ length: CHILDREN }, (_, at) => run.child(`c${at}`, child, { at }));
    return (await Promise.all(all)).reduce((sum, each) => sum + each, 0);
  };
  const t = await play(site, parent, {
    child: (_run, _t, { at }) => at,
    onBoundary: () => {
      boundaries++;
    },
  });
  expect(await t.flow.result(t.id, { timeoutMs: 240_000 })).toBe((CHILDREN * (CHILDREN - 1)) / 2);
  expect(boundaries / 2).toBeLessThan(3 * CHILDREN);
  expect(replays).toBe(1);
});
