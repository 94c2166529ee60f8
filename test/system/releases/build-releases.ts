import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { TESTED_RELEASES } from './releases.ts';

/** Builds each tested release before the tests start, several of which would build them in parallel. */
export async function setup(): Promise<void> {
  await Promise.all(TESTED_RELEASES.map(({ commit }) => builtCommit(commit)));
}
