import { describe } from 'vitest';
import { cases } from '../../support/cases.ts';
import { inMemory } from './fixture.ts';
import { onNode } from './on-node.ts';
import { testPrograms } from './programs.ts';

describe('on the in-memory store', () => {
  testPrograms(inMemory, cases(30));
});
describe('on a node', () => {
  testPrograms(onNode(), cases(15));
});
