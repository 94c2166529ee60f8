import { expect, test } from 'vitest';
import { DECISIONS } from './action.ts';
import { explore } from './explore.ts';
import { loadOpenCore } from './open-core.ts';
import { STARTS } from './starts.ts';

test('two searches visit the same number of states', async () => {
  const core = await loadOpenCore();
  const bounds = {
    terms: 4,
    commands: 3,
    crashes: 2,
    inflight: 24,
    states: 30_000,
    decisions: 20,
    decide: new Set(DECISIONS),
  };
  const one = explore(core, STARTS, 3, bounds).search;
  const other = explore(core, STARTS, 3, bounds).search;
  one.run(Infinity);
  other.run(Infinity);
  expect(one.progress).toEqual(other.progress);
});
