import { onNode } from './on-node.ts';
import { testScenarios } from './scenarios.ts';

testScenarios(onNode());
