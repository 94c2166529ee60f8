import { expect, test } from 'vitest';
import { builtInMachines } from '../../../src/node/built-in-machines.ts';
import { runSeed } from '../../../src/testing/simulation/run.ts';
import { withDefinedWorkflows } from '../../../src/testing/simulation/workloads/defined-workflow/defined-workflow-workload.ts';
import { WorkflowWorkload } from './workloads/workflow-workload.ts';

/** `WORKFLOW_SEEDS=1000` makes a long run. */
const SEEDS = Number(process.env['WORKFLOW_SEEDS'] ?? 5);

test(
  'under all faults, workflows finish, or are cancelled or undone, with each effect once',
  { timeout: SEEDS * 120_000 },
  () => {
    const seen = new Set<string>();
    for (let seed = 1; seed <= SEEDS; seed++) {
      const workload = new WorkflowWorkload();
      const { failure, marks } = runSeed({ seed, seconds: 30 }, () => ({
        machines: builtInMachines(),
        workloads: [workload],
        drive: (world, random) => workload.drive(world, random),
        invariants: [],
      }));
      expect(failure, `seed ${seed}`).toBeUndefined();
      for (const mark of Object.keys(marks)) seen.add(mark);
    }
    expect([...seen]).toEqual(
      expect.arrayContaining([
        'workflow finished',
        'workflow undone',
        'workflow cancelled',
        'failure caught',
        'step of a lost job refused',
      ]),
    );
  },
);

test(
  'under all faults, the runs of defined workflows end, with one key for each effect',
  { timeout: SEEDS * 120_000 },
  () => {
    const seen = new Set<string>();
    for (let seed = 1; seed <= SEEDS; seed++) {
      const { failure, marks } = runSeed({ seed }, () =>
        withDefinedWorkflows({ machines: builtInMachines(), workloads: [], invariants: [] }),
      );
      expect(failure, `seed ${seed}`).toBeUndefined();
      for (const mark of Object.keys(marks)) seen.add(mark);
    }
    expect([...seen]).toEqual(
      expect.arrayContaining([
        'run completed',
        'run cancelled',
        'run gave-up',
        'run continued by a later version',
        'step repeated under its key',
        'step undone',
        'step named as not undone',
        'step in doubt',
        'completed child of a stopped run',
        'turn of a lost run refused',
      ]),
    );
  },
);
