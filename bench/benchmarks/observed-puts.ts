import type { Benchmark } from '../benchmark.ts';
import { ObservedKvorum } from '../targets/observed-kvorum.ts';
import { comparedPuts } from './compared-puts.ts';

/** Measures the overhead of monitoring a cluster, including the monitoring processes. */
export const OBSERVED_PUTS_BENCHMARK: Benchmark = comparedPuts({
  name: 'observed-puts',
  difference: 'alerts and an open dashboard',
  bar: { bar: 1.03 },
  create: (port) => ObservedKvorum.create(port),
});
