import { test } from 'vitest';
import { checkSeeds } from './check-seeds.ts';

test('every guarantee holds for random seeds, with three nodes', () => checkSeeds(1, { nodes: 3 }));
