import { inMemory } from './fixture.ts';
import { testScenarios } from './scenarios.ts';

testScenarios(inMemory);
