import { test } from 'vitest';
import { checkSeeds } from './check-seeds.ts';

test('every guarantee holds for random seeds, with any number of nodes', () => checkSeeds(0));
