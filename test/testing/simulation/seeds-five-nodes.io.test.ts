import { test } from 'vitest';
import { checkSeeds } from './check-seeds.ts';

test('every guarantee holds for random seeds, with five nodes', () => checkSeeds(2, { nodes: 5 }));
