import { expect, test } from 'vitest';
import { Scenario } from '../../../src/testing/simulation/scenario/scenario.ts';
import { type ActionKind, DECISIONS } from './action.ts';
import { explore } from './explore.ts';
import { loadOpenCore } from './open-core.ts';
import { scenarioOf } from './scenario-of.ts';
import type { Bounds, Counterexample } from './search.ts';
import { STARTS } from './starts.ts';

const BOUNDS: Bounds = {
  terms: 4,
  commands: 3,
  crashes: 2,
  inflight: 24,
  states: 150_000,
  decisions: 20,
  decide: new Set(DECISIONS),
};

/** Searches a mutant of the core. Returns the violation found, and the output of its scenario when that mutant runs it. */
async function findMutant(
  name: string,
  decide: readonly ActionKind[],
): Promise<{ found: Counterexample; played: string }> {
  const core = await loadOpenCore(name);
  const { search, moves } = explore(core, STARTS, 3, {
    ...BOUNDS,
    states: 3_000_000,
    decide: new Set(decide),
  });
  const found = search.run(Infinity);
  if (typeof found === 'string') throw new Error(`${name} is not found: ${found}`);
  const commands = scenarioOf(found, STARTS, 3, moves.messages).filter((line) => !line.startsWith('#'));
  return { found, played: new Scenario(core).run(commands) };
}

test('no run with a few decisions violates a property of Raft', async () => {
  const core = await loadOpenCore();
  const { search } = explore(core, STARTS, 3, BOUNDS);
  expect(search.run(Infinity)).toBe('done');
  expect(search.progress).toMatchObject({ complete: 2, cut: 0 });
  expect(search.progress.states).toBeGreaterThanOrEqual(BOUNDS.states);
});

test('the search finds a vote that is sent before it is on disk', async () => {
  const { found } = await findMutant('vote-sent-before-disk', DECISIONS);
  expect(found.violation).toBe('a vote is on the disk before it is told');
});

test("the search finds an older term's entry that is committed by counting replicas (figure 8)", async () => {
  const { found, played } = await findMutant('commit-of-older-term', ['campaign', 'hold', 'reboot']);
  expect(found.violation).toBe('node 3 leads term 4 without entry 1, which is committed');
  expect(played).toMatchInlineSnapshot(`
    "n1 leader   term=3 last=2/3 commit=1
    n2 follower term=4 last=1/1 commit=1
    n3 leader   term=4 last=2/4 commit=0
    n1: 1 | 3
    n2: 1 |
    n3: | 2 [4]"
  `);
});
