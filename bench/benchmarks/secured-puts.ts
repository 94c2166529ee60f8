import type { Benchmark } from '../benchmark.ts';
import { SecuredKvorum } from '../targets/secured-kvorum.ts';
import { comparedPuts } from './compared-puts.ts';

/** Measures the overhead of encryption and permission checks. */
export const SECURED_PUTS_BENCHMARK: Benchmark = comparedPuts({
  name: 'secured-puts',
  difference: 'TLS and authentication',
  bar: { bar: 1.15 },
  create: (firstPort) => SecuredKvorum.create({ firstPort }),
});
