import { afterAll } from 'vitest';
import { memoryStore } from '../../src/testing/simulation/simulate.ts';
import { runAdapterKit } from './adapter-kit.ts';

const store = memoryStore();
afterAll(() => store.close());

await runAdapterKit(store);
