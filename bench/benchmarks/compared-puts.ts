import type { Threshold, Measurements, Benchmark } from '../benchmark.ts';
import { measureTarget } from '../measure/target-load.ts';
import type { Target } from '../targets/target.ts';
import { fill, putOn, VALUE_BYTES } from './keys.ts';

const IN_FLIGHT = 256;

export interface ComparedPuts {
  readonly name: string;
  /** Description of the difference between the two clusters. */
  readonly difference: string;
  /** Threshold for the CPU time of a put, as a multiple of that of the plain cluster. */
  readonly bar: Pick<Threshold, 'bar'>;
  /** Creates the cluster with the difference. It may use this port and the next few. */
  readonly create: (port: number) => Promise<Target>;
}

/** Compares the CPU time of a put on two Kvorum clusters: one with an extra feature enabled, and a plain one. */
export function comparedPuts({ name, difference, bar, create }: ComparedPuts): Benchmark {
  return {
    name,
    asks: `puts with ${difference}, and without, ${IN_FLIGHT} in flight`,
    bars: [{ figure: 'cpu', over: 'plain', wants: 'at most', ...bar }],
    begin: async (bench) => {
      const special = await bench.start(await create(bench.nextPort()));
      const [plain] = await bench.stores([]);
      const measure = async (target: Target): Promise<Measurements> => {
        const { warmUpMs, durationMs } = bench;
        const load = { inFlight: IN_FLIGHT, bytesEach: VALUE_BYTES, warmUpMs, durationMs };
        const measurements = await measureTarget(target, putOn(target, bench.keys), load);
        return { cpu: (measurements['clientCpu'] ?? 0) + (measurements['serversCpu'] ?? 0), ...measurements };
      };
      for (const target of [special, plain]) {
        await bench.once(target, 'fill', () => fill(target, bench));
        const operation = putOn(target, bench.keys);
        await bench.warmUp(target, { kind: 'put', operation, inFlight: IN_FLIGHT, again: true });
      }
      return [
        { name: 'kvorum', measure: () => measure(special) },
        { name: 'plain', measure: () => measure(plain) },
      ];
    },
  };
}
