import { existsSync } from 'node:fs';
import { errorMessage, StoreError } from '../../../../src/lib/base/errors.ts';
import { importAfterTrial } from '../../../../src/lib/files/import-module.ts';
import { builtInSubject } from '../../../../src/testing/simulation/run.ts';
import { type Simulation, subjectOf } from '../../../../src/testing/simulation/simulation.ts';
import type { Subject } from '../../../../src/testing/simulation/subject.ts';
import type { Swarm } from '../../../../src/testing/simulation/swarm.ts';

/** Creates the system under test for one simulation run. Each run needs a new one, because workloads keep state. */
export type SubjectOf = (swarm: Swarm) => Subject;

/**
 * Loads what to simulate: Kvorum's built-in state machines, or those of a file. The file exports a function
 * `simulation` that returns state machines, a workload and invariants (see `Simulation` of `kvorum/testing`).
 *
 * @throws StoreError CONFIG_INVALID if the file does not load or does not export that function
 */
export async function loadSubject(file: string | undefined): Promise<SubjectOf> {
  if (file === undefined) return builtInSubject;
  const simulation = await exportOf(file);
  checkReturned(file, simulation);
  return () => subjectOf(simulation());
}

/** Calls `simulation` once and validates its result, so that errors surface here rather than inside the simulator. */
function checkReturned(file: string, simulation: () => unknown): void {
  let returned: unknown;
  try {
    returned = simulation();
  } catch (cause) {
    const message = errorMessage(cause);
    throw new StoreError('CONFIG_INVALID', `\`simulation\` of ${file} fails: ${message}`, { cause });
  }
  const { machines, workload } = (returned ?? {}) as Partial<Simulation>;
  if (Array.isArray(machines) && typeof workload?.next === 'function') return;
  const wanted = '{ machines, workload }, with a list of machines and a workload that has `next`';
  throw new StoreError('CONFIG_INVALID', `\`simulation\` of ${file} does not return ${wanted}`);
}

async function exportOf(file: string): Promise<() => Simulation> {
  if (!existsSync(file)) throw new StoreError('CONFIG_INVALID', `there is no file ${file}`);
  const { simulation } = (await importAfterTrial(file, { calls: 'simulation' })) as {
    readonly simulation?: unknown;
  };
  if (typeof simulation === 'function') return simulation as () => Simulation;
  const wanted = 'a function `simulation` that returns { machines, workload, invariants }';
  throw new StoreError('CONFIG_INVALID', `${file} does not export ${wanted}`);
}
