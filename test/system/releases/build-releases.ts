/** Builds each tested release once. `npm run test:releases` calls this before its tests, several of which would build them in parallel. */
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { TESTED_RELEASES } from './releases.ts';

await Promise.all(TESTED_RELEASES.map(({ commit }) => builtCommit(commit)));
