/** Builds every release once. `npm run test:releases` calls this before its tests, several of which would build them in parallel. */
import { builtCommit } from '../../../bench/targets/built-commit.ts';
import { RELEASES } from './releases.ts';

await Promise.all(RELEASES.map(({ commit }) => builtCommit(commit)));
