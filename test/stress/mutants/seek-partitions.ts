/** The subprocess of `mutants --by partitions`. It runs the partition properties, and prints the result. */

import { clientCases, PARTITION_CASES } from '../../support/cases.ts';
import { checkRealNodes } from '../../system/partitions/check-real-nodes.ts';
import { checkClient } from '../../system/partitions/client/check-client.ts';
import { checkSchedules, CLUSTER_SIZES } from '../../testing/simulation/partitions/check-schedules.ts';

export interface PartitionResult {
  readonly cases: number;
  /** Undefined if all cases passed. */
  readonly violation?: string | undefined;
}

const [nodes, SEED = '1'] = process.argv.slice(2);
const { CASES = String(PARTITION_CASES) } = process.env;
console.info(JSON.stringify(await (nodes === 'real' ? seekReal() : seekGenerated())));

async function seekReal(): Promise<PartitionResult> {
  const { cases, failure } = await checkRealNodes(Number(SEED));
  return { cases, violation: failure?.split('\n')[0] };
}

async function seekGenerated(): Promise<PartitionResult> {
  let cases = 0;
  for (const size of CLUSTER_SIZES) {
    const report =
      nodes === 'virtual'
        ? await checkClient({
            nodes: size,
            seed: Number(SEED),
            cases: clientCases(Number(CASES)),
            shrinks: false,
          })
        : await checkSchedules(size, { SEED, CASES }, { shrinks: false });
    cases += report.cases;
    if (report.failure !== undefined) return { cases, violation: report.failure.split('\n')[1] };
  }
  return { cases };
}
