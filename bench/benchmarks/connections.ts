import type { Benchmark } from '../benchmark.ts';
import { KvorumTarget } from '../targets/kvorum.ts';
import { comparedPuts } from './compared-puts.ts';

export const CONNECTIONS = 128;

/** Measures puts from many clients with few calls each, which gain little from batching. */
export const CONNECTIONS_BENCHMARK: Benchmark = comparedPuts({
  name: 'connections',
  difference: `${CONNECTIONS} connections`,
  bar: { bar: 6 },
  create: (firstPort) => KvorumTarget.create({ firstPort, connections: CONNECTIONS }),
});
