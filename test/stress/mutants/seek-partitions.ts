/** The subprocess of `mutants --by partitions`. It runs the partition properties of its own build, and prints the result. */

import { PARTITION_CASES } from '../../support/cases.ts';
import { checkRealNodes } from '../../system/partitions/check-real-nodes.ts';
import { checkSchedules, CLUSTER_SIZES } from '../../testing/simulation/partitions/check-schedules.ts';

export interface PartitionResult {
  readonly cases: number;
  /** Undefined if all cases passed. */
  readonly violation?: string | undefined;
}

const [nodes, SEED = '1'] = process.argv.slice(2);
console.info(JSON.stringify(nodes === 'real' ? await seekReal() : seekSimulated()));

async function seekReal(): Promise<PartitionResult> {
  const { cases, failure } = await checkRealNodes(Number(SEED));
  return { cases, violation: failure?.split('\n')[0] };
}

function seekSimulated(): PartitionResult {
  const { CASES = String(PARTITION_CASES) } = process.env;
  let cases = 0;
  for (const size of CLUSTER_SIZES) {
    const report = checkSchedules(size, { SEED, CASES }, { shrinks: false });
    cases += report.cases;
    if (report.failure !== undefined) return { cases, violation: report.failure.split('\n')[1] };
  }
  return { cases };
}
